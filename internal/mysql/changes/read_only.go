package changes

import (
	"context"
	"database/sql"
	"time"
)

// readOnlyAgeSQL reads how many seconds ago one of the two variables was set, or NULL. Privilege: SELECT on performance_schema.
const readOnlyAgeSQL = `SELECT LEAST(UNIX_TIMESTAMP(NOW(6)) - COALESCE(UNIX_TIMESTAMP(MAX(SET_TIME)), 0),
 (SELECT VARIABLE_VALUE + 0 FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Uptime'))
FROM performance_schema.variables_info WHERE VARIABLE_NAME IN ('read_only', 'super_read_only')`

// ReadOnlySet returns when read_only or super_read_only was last set, by this machine's clock. Without a SET that is the server's start,
// for it has forgotten those before.
func (r *Reader) ReadOnlySet(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	db := open(r.config)
	defer db.Close()
	var seconds sql.NullFloat64
	if err := db.QueryRowContext(ctx, readOnlyAgeSQL).Scan(&seconds); err != nil || !seconds.Valid {
		return time.Time{}, err
	}
	return time.Now().Add(-time.Duration(seconds.Float64 * float64(time.Second))), nil
}
