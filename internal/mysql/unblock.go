package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// Unblock kills the sessions that hold locks which the applier waits for, and removes a replication delay. It kills a backup's session too,
// because a backup can be repeated. It implements reach.Server, and returns a description of what it did.
func (s *Server) Unblock(ctx context.Context) (string, error) {
	blockers, err := s.killApplierBlockers(ctx)
	delay, liftErr := s.clearDelay(ctx)
	if delay > 0 {
		blockers = append(blockers, fmt.Sprintf("lifted its delay of %s", delay))
	}
	return strings.Join(blockers, ", "), errors.Join(err, liftErr)
}

// killApplierBlockers kills the sessions that hold locks which the applier waits for, and describes each.
func (s *Server) killApplierBlockers(ctx context.Context) (ended []string, err error) {
	err = s.withWriteSession(ctx, "end what blocks the applier", s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		var ids []uint64
		var who []string
		var id uint64
		var whose, lock string
		err := conn.EachRow(ctx, cn, blockersSQL, []any{&id, &whose, &lock}, func() {
			if !slices.Contains(ids, id) { // a session may hold two
				ids, who = append(ids, id), append(who, fmt.Sprintf("ended session %d of %s, which held the %s lock", id, whose, strings.ToLower(lock)))
			}
		})
		if err != nil {
			return err
		}
		for i, id := range ids {
			if err := killIfExists(ctx, cn, killSQL, id); err != nil {
				return err
			}
			ended = append(ended, who[i])
		}
		return nil
	})
	return ended, err
}

// clearDelay sets SOURCE_DELAY to 0 and returns what it was.
func (s *Server) clearDelay(ctx context.Context) (time.Duration, error) {
	setup, err := s.readApplierConfig(ctx, "lift the delay")
	if err != nil || setup.delay == 0 {
		return 0, err
	}
	if err := s.SetDelay(ctx, 0); err != nil {
		return 0, err
	}
	return setup.delay, nil
}
