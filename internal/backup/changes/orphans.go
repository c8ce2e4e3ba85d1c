package changes

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// A foreign key stops a replay after a parent row was put back without the binary log, or a child row was deleted or changed so. The log
// has no image of that row, so the replay can only deliver the transaction's own, and name the tables that this leaves with orphans.

const (
	// foreignKeysSQL lists the columns of the foreign keys whose parent table exists.
	foreignKeysSQL = `SELECT k.TABLE_SCHEMA, k.TABLE_NAME, k.CONSTRAINT_NAME, k.REFERENCED_TABLE_SCHEMA, k.REFERENCED_TABLE_NAME,
 r.DELETE_RULE, r.UPDATE_RULE, k.COLUMN_NAME, k.REFERENCED_COLUMN_NAME
FROM information_schema.KEY_COLUMN_USAGE k
JOIN information_schema.REFERENTIAL_CONSTRAINTS r USING (CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME)
JOIN information_schema.TABLES p ON p.TABLE_SCHEMA = k.REFERENCED_TABLE_SCHEMA AND p.TABLE_NAME = k.REFERENCED_TABLE_NAME
ORDER BY 1, 2, 3, k.ORDINAL_POSITION`
	orphansSQL = `SELECT c.* FROM %s c WHERE %s AND NOT EXISTS (SELECT 1 FROM %s p WHERE %s)`
	anyRowSQL  = `SELECT EXISTS (%s)`
)

// errOrphans rolls back a transaction that leaves orphans of which no note tells yet.
var errOrphans = errors.New("rows violate a foreign key")

// isForeignKeyError reports whether a row is referenced, or references none. MySQL has each error with and without the key's name.
func isForeignKeyError(number int) bool {
	return slices.Contains([]int{1216, 1217, 1451, 1452}, number)
}

// passForeignKey commits transaction t without the checks of foreign keys, and restarts the applier. It returns stopped if it cannot, or
// may not. message is the applier's.
func (r *replay) passForeignKey(ctx context.Context, t transaction, stopped *StoppedError, message string) error {
	tables, err := r.readTransaction(ctx, t)
	if err != nil || len(tables) == 0 {
		return errors.Join(stopped, err)
	}
	if !r.RepairRows {
		stopped.Repairable = true
		return stopped
	}
	keys, err := r.readForeignKeys(ctx)
	if err != nil {
		return err
	}
	if err := r.noteUnchecked(ctx, tables, keys); err != nil {
		return err
	}
	// Each later child of a missing parent comes here, and a search reads a whole table.
	keys = slices.DeleteFunc(keys, func(k cascade.Key) bool {
		return slices.Contains(r.orphaned, selectOrphans(k)) || len(r.orphaned) > 0 && !strings.Contains(message, sqltext.Identifier(k.Name))
	})
	write := func(check []cascade.Key) (violated []cascade.Key, err error) {
		err = r.writeImages(ctx, tables[0].format, t.gtid, func(w *imageWriter) error {
			for _, m := range tables {
				w.replace(m)
			}
			if w.err == nil {
				violated, w.err = violatedKeys(ctx, w.cn, tables, check)
			}
			if len(violated) > 0 {
				return errOrphans
			}
			return w.err
		})
		return violated, err
	}
	violated, err := write(keys)
	if errors.Is(err, errOrphans) { // the notes come before the commit, after which no other attempt would look
		if err = r.noteOrphans(ctx, violated); err == nil {
			_, err = write(nil)
		}
	}
	if err != nil {
		return errors.Join(stopped, fmt.Errorf("write its rows without the checks of foreign keys: %w", err))
	}
	return r.continueAfterRepair(ctx)
}

// noteUnchecked names the tables that the replay writes itself, and those that keys would have cascaded to.
func (r *replay) noteUnchecked(ctx context.Context, tables []*tableImages, keys []cascade.Key) error {
	graph := cascade.Graph{}
	graph.Add(keys...)
	for _, m := range tables {
		notes := []snapshot.Note{{Of: "table " + m.id.String(), Doubt: true, Text: fmt.Sprintf("the replay changed table %s without the "+
			"checks of foreign keys, for a parent or child row was changed without the binary log, as with sql_log_bin = 0", m.id)}}
		for _, lost := range graph.Reach(m.causes) {
			notes = append(notes, snapshot.WrongRowsNote(lost.Table, fmt.Sprintf("table %s may lack what a change of %s cascaded to it, "+
				"for the replay had to make that without foreign keys", lost.Table, m.id)))
		}
		for _, n := range notes {
			if err := r.addDifference(ctx, n); err != nil {
				return err
			}
		}
		if len(m.found) > 0 {
			if err := r.noteKeyless(ctx, m.id); err != nil {
				return err
			}
		}
	}
	return nil
}

// violatedKeys returns those of keys that the changes to tables concern, and that have orphans in session cn.
func violatedKeys(ctx context.Context, cn *sql.Conn, tables []*tableImages, keys []cascade.Key) (violated []cascade.Key, err error) {
	for _, k := range keys {
		if !slices.ContainsFunc(tables, func(m *tableImages) bool {
			return m.id == k.Child && len(m.written) > 0 || m.id == k.Parent && len(m.found) > 0
		}) {
			continue
		}
		var some bool
		if err := cn.QueryRowContext(ctx, fmt.Sprintf(anyRowSQL, selectOrphans(k))).Scan(&some); err != nil {
			return nil, err
		}
		if some {
			violated = append(violated, k)
		}
	}
	return violated, nil
}

// noteOrphans names both tables of each key.
func (r *replay) noteOrphans(ctx context.Context, violated []cascade.Key) error {
	for _, k := range violated {
		n := snapshot.WrongRowsNote(k.Child, fmt.Sprintf("table %s lacks parent rows, or table %s keeps rows that the source has deleted or "+
			"changed. The binary log has no image of them. The query lists the rows that violate foreign key %s", k.Parent, k.Child, k.Name))
		n.SQL = selectOrphans(k)
		r.orphaned = append(r.orphaned, n.SQL)
		if err := r.addDifference(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// selectOrphans returns the query for the rows that violate a foreign key.
func selectOrphans(k cascade.Key) string {
	var given, equal []string
	for i, column := range k.Columns {
		child := "c." + sqltext.Identifier(column)
		given, equal = append(given, child+" IS NOT NULL"), append(equal, "p."+sqltext.Identifier(k.ParentColumns[i])+" = "+child)
	}
	return fmt.Sprintf(orphansSQL, sqltext.Identifier(k.Child.Database, k.Child.Name), strings.Join(given, " AND "),
		sqltext.Identifier(k.Parent.Database, k.Parent.Name), strings.Join(equal, " AND "))
}

// readForeignKeys reads the server's foreign keys. Those of the snapshot do not serve, because the log may have changed them.
func (r *replay) readForeignKeys(ctx context.Context) (keys []cascade.Key, err error) {
	var k cascade.Key
	var column, parentColumn string
	err = conn.EachRow(ctx, r.db, foreignKeysSQL, []any{&k.Child.Database, &k.Child.Name, &k.Name, &k.Parent.Database, &k.Parent.Name,
		&k.OnDelete, &k.OnUpdate, &column, &parentColumn}, func() {
		if n := len(keys); n == 0 || keys[n-1].Child != k.Child || keys[n-1].Name != k.Name {
			keys = append(keys, k)
		}
		last := &keys[len(keys)-1]
		last.Columns, last.ParentColumns = append(last.Columns, column), append(last.ParentColumns, parentColumn)
	})
	return keys, err
}
