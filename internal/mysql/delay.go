package mysql

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// parkingDelay is added to SOURCE_DELAY to "park" an applier: the thread runs, but executes nothing for 34 years. Parking is needed because
// MySQL keeps the relay log across a change of source only while the applier runs. If that change is interrupted, a parked applier counts
// as stopped, and StartApplier removes the extra delay.
const parkingDelay = (1 << 30) * time.Second

// applierConfig is the delay, auto-position and last error of a replica's applier. It is zero at a server without a link.
type applierConfig struct {
	delay        time.Duration // the operator's SOURCE_DELAY, without the pause
	parked       bool          // failoverd has paused the applier with a huge SOURCE_DELAY
	autoPosition bool
	failure      int64 // the number of the error that stopped the applier, or 0
}

// splitSourceDelay returns the part of a SOURCE_DELAY that the operator set (own), and whether failoverd has added a huge delay to pause
// the applier (parked).
func splitSourceDelay(delay time.Duration) (own time.Duration, parked bool) {
	return delay % parkingDelay, delay >= parkingDelay
}

// readApplierConfig reads the applier's delay, auto-position and last error. op is the prefix of errors.
func (s *Server) readApplierConfig(ctx context.Context, op string) (setup applierConfig, err error) {
	err = s.withReadSession(ctx, op, s.cfg.StatusTimeout, func(ctx context.Context, cn *sql.Conn) error {
		var seconds int64
		err := cn.QueryRowContext(ctx, applierSetupSQL).Scan(&seconds, &setup.autoPosition, &setup.failure)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		setup.delay, setup.parked = splitSourceDelay(time.Duration(seconds) * time.Second)
		return err
	})
	return setup, err
}

// SetDelay sets SOURCE_DELAY and restarts the applier, keeping the relay log. It implements reach.Server.
func (s *Server) SetDelay(ctx context.Context, delay time.Duration) error {
	const op = "set the delay"
	if err := s.stopWithDelay(ctx, op, delay); err != nil {
		return errors.Join(err, s.exec(ctx, op, StartApplierSQL))
	}
	return s.exec(ctx, op, StartApplierSQL)
}

// stopWithDelay stops the applier and sets SOURCE_DELAY. With both threads stopped, the change would discard the relay log, which can be
// the only copy of acknowledged writes. So a stopped receiver is started meanwhile, with an account that no source lets in: it receives and
// acknowledges nothing. op is the prefix of errors.
func (s *Server) stopWithDelay(ctx context.Context, op string, delay time.Duration) error {
	if err := s.forceStopApplier(ctx, op); err != nil {
		return err
	}
	return s.withWriteSession(ctx, op, 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		return execWithReceiverRunning(ctx, cn, fmt.Sprintf(delaySQL, delay/time.Second))
	})
}

// execWithReceiverRunning runs the statement while the receiver is started, and then restores the receiver's state.
func execWithReceiverRunning(ctx context.Context, cn *sql.Conn, statement string) error {
	link, err := queryLinkState(ctx, cn)
	if err != nil {
		return err
	}
	if link.receiverRuns() {
		return exec(ctx, cn, statement)
	}
	if _, err := cn.ExecContext(ctx, startReceiverAsSQL, "nobody-"+rand.Text()[:12], rand.Text()); err != nil {
		return err
	}
	return errors.Join(exec(ctx, cn, statement), exec(ctx, cn, StopReceiverSQL))
}
