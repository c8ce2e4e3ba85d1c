package enroll

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// CheckChainLost refuses if the product's backups are still being written. The original servers are then alive, and would run beside the
// restored one.
func CheckChainLost(ctx context.Context, repository *snapshot.Repository, product string) error {
	end := func() time.Time {
		choice, _ := restore.Choose(ctx, repository, restore.Wanted{}) // a backup without a usable end does not grow
		return choice.EndTime()
	}
	before := end()
	if time.Since(before) > time.Minute {
		return nil
	}
	if !retry.Sleep(ctx, config.DefaultShipEvery+2*time.Second) {
		return ctx.Err()
	}
	if !end().After(before) {
		return nil
	}
	return refusef("the backups of %s still grow, so its chain is alive", product).
		WithHelp("stop them first. For a copy beside the running chain, use \"failoverd backup restore\"")
}
