package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// checkLedger looks for all writes of the present era at the server that web servers write to.
func (r *round) checkLedger(ctx context.Context) error {
	s, read := r.load.published(), time.Now()
	if s == nil {
		return errors.New("no master is published")
	}
	ids, err := column(ctx, s, "SELECT id FROM shop.ledger")
	if err != nil {
		return err
	}
	lost, findings := judgeLedger(r.era().writes(r.load.since(time.Time{})), ids, read, r.said())
	r.Lost = max(r.Lost, lost)
	for _, finding := range findings {
		r.findf("%s", finding)
	}
	return nil
}

// checkTables compares each server that status trusts with the master. The error tells of those that did not catch up in time.
func (r *round) checkTables(ctx context.Context, timeout time.Duration) error {
	defer r.load.hold()()
	var failed error
	for _, s := range r.trusted() {
		failed = errors.Join(failed, testenv.Poll(ctx, timeout, func(ctx context.Context) error {
			want, wantErr := contentOf(ctx, r.inSeat(master))
			got, err := contentOf(ctx, s)
			switch {
			case err != nil || wantErr != nil:
				return errors.Join(err, wantErr)
			case got.executed != want.executed:
				return fmt.Errorf("%s has executed %s, the master %s", s.Name, got.executed, want.executed)
			case !slices.Equal(got.tables, want.tables):
				r.findf("%s is in rotation and not doubted, but has %v; the master has %v", s.Name, got.tables, want.tables)
			}
			return nil
		}))
	}
	return failed
}

// content is what a server holds at one set of transactions.
type content struct {
	executed string
	tables   []string // each with its checksum
}

func contentOf(ctx context.Context, s *testenv.Server) (c content, err error) {
	if c.executed, err = s.Executed(ctx); err != nil {
		return c, err
	}
	names, err := column(ctx, s, "SHOW TABLES FROM shop")
	if err != nil {
		return c, err
	}
	for _, name := range names {
		var sum string
		if err := s.DB().QueryRowContext(ctx, "CHECKSUM TABLE shop."+name).Scan(&name, &sum); err != nil {
			return c, fmt.Errorf("%s: %w", s.Name, err)
		}
		c.tables = append(c.tables, name+"="+sum)
	}
	// A commit is visible a moment before its GTID counts as executed. Until then it owns that GTID.
	busy, busyErr := holds(ctx, s, "SELECT @@GLOBAL.gtid_owned <> ''")
	if after, err := s.Executed(ctx); busy || busyErr != nil || after != c.executed {
		return c, errors.Join(fmt.Errorf("%s committed while it was read", s.Name), busyErr, err)
	}
	return c, nil
}
