package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
)

// corruptionSQL has InnoDB's latest report of a damaged page or index. Most of its messages share their number with others, so they are
// told by how they begin. A torn page that the doublewrite files have mended has other words. The table also has earlier runs of mysqld,
// so it leaves out what is older than the data directory (MY-013169), or so old that the damage is probably gone.
// 8.0.22. Privilege: SELECT on performance_schema.
const corruptionSQL = `SELECT CONCAT(LOGGED), ERROR_CODE FROM performance_schema.error_log
WHERE SUBSYSTEM = 'InnoDB' AND LOGGED > NOW() - INTERVAL 7 DAY AND DATA REGEXP
 '^(.FATAL. )?(Database page corruption on disk|Corruption of |Apparent corruption|Index corruption|Probable data corruption)'
 AND LOGGED > ALL (SELECT LOGGED FROM performance_schema.error_log WHERE ERROR_CODE = 'MY-013169')
ORDER BY LOGGED DESC LIMIT 1`

// corruptionReport is a row of corruptionSQL, or zero. It lacks InnoDB's text, which may show rows.
type corruptionReport struct{ logged, code string }

// readCorruption reads the error log. If it cannot, the report stays as it was.
func (s *surveyResult) readCorruption(ctx context.Context, cn *sql.Conn) {
	var report corruptionReport
	err := cn.QueryRowContext(ctx, corruptionSQL).Scan(&report.logged, &report.code)
	if err == nil || errors.Is(err, sql.ErrNoRows) {
		s.corruption = report
	}
}

// since returns the report, unless the clone has replaced the data that it is about. clone may be nil.
func (r corruptionReport) since(clone *topology.Clone) topology.Corruption {
	replaced := clone != nil && (clone.State == topology.CloneCompleted || clone.Emptied) && clone.Begun > r.logged
	if r.logged == "" || replaced {
		return topology.Corruption{}
	}
	// With log_timestamps = SYSTEM, a restart moves the time by the zone's offset. Its seconds and microseconds stay.
	seconds := r.logged[len(r.logged)-len("05.000000"):]
	return topology.Corruption{Report: seconds, What: fmt.Sprintf("InnoDB has reported corrupt data (%s in its error log)", r.code)}
}
