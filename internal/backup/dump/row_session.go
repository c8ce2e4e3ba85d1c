package dump

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// RowSession is one session that reads chosen rows as a snapshot has them. If the context of a call ends, the session is closed.
type RowSession struct{ session *session }

// OpenRowSession logs in.
func OpenRowSession(ctx context.Context, cfg mysql.Config) (RowSession, error) {
	s, err := connect(ctx, cfg)
	return RowSession{s}, err
}

// Close ends the session and its transaction.
func (r RowSession) Close() { r.session.close() }

// Query runs a statement, and returns its rows as text, with "" for NULL.
func (r RowSession) Query(ctx context.Context, statement string) ([][]string, error) {
	return r.session.rows(ctx, statement)
}

// Columns returns the stored columns of a table, and the names of all, the generated ones too. A missing table has none.
func (r RowSession) Columns(ctx context.Context, id snapshot.TableID) (stored []snapshot.Column, names []string, err error) {
	rows, err := r.Query(ctx, "SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, EXTRA LIKE '% GENERATED%' "+
		"FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = "+sqltext.String(id.Database)+" AND TABLE_NAME = "+sqltext.String(id.Name)+
		" ORDER BY ORDINAL_POSITION")
	for _, row := range rows {
		if names = append(names, row[0]); row[4] == "1" {
			continue
		}
		c, err := columnOf(row[0], row[1], row[2], row[3])
		if err != nil {
			return nil, nil, err
		}
		stored = append(stored, c)
	}
	return stored, names, err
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
