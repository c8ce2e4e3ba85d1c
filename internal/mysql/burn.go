package mysql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Burn uses up GTIDs: it commits an empty transaction for each GTID of set that is not executed yet. It implements reach.Server. Each
// transaction waits for its semi-sync acknowledgement, even after Burn's timeout, because KILL does not end the wait. The next call then
// waits for the same GTID, so at most one empty transaction and one Nudge are waiting. Every GTID that is executed was acknowledged.
func (s *Server) Burn(ctx context.Context, set gtidset.Set) error {
	ending, end := context.WithCancel(ctx)
	var behind sync.WaitGroup
	if !topology.WithoutBatons(set).Empty() { // a site that has handed over must commit nothing after the baton
		behind.Go(func() { s.nudgeWhileWaiting(ending) })
	}
	defer behind.Wait()
	defer end()
	return s.withWriteSession(ctx, "burn", 5*s.cfg.Timeout, func(ctx context.Context, conn *sql.Conn) error {
		var text string
		if err := conn.QueryRowContext(ctx, allExecutedSQL).Scan(&text); err != nil {
			return err
		}
		executed, err := gtidset.Parse(text)
		if err != nil {
			return err
		}
		left := set.Minus(executed)
		total, done := left.Count(), int64(0)
		for gtid := range left.Each() {
			for _, statement := range []string{fmt.Sprintf(nextGTIDSQL, gtid), beginSQL, commitSQL} {
				if err := exec(ctx, conn, statement); err != nil {
					// The session keeps its gtid_next, so it must not be used for anything else.
					_ = conn.Raw(func(any) error { return driver.ErrBadConn })
					if ctx.Err() != nil {
						return fmt.Errorf("%d of %d GTIDs: %w", done, total, topology.ErrNotYet)
					}
					return err
				}
			}
			done++
			s.nudged.Store(false)
		}
		return exec(ctx, conn, automaticGTIDSQL)
	})
}

// BurnAtStandby is Burn, in batches if no commit waits for an acker. It implements reach.Server.
func (s *Server) BurnAtStandby(ctx context.Context, set gtidset.Set) error {
	if set.Count() > burnBatch {
		facts, err := s.Status(ctx)
		if err != nil {
			return err
		}
		if facts.SuperReadOnly && !facts.Source.Enabled {
			if err := s.burnInBatches(ctx, set.Minus(facts.Executed)); !errors.Is(err, errNoBatchSession) {
				return err
			}
		}
	}
	return s.Burn(ctx, set)
}

// burnBatch is how many empty transactions burnInBatches sends at once.
const burnBatch = 100

// errNoBatchSession says that the server takes no further login, as when max_connections is used up. An open session may still work.
var errNoBatchSession = errors.New("no session for batches")

// burnInBatches saves the round trips that a forced failover would wait for. It has a session of its own, because no other may send
// several statements at once. Several sessions would log the GTIDs out of order.
func (s *Server) burnInBatches(ctx context.Context, set gtidset.Set) error {
	ctx, cancel := context.WithTimeout(ctx, 5*s.cfg.Timeout)
	defer cancel()
	pool, err := newSessionPool(s.cfg, 1)
	if err != nil {
		return err
	}
	defer pool.db.Close()
	login := s.cfg.Login().DriverConfig()
	login.MultiStatements = true
	pool.Connector = s.cfg.Account.Connector(login)
	connecting, connected := context.WithTimeout(ctx, s.cfg.Timeout)
	defer connected()
	cn, err := pool.db.Conn(connecting)
	if err != nil {
		return errNoBatchSession
	}
	return s.runOnWriteSession(ctx, cn, "burn", func(ctx context.Context, cn *sql.Conn) error {
		var batch []string
		total, done := set.Count(), int64(0)
		for gtid := range set.Each() {
			batch = append(batch, fmt.Sprintf(nextGTIDSQL, gtid)+";"+beginSQL+";"+commitSQL)
			if len(batch) < burnBatch && done+int64(len(batch)) < total {
				continue
			}
			if err := exec(ctx, cn, strings.Join(batch, ";")); err != nil && ctx.Err() != nil {
				return fmt.Errorf("%d of %d GTIDs: %w", done, total, topology.ErrNotYet)
			} else if err != nil {
				return err
			}
			done, batch = done+int64(len(batch)), batch[:0]
		}
		return nil
	})
}

// nudgeWhileWaiting sends a nudge while one of Burn's empty transactions waits for semi-sync. A replica that already has a GTID is not sent
// it again, and acknowledges it only with the next transaction. An unacknowledged nudge keeps waiting at the server, so no other is sent
// until another empty transaction has committed.
func (s *Server) nudgeWhileWaiting(ctx context.Context) {
	wait := time.NewTicker(20 * time.Millisecond)
	defer wait.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-wait.C:
		}
		if s.nudged.Load() {
			continue
		}
		if facts, err := s.Status(ctx); err != nil || facts.Source.Clients == 0 || facts.Source.Waiting == 0 {
			continue
		}
		if err := s.Nudge(ctx); err != nil && ctx.Err() == nil {
			s.nudged.Store(true)
		}
	}
}

// SkipGTIDs adds the set to gtid_purged. It implements reach.Server.
func (s *Server) SkipGTIDs(ctx context.Context, set gtidset.Set) error {
	return s.exec(ctx, "skip GTIDs", fmt.Sprintf(skipGTIDsSQL, set))
}
