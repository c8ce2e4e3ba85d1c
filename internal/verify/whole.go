package verify

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
)

// compareKeyless compares a table without a key by one checksum. The table may have duplicate rows, so a match proves nothing unless both
// snapshots are of the same moment. The table lock that ensures this ends before the snapshots are read.
func (c *Comparison) compareKeyless(ctx context.Context, t Table) {
	rows := 0
	for _, r := range c.Replicas {
		if !r.comparesRows() {
			continue
		}
		got, err := withRetries(ctx, c.Timeout, func() (sums, error) { return c.checksumSnapshots(ctx, r, t) })
		switch {
		case err != nil:
			r.skip(t.Name, fmt.Errorf("it has no primary key, and could not be read in one piece: %w", err))
		case got.master != got.replica:
			r.findings[t.Name] = append(r.findings[t.Name], journal.TableFinding{Table: t.Name.String(), Kind: journal.RowsDiffer,
				Detail: fmt.Sprintf("no primary key; rows at the master: %d, at the replica: %d", got.master.Rows, got.replica.Rows)})
		}
		rows = max(rows, got.master.Rows)
	}
	c.updateProgress(func(p *Progress) { p.Rows += int64(rows) })
}

// sums holds one table's checksums at the master and at a replica.
type sums struct{ master, replica Sum }

// checksumSnapshots opens a snapshot of a table on master and replica under one lock, and returns both checksums.
func (c *Comparison) checksumSnapshots(ctx context.Context, r *Replica, t Table) (got sums, err error) {
	var master, replica Snapshot
	err = c.readUnderLock(ctx, r, t, nil, func(ctx context.Context) (err error) {
		if master, err = c.Master.Snapshot(ctx, t); err == nil {
			replica, err = r.server.Snapshot(ctx, t)
		}
		return err
	})
	for _, s := range []Snapshot{master, replica} {
		if s != nil {
			defer s.Close()
		}
	}
	if err != nil {
		return got, err
	}
	began := time.Now()
	var wg sync.WaitGroup
	var failed error
	wg.Go(func() { got.replica, failed = replica.Sum(ctx) })
	got.master, err = master.Sum(ctx)
	wg.Wait()
	c.throttle(ctx, time.Since(began))
	return got, cmp.Or(err, failed)
}
