package checksum

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/verify"
)

// Activity reads counters of performance_schema.
func (s *server) Activity(ctx context.Context) (a verify.Activity, err error) {
	rows, err := s.queryShort(ctx, activitySQL)
	if err != nil {
		return a, err
	}
	var seconds int64
	_, err = fmt.Sscan(strings.Join(rows[0], " "), &seconds, &a.Creates, &a.Locks, &a.Refusals)
	a.Now = time.Unix(seconds, 0).UTC()
	return a, err
}

// Recent lists the tables that were created since a time. With written, for which the server opens every table, it adds those that
// were written.
func (s *server) Recent(ctx context.Context, since time.Time, written bool) (map[verify.Name]verify.Listing, error) {
	condition := " AND CREATE_TIME >= '%s'"
	if written {
		condition = " AND (CREATE_TIME >= '%s' OR UPDATE_TIME >= '%[1]s')"
	}
	rows, err := s.query(ctx, s.db, readTimeout, tablesSQL+fmt.Sprintf(condition, since.UTC().Format(time.DateTime)))
	tables := map[verify.Name]verify.Listing{}
	for _, row := range rows {
		tables[verify.Name{Database: row[0], Table: row[1]}] = verify.Listing{Created: row[2]}
	}
	return tables, err
}
