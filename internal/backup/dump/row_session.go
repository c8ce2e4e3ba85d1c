package dump

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// RowSession is one session that reads chosen rows as a snapshot has them. If the context of a call ends, the session is closed.
type RowSession struct{ session *session }

// OpenRowSession logs in.
func OpenRowSession(ctx context.Context, cfg mysql.Config) (RowSession, error) {
	s, err := connect(ctx, cfg, gomysql.CLIENT_SESSION_TRACK)
	return RowSession{s}, err
}

// Close ends the session and its transaction.
func (r RowSession) Close() { r.session.close() }

// Query runs a statement, and returns its rows as text, with "" for NULL.
func (r RowSession) Query(ctx context.Context, statement string) ([][]string, error) {
	return r.session.rows(ctx, statement)
}

// Commit ends the transaction, and returns its GTID if session_track_gtids is OWN_GTID.
func (r RowSession) Commit(ctx context.Context) (gtid gtidset.Set, err error) {
	err = r.session.runCancelable(ctx, func() error {
		result, err := r.session.conn.Execute("COMMIT")
		if err == nil && result.SessionTracking != nil {
			gtid, err = gtidset.Parse(strings.Clone(result.SessionTracking.GTID))
		}
		return err
	})
	return gtid, err
}

const columnSizesSQL = `SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, EXTRA REGEXP '(VIRTUAL|STORED) GENERATED',
 IS_NULLABLE = 'YES', EXTRA LIKE '%%on update%%', CHARACTER_OCTET_LENGTH, CHARACTER_MAXIMUM_LENGTH, NUMERIC_PRECISION,
 COALESCE(NUMERIC_SCALE, DATETIME_PRECISION), EXTRA LIKE '%%VIRTUAL GENERATED%%'
 FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s ORDER BY ORDINAL_POSITION`

// Columns returns all columns of a table. A missing table has none.
func (r RowSession) Columns(ctx context.Context, id snapshot.TableID) (all []snapshot.ColumnSizes, err error) {
	rows, err := r.Query(ctx, fmt.Sprintf(columnSizesSQL, sqltext.String(id.Database), sqltext.String(id.Name)))
	for _, row := range rows {
		c, err := columnOf(row[0], row[1], row[2], row[3])
		if err != nil {
			return nil, err
		}
		size := func(at int) int64 { n, _ := strconv.ParseInt(row[at], 10, 64); return n } // NULL is 0
		all = append(all, snapshot.ColumnSizes{Column: c, Generated: row[4] == "1", Nullable: row[5] == "1", Stamped: row[6] == "1",
			Bytes: size(7), Characters: size(8), Digits: int(size(9)), Scale: int(size(10)), Virtual: row[11] == "1"})
	}
	return all, err
}

// Rows calls yield with the canonical rows that a SELECT with these clauses after FROM finds. yield may keep them.
func (r RowSession) Rows(ctx context.Context, t snapshot.Table, clauses string, yield func(row []byte)) error {
	t.Key = nil // neither an index nor an order is forced
	return r.session.stream(ctx, selectRows(t, snapshot.Range{})+" "+clauses, func(columns []column) error { return checkColumns(t, columns) },
		withJSONTypes(t, func(row []byte) error {
			yield(slices.Clone(row))
			return nil
		}))
}
