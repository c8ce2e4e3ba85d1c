package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// WakeEvents enables the scheduled events that replication had disabled here, and returns how many. It implements reach.Server. The
// server must be writable. The events named in leave (schema.name) are set to DISABLE instead. They are altered first, so that afterwards
// no replica of this server shows an event as disabled by an operator; servers that do not replicate from it show them as before. Definer,
// SQL mode, time zone and comment stay. One event that fails does not stop the others, and the error names the statements.
//
// The scheduler needs no restart. super_read_only stops it with one line in the error log, so no event makes an errant transaction. Since
// 8.0.26, making the server writable starts it again, if event_scheduler is ON.
func (s *Server) WakeEvents(ctx context.Context, leave []string) (woken int, err error) {
	const op = "wake events"
	err = s.withWriteSession(ctx, op, 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		events, err := replicaDisabledEvents(ctx, cn)
		if err != nil {
			return err
		}
		left := func(e scheduledEvent) bool { return slices.Contains(leave, e.schema+"."+e.name) }
		slices.SortStableFunc(events, func(a, b scheduledEvent) int {
			switch {
			case left(a) && !left(b):
				return -1
			case left(b) && !left(a):
				return 1
			}
			return 0
		})
		var refused []error
		for i, e := range events {
			status := "ENABLE"
			if left(e) {
				status = "DISABLE"
			}
			statement := fmt.Sprintf(alterEventSQL, quoteDefiner(e.definer), sqltext.Identifier(e.schema, e.name), status)
			err := exec(ctx, cn, statement)
			switch {
			case err != nil && ctx.Err() != nil:
				return fmt.Errorf("%d of %d events are still asleep: %w", len(events)-i, len(events), topology.ErrNotYet)
			case err != nil && conn.NoAnswer(err):
				return err
			case err != nil:
				refused = append(refused, fmt.Errorf("%s: %w", statement, err))
			case !left(e):
				woken++
			}
		}
		return errors.Join(refused...)
	})
	return woken, err
}

// scheduledEvent identifies an event of MySQL's event scheduler. definer is user@host.
type scheduledEvent struct{ schema, name, definer string }

// replicaDisabledEvents lists the scheduled events that have the status REPLICA_SIDE_DISABLED and came from another server.
func replicaDisabledEvents(ctx context.Context, cn *sql.Conn) (events []scheduledEvent, err error) {
	var e scheduledEvent
	err = conn.EachRow(ctx, cn, replicaDisabledSQL, []any{&e.schema, &e.name, &e.definer}, func() { events = append(events, e) })
	return events, err
}

// quoteDefiner quotes an account as information_schema prints it, user@host.
func quoteDefiner(account string) string {
	i := strings.LastIndexByte(account, '@')
	if i < 0 {
		return sqltext.String(account) // a role
	}
	return sqltext.String(account[:i]) + "@" + sqltext.String(account[i+1:])
}
