package load

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// addForeignKeys adds items, which are foreign keys' lines of SHOW CREATE TABLE. It notes and returns those that the server refuses.
func (s *Server) addForeignKeys(ctx context.Context, cn *sql.Conn, t snapshot.Table, items []string) (refused []string, err error) {
	if err := addKeys(ctx, cn, t, items); conn.ErrorNumber(err) == 0 {
		return nil, err
	}
	for _, item := range items {
		statement, name := fmt.Sprintf(alterSQL, t.ID().Quoted(), "ADD "+item), foreignKeyName(item)
		made := exec(ctx, cn, statement)
		if made != nil {
			refused = append(refused, item)
		}
		err := s.noteUnmade(unmade{of: "table " + t.ID().String(), part: "foreign key " + name + " of", key: name, sql: statement,
			defect: t.BrokenKeys[name], changesRows: true}, made)
		if err != nil {
			return nil, err
		}
	}
	return refused, nil
}

// foreignKeyName returns the name in a foreign key's line of SHOW CREATE TABLE.
func foreignKeyName(item string) string { return sqltext.Head(item, sqltext.Mode{}, 2)[1].Name() }

// halfConverted is a foreign key whose columns have another character set or collation than its parent's, as during a conversion to
// utf8mb4 with foreign_key_checks off. MySQL enforces such a key, but does not add one.
type halfConverted struct {
	key           cascade.Key
	child, parent snapshot.Table
	definition    sqltext.Definition // the child's
	viaParent     bool               // the parent is converted instead of the child, whose index may get too long
}

// item returns the key's line of SHOW CREATE TABLE.
func (k halfConverted) item() string {
	for _, item := range k.definition.Items {
		if sqltext.IsForeignKey(item) && foreignKeyName(item) == k.key.Name {
			return item
		}
	}
	return ""
}

// findHalfConverted returns the keys between these tables that may be half converted.
func findHalfConverted(tables []snapshot.Table) (found []halfConverted) {
	byID := make(map[snapshot.TableID]int, len(tables))
	for i, t := range tables {
		byID[t.ID()] = i
	}
	for _, t := range tables {
		for _, key := range cascade.KeysOf(t.ID(), t.Create) {
			at, there := byID[key.Parent]
			if !there || !slices.ContainsFunc(t.Columns, func(c snapshot.Column) bool {
				return c.Charset != "" && slices.Contains(key.Columns, c.Name)
			}) {
				continue
			}
			child, _ := sqltext.ParseDefinition(t.Create)
			parent, _ := sqltext.ParseDefinition(tables[at].Create)
			for i, column := range key.Columns {
				from, _ := sqltext.KeyTypeOf(child, column)
				if to, has := sqltext.KeyTypeOf(parent, key.ParentColumns[i]); has && from != to {
					found = append(found, halfConverted{key: key, child: t, parent: tables[at], definition: child})
					break
				}
			}
		}
	}
	return found
}

// createHalfConverted creates the tables of half converted keys, with these keys. That takes a conversion of one table there and back,
// which is free and harmless only while it is empty. If that fails, the tables are left to Create, and the keys to finishTable's notes.
func (s *Server) createHalfConverted(ctx context.Context, cn *sql.Conn) error {
	keys := findHalfConverted(s.job.Schema.Tables)
	var tables []snapshot.Table
	var names []string
	for _, k := range keys {
		for _, t := range []snapshot.Table{k.parent, k.child} {
			if !slices.Contains(names, t.ID().Quoted()) {
				tables, names = append(tables, t), append(names, t.ID().Quoted())
			}
		}
	}
	if len(keys) == 0 {
		return nil
	}
	if begun, err := conn.Value[int](ctx, cn, tablesBegunSQL); err != nil || begun > 0 {
		return err
	}
	for { // each round tries one key in the other way, or gives it up
		if err := execf(ctx, cn, dropTableSQL, strings.Join(names, ", ")); err != nil || len(keys) == 0 {
			return err
		}
		for _, t := range tables {
			if err := s.createDatabase(ctx, cn, t.Database); err != nil {
				return err
			}
			if err := s.createTable(ctx, cn, t, false); err != nil {
				return fmt.Errorf("table %s: CREATE TABLE: %w", t.ID(), err)
			}
		}
		failed, err := addHalfConverted(ctx, cn, keys)
		if err != nil {
			return err
		}
		if failed < 0 {
			break
		}
		if keys[failed].viaParent = !keys[failed].viaParent; !keys[failed].viaParent {
			keys = slices.Delete(keys, failed, failed+1)
		}
	}
	if err := exec(ctx, cn, "START TRANSACTION"); err != nil {
		return err
	}
	for _, t := range tables {
		if err := exec(ctx, cn, addTableSQL, t.Database, t.Name); err != nil {
			return err
		}
	}
	return exec(ctx, cn, "COMMIT")
}

// addHalfConverted adds the keys to their empty tables. failed is the index of the first that was refused or left a trace, or -1.
func addHalfConverted(ctx context.Context, cn *sql.Conn, keys []halfConverted) (failed int, err error) {
	for i, k := range keys {
		exact, err := k.add(ctx, cn)
		if err != nil && conn.ErrorNumber(err) == 0 {
			return i, err
		}
		if !exact {
			return i, nil
		}
	}
	return -1, nil
}

// add adds the key, and reports whether the converted table is otherwise as before.
func (k halfConverted) add(ctx context.Context, cn *sql.Conn) (exact bool, err error) {
	table, columns, other, otherColumns := k.child, k.key.Columns, k.parent, k.key.ParentColumns
	if k.viaParent {
		table, columns, other, otherColumns = other, otherColumns, table, columns
	}
	before, err := ShowTable(ctx, cn, table.ID())
	if err != nil {
		return false, err
	}
	definition, _ := sqltext.ParseDefinition(table.Create)
	var there, back []string
	for _, item := range definition.WithInheritedCollation().Items {
		name := sqltext.ColumnName(item)
		at := slices.IndexFunc(table.Columns, func(c snapshot.Column) bool { return c.Name == name })
		place := slices.Index(columns, name)
		if at < 0 || place < 0 {
			continue
		}
		clauses, err := conn.Column[string](ctx, cn, columnCollationSQL, other.Database, other.Name, otherColumns[place])
		if err != nil {
			return false, err
		}
		for _, clause := range clauses { // none for a number
			there = append(there, "MODIFY "+sqltext.Identifier(name)+" "+table.Columns[at].Type+" "+clause)
			back = append(back, "MODIFY "+item)
		}
	}
	if err := execf(ctx, cn, alterSQL, table.ID().Quoted(), strings.Join(there, ", ")); err != nil {
		return false, err
	}
	key := k.item()
	if err := addKeys(ctx, cn, k.child, []string{key}); err != nil {
		return false, err
	}
	if err := execf(ctx, cn, alterSQL, table.ID().Quoted(), strings.Join(back, ", ")); err != nil {
		return false, err
	}
	after, err := ShowTable(ctx, cn, table.ID())
	if err != nil {
		return false, err
	}
	now, err := sqltext.ParseDefinition(after)
	return err == nil && sqltext.Equal(before, now.Without(func(item string) bool { return item == key }).String()), nil
}
