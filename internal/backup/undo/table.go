package undo

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

const (
	// Each of these takes the database and the name of a table.
	engineSQL   = `SELECT ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND TABLE_TYPE = 'BASE TABLE'`
	triggersSQL = `SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = %s AND EVENT_OBJECT_TABLE = %s`
	uniqueSQL   = `SELECT INDEX_NAME, COLUMN_NAME, NULLABLE FROM information_schema.STATISTICS
 WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND NON_UNIQUE = 0 ORDER BY INDEX_NAME <> 'PRIMARY', INDEX_NAME, SEQ_IN_INDEX`
	childrenSQL = `SELECT DISTINCT CONSTRAINT_SCHEMA, TABLE_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS
 WHERE UNIQUE_CONSTRAINT_SCHEMA = %s AND REFERENCED_TABLE_NAME = %s`
)

// table is one of the master's tables, with what the mistake did to it.
type table struct {
	snapshot.Table
	wires []snapshot.Wire
	names []string // of all columns, the generated ones too
	// unique has the columns of each unique key. Those on generated values are left to MySQL, which then refuses the whole undo.
	unique   [][]int
	triggers bool
	// parents are its foreign keys, and children those that refer to it.
	parents, children []cascade.Key

	changes  []*change
	tableMap []byte
	logged   uint64 // the number of columns in the log
}

// about runs one of the queries about a table.
func (p *Plan) about(ctx context.Context, query string, id snapshot.TableID) [][]string {
	return p.query(ctx, fmt.Sprintf(query, sqltext.String(id.Database), sqltext.String(id.Name)))
}

// table returns the definition of a table. One that does not exist has no Engine.
func (p *Plan) table(ctx context.Context, id snapshot.TableID) *table {
	if t, known := p.known[id]; known {
		return t
	}
	t := &table{Table: snapshot.Table{Database: id.Database, Name: id.Name}}
	p.known[id] = t
	for _, engine := range p.about(ctx, engineSQL, id) {
		p.query(ctx, "SELECT 1 FROM "+id.Quoted()+" LIMIT 0") // its metadata lock keeps the definition
		for _, created := range p.query(ctx, "SHOW CREATE TABLE "+id.Quoted()) {
			t.Engine, t.parents = engine[0], cascade.KeysOf(id, created[1])
			t.Columns, t.names, p.err = p.session.Columns(ctx, id)
		}
	}
	t.wires = t.Wires()
	return t
}

// readConstraints adds what only a table of the mistake needs.
func (p *Plan) readConstraints(ctx context.Context, t *table) {
	t.triggers = len(p.about(ctx, triggersSQL, t.ID())) > 0
	for parts := p.about(ctx, uniqueSQL, t.ID()); len(parts) > 0; {
		var names []string
		nullable := false
		for index := parts[0][0]; len(parts) > 0 && parts[0][0] == index; parts = parts[1:] {
			names, nullable = append(names, parts[0][1]), nullable || parts[0][2] != ""
		}
		columns := t.places(names)
		if columns == nil {
			continue
		}
		if t.unique = append(t.unique, columns); t.Key == nil && !nullable {
			t.Key = columns
		}
	}
	for _, child := range p.about(ctx, childrenSQL, t.ID()) {
		for _, k := range p.table(ctx, snapshot.TableID{Database: child[0], Name: child[1]}).parents {
			if k.Parent == t.ID() {
				t.children = append(t.children, k)
			}
		}
	}
}

// places returns the indexes of the named columns, or nil if one of them is not stored.
func (t *table) places(names []string) (places []int) {
	for _, name := range names {
		at := slices.IndexFunc(t.Columns, func(c snapshot.Column) bool { return strings.EqualFold(c.Name, name) })
		if at < 0 {
			return nil
		}
		places = append(places, at)
	}
	return places
}

func (t *table) allColumns() (places []int) {
	for i := range t.Columns {
		places = append(places, i)
	}
	return places
}

// values returns some columns of a row as SQL literals, or nil for no row.
func (p *Plan) values(t *table, r *row, columns []int) (literals []string) {
	if r == nil {
		return nil
	}
	fields, err := snapshot.SplitRow([]byte(r.canonical), t.wires, nil)
	literals = make([]string, len(columns))
	for i := 0; err == nil && i < len(columns); i++ {
		literals[i], err = load.Literal(t.Columns[columns[i]], fields[columns[i]])
	}
	p.fail(err)
	return literals
}

// equals returns the condition that the columns have the values, as their indexes compare them.
func (t *table) equals(columns []int, values []string) string {
	terms := make([]string, len(columns))
	for i, place := range columns {
		c, value := t.Columns[place], values[i]
		if c.Wire == snapshot.WireFloat {
			value = "CAST(" + value + " AS FLOAT)"
		} else if strings.HasPrefix(c.Type, "decimal") { // a string would be compared as a DOUBLE
			value = strings.Trim(value, "'")
		}
		terms[i] = sqltext.Identifier(c.Name) + " = " + value
	}
	return strings.Join(terms, " AND ")
}
