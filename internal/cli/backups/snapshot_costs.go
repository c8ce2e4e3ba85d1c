package backups

import (
	"context"
	"runtime"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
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
	if takes := holdings.Recovery(restore.ReadSpeed(ctx, repository, runtime.GOMAXPROCS(0))).Time(); takes != nil {
		c.Say("recovery time: ", cli.RecoveryTimeText(*takes))
	}
}
