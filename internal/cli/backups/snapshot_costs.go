package backups

import (
	"context"
	"runtime"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// printCosts prints what each store holds, how that grows, and how long a recovery takes.
func (c *Commands) printCosts(ctx context.Context, repository *snapshot.Repository, holdings backup.Holdings) {
	for _, p := range repository.Stores {
		entries, err := p.Store.List(ctx, snapshot.Prefix(repository.Product))
		if err != nil {
			c.Say("size: ", "unknown in store "+p.Name)
			continue
		}
		u := snapshot.UsageOf(repository.Product, entries, c.Now())
		c.Sayf("size: ", "%s holds %s (snapshots %s, bases %s, binary log %s); %s came in the last day, %s in the last week", p.Name,
			console.Size(u.Total()), console.Size(u.Snapshots), console.Size(u.Bases), console.Size(u.Log), console.Size(u.LastDay),
			console.Size(u.LastWeek))
	}
	if takes := recoveryTime(ctx, repository, holdings); takes != nil {
		c.Say("recovery time: ", cli.RecoveryTimeText(*takes))
	}
}

// recoveryTime returns how long a recovery on this host would take, or nil.
func recoveryTime(ctx context.Context, repository *snapshot.Repository, holdings backup.Holdings) *wire.RecoveryTime {
	var last *wire.DrillNote
	for _, p := range repository.Stores {
		drills, _ := repository.Drills(ctx, p) // without them it is an estimate
		if n := len(drills); n > 0 && (last == nil || drills[n-1].Finished.After(last.At)) {
			last = new(backup.SummarizeDrill(drills[n-1]))
		}
	}
	return holdings.RecoveryTime(last, runtime.GOMAXPROCS(0))
}
