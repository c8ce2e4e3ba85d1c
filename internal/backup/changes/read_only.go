package changes

import (
	"context"
	"database/sql"
	"time"
)

// Both read an age in seconds, or NULL. Privilege: SELECT on performance_schema.
const (
	// readOnlyAgeSQL reads when one of the two variables was set, and whether the server is a replica that an administrator can write to.
	readOnlyAgeSQL = `SELECT LEAST(UNIX_TIMESTAMP(NOW(6)) - COALESCE(UNIX_TIMESTAMP(MAX(SET_TIME)), 0),
 (SELECT VARIABLE_VALUE + 0 FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Uptime')),
 NOT @@GLOBAL.super_read_only AND (@@GLOBAL.read_only OR EXISTS (
  SELECT 1 FROM performance_schema.replication_connection_configuration WHERE HOST <> '' AND CHANNEL_NAME = ''))
FROM performance_schema.variables_info WHERE VARIABLE_NAME IN ('read_only', 'super_read_only')`
	// clientWriteAgeSQL reads when a client last changed rows, if any client has set sql_log_bin. Row events of the applier have no digests.
	clientWriteAgeSQL = `SELECT IF(MAX(DIGEST_TEXT LIKE 'SET %sql_log_bin%'), UNIX_TIMESTAMP(NOW(6)) - UNIX_TIMESTAMP(MAX(IF(
 SUM_ROWS_AFFECTED > 0 AND
 SUBSTRING_INDEX(DIGEST_TEXT, ' ', 1) IN ('INSERT', 'UPDATE', 'DELETE', 'REPLACE', 'LOAD', 'WITH', 'CALL', 'EXECUTE'),
 LAST_SEEN, NULL))), NULL) FROM performance_schema.events_statements_summary_by_digest`
)

// LastRepairChance returns the latest sign that somebody changed rows without the binary log, by this machine's clock.
//
// That is when read_only or super_read_only was last set. Without a SET it is the server's start, for it has forgotten those before. A
// replica without super_read_only needs no SET, so there a client's write counts too.
func (r *Reader) LastRepairChance(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	db := open(r.config)
	defer db.Close()
	var seconds sql.NullFloat64
	var unguarded bool
	if err := db.QueryRowContext(ctx, readOnlyAgeSQL).Scan(&seconds, &unguarded); err != nil {
		return time.Time{}, err
	}
	set := timeAgo(seconds)
	if !unguarded {
		return set, nil
	}
	if err := db.QueryRowContext(ctx, clientWriteAgeSQL).Scan(&seconds); err != nil {
		return time.Time{}, err
	}
	if written := timeAgo(seconds); written.After(set) {
		return written, nil
	}
	return set, nil
}

// timeAgo returns the moment that many seconds ago, or zero for NULL.
func timeAgo(seconds sql.NullFloat64) time.Time {
	if !seconds.Valid {
		return time.Time{}
	}
	return time.Now().Add(-time.Duration(seconds.Float64 * float64(time.Second)))
}
