package mysql

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// killBackoff spaces the tries to kill an abandoned session.
var killBackoff = retry.Backoff{First: 100 * time.Millisecond, Max: 5 * time.Second}

// abandonSession kills a session whose statement has timed out, and whose connection is closed. The statement would go on otherwise.
//
// A KILL may need a new login, which is slow for the same reasons as the statement was. So it is repeated in the background until it has
// arrived, or the Server is closed; the next leader then kills the session. The caller waits only briefly, because it may be a failover.
func (s *Server) abandonSession(id uint64) {
	ctx, end := context.WithCancel(context.Background())
	go func() {
		select {
		case <-s.closing:
			end()
		case <-ctx.Done():
		}
	}()
	go func() {
		defer end()
		for failures := 1; s.killAbandoned(ctx, id) != nil; failures++ {
			if !retry.Sleep(ctx, killBackoff.After(failures)) {
				return
			}
		}
	}()
	retry.Sleep(ctx, s.cfg.Timeout/4)
}

// killAbandoned kills the session with this ID, if it is one of the control account that this Server does not use. After a restart of the
// server, the ID may be a client's.
func (s *Server) killAbandoned(ctx context.Context, id uint64) error {
	ctx, cancel := context.WithTimeout(ctx, spareLoginTimeout)
	defer cancel()
	cn, err := acquireSession(ctx, s.pool, s.spareOrMainPool)
	if err != nil {
		return err
	}
	defer cn.Close()
	others, err := s.otherSessions(ctx, cn)
	if err != nil || !slices.Contains(others, id) {
		return err
	}
	return killIfExists(ctx, cn, killSQL, id)
}
