package soak

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// checkLedger looks for all writes of the present era at the server that web servers write to, and for their order.
func (r *round) checkLedger(ctx context.Context) error {
	s, err := r.ground.writer(ctx)
	if err != nil {
		return err
	}
	findings, err := r.load.bank.Judge(ctx, s, r.era().writes(r.load.writer.Writes()))
	r.find(writesKept, findings)
	return errors.Join(err, r.checkLedgerAt(ctx, s))
}

func (r *round) checkLedgerAt(ctx context.Context, s *testenv.Server) error {
	read := time.Now()
	ids, err := ledger.IDs(ctx, s.DB())
	if err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	lost, findings := judgeLedger(r.era().writes(r.load.writer.Writes()), ids, read, r.said())
	r.Lost = max(r.Lost, lost)
	switch {
	case lost > 0 && r.consented:
		r.findf(writesKept, "%d acknowledged writes are lost after a consent, although only the master was gone", lost)
	case lost > 0 && r.hosts != nil:
		r.findf(writesKept, "%d acknowledged writes are lost, and nobody has consented to that", lost)
	}
	r.find(writesKept, findings)
	return nil
}

// checkTables compares each server that status trusts with the master. The error tells of those that did not catch up in time.
func (r *round) checkTables(ctx context.Context, timeout time.Duration) error {
	defer r.load.hold()()
	var failed error
	for _, s := range r.trusted() {
		failed = errors.Join(failed, testenv.Poll(ctx, timeout, func(ctx context.Context) error {
			err := sameDataAtSameGTIDs(ctx, r.inSeat(master), s)
			if errors.Is(err, ledger.ErrDifferent) {
				r.findf(replicasEqual, "%s is in rotation and not doubted, but %v", s.Name, err)
				return nil
			}
			return err
		}))
	}
	return failed
}

// sameDataAtSameGTIDs is ledger.SameData for all tables. A difference counts only if both servers had the same transactions meanwhile:
// otherwise the error is another one.
func sameDataAtSameGTIDs(ctx context.Context, master, replica *testenv.Server) error {
	want, err := master.Executed(ctx)
	if err != nil {
		return err
	}
	if err := replica.AwaitApplied(ctx, want); err != nil {
		return err
	}
	compared := ledger.SameData(ctx, master, replica)
	if compared == nil {
		return nil
	}
	for _, s := range []*testenv.Server{master, replica} {
		// A commit is visible a moment before its GTID counts as executed. Until then it owns that GTID.
		busy, busyErr := holds(ctx, s, "SELECT @@GLOBAL.gtid_owned <> ''")
		if after, err := s.Executed(ctx); busy || busyErr != nil || after != want {
			return errors.Join(fmt.Errorf("%s committed while it was read", s.Name), busyErr, err)
		}
	}
	return compared
}
