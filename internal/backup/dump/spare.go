package dump

import (
	"context"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// lookAhead does the slow work before anything is locked: it finds the tables that are untouched so far, or else reads the sizes of all.
func (p *point) lookAhead(ctx context.Context, untouched snapshot.Untouched) error {
	if untouched != nil {
		executed, err := p.control.row(ctx, executedSQL)
		if err != nil {
			return err
		}
		if p.about.GTIDs, err = gtidset.Parse(executed[0]); err != nil {
			return err
		}
		if p.spared, err = untouched(ctx, p.about); err != nil || len(p.spared) > 0 {
			return err
		}
	}
	return p.readSizes(ctx)
}

// spare decides which tables are not opened. DDL is blocked by now, and only the binary log since lookAhead is left to read.
func (p *point) spare(ctx context.Context, untouched snapshot.Untouched) (err error) {
	if len(p.spared) == 0 {
		return nil
	}
	if p.spared, err = untouched(ctx, p.about); err != nil {
		return err
	}
	return p.readSizes(ctx)
}

func (p *point) isSpared(t snapshot.Table) bool {
	_, spared := p.spared[t.ID()]
	return spared
}

// withoutSpared narrows a query of information_schema to the names of views and of the tables that are not spared. prefix qualifies its
// columns.
func (p *point) withoutSpared(query, prefix string) string {
	if len(p.spared) == 0 {
		return query
	}
	databases, names := []string{"''"}, []string{"''"}
	add := func(database, name string) {
		databases, names = append(databases, sqltext.String(database)), append(names, sqltext.String(name))
	}
	for _, t := range p.listed {
		if !p.isSpared(t) {
			add(t.Database, t.Name)
		}
	}
	for _, o := range p.schema.Objects {
		if o.Kind == "view" {
			add(o.Database, o.Name)
		}
	}
	among := func(column string, values []string) string {
		slices.Sort(values)
		return prefix + column + " IN (" + strings.Join(slices.Compact(values), ", ") + ") AND "
	}
	return strings.Replace(query, "WHERE ", "WHERE "+among("TABLE_SCHEMA", databases)+among("TABLE_NAME", names), 1)
}

// sparedColumns returns the database, table and name of each column of the spared tables, as columnsSQL would.
func (p *point) sparedColumns() (rows [][]string) {
	for _, t := range p.schema.Tables {
		if !p.isSpared(t) {
			continue
		}
		for _, c := range t.Columns {
			rows = append(rows, []string{t.Database, t.Name, c.Name})
		}
		if strings.Contains(t.Create, " GENERATED ") {
			d, _ := sqltext.ParseDefinition(t.Create) // the server has printed it
			for _, item := range d.Items {
				rows = append(rows, []string{t.Database, t.Name, sqltext.ColumnName(item)})
			}
		}
	}
	return rows
}
