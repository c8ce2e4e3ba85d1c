package undo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/backup/changes"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

const scriptHead = `-- Written by "failoverd undo". Run it once at the master: mysql < FILE
-- Each statement changes its row only if the values are still those that the mistake left.
SET NAMES utf8mb4;
SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+00:00', foreign_key_checks = 0, sql_safe_updates = 0;
BEGIN;
`

// Script is Preview for one transaction of any size, and returns the writer of its statements. Unlike Apply, those fire triggers.
func (p *Plan) Script(ctx context.Context, report *Report) (func(io.Writer) error, error) {
	steps, err := p.preview(ctx, report, true)
	return func(to io.Writer) error {
		w, b := bufio.NewWriter(to), batch{steps: steps}
		fmt.Fprint(w, scriptHead)
		for _, t := range p.spool.tables {
			t.writeSQL(w, b.of(t), p.WholeRows)
		}
		fmt.Fprintln(w, "COMMIT;")
		return w.Flush()
	}, err
}

func (t *table) writeSQL(w io.Writer, steps []*step, wholeRows bool) {
	name := t.ID().Quoted()
	deletes, updates, inserts := order(t, steps)
	deleted := map[*step]string{}
	for i, s := range deletes {
		fmt.Fprintf(w, "DELETE FROM %s WHERE %s LIMIT 1;\n", name, t.matches(s.now, s.after))
		if s.to != nil {
			deleted[s] = fmt.Sprintf("@deleted%d", i)
			fmt.Fprintf(w, "SET %s = ROW_COUNT();\n", deleted[s])
		}
	}
	for _, s := range updates {
		var sets []string
		for i, c := range t.Columns {
			if column := sqltext.Identifier(c.Name); s.restored[i] != changes.Unknown {
				sets = append(sets, column+" = "+t.literal(i, s.to[i]))
			} else if t.sizes[i].Stamped {
				sets = append(sets, column+" = "+column)
			}
		}
		compared := s.restored
		if wholeRows || t.Key == nil {
			compared = s.after
		}
		fmt.Fprintf(w, "UPDATE %s SET %s\n WHERE %s LIMIT 1;\n", name, strings.Join(sets, ", "), t.matches(s.now, compared))
	}
	for _, s := range inserts {
		var columns, values []string
		for i, c := range t.Columns {
			if s.before[i] != changes.Unknown && !t.sizes[i].Generated {
				columns, values = append(columns, sqltext.Identifier(c.Name)), append(values, t.literal(i, s.to[i]))
			}
		}
		missing := "TRUE"
		if deleted[s] != "" {
			missing = deleted[s] + " = 1"
		} else if t.Key != nil {
			missing = fmt.Sprintf("NOT EXISTS (SELECT 1 FROM %s WHERE %s)", name, t.among(t.namesOf(t.Key), []fields{s.to}, t.Key))
		}
		// With the table in its SELECT, an INSERT would pass the values through a temporary table, which converts some.
		fmt.Fprintf(w, "SET @missing = %s;\nINSERT INTO %s (%s) SELECT %s FROM DUAL WHERE @missing;\n", missing, name,
			strings.Join(columns, ", "), strings.Join(values, ", "))
	}
}

// matches returns the condition that a row has its key, and exactly its values in the columns that are known in compared.
func (t *table) matches(row fields, compared changes.Row) string {
	var terms []string
	if t.Key != nil {
		terms = append(terms, t.among(t.namesOf(t.Key), []fields{row}, t.Key))
	}
	for i, c := range t.Columns {
		switch name := sqltext.Identifier(c.Name); {
		case compared[i] == changes.Unknown, t.sizes[i].Generated, t.sizes[i].Stamped && t.Key != nil:
		case row[i] == nil:
			terms = append(terms, name+" IS NULL")
		case c.Kind == "enum", c.Kind == "set":
			terms = append(terms, fmt.Sprintf("CAST(%s AS UNSIGNED) = %s", name, t.literal(i, row[i])))
		case c.Wire.IsString() && c.Kind != "json" && !strings.HasPrefix(c.Type, "decimal"): // whatever its collation takes for equal
			terms = append(terms, fmt.Sprintf("CAST(%s AS BINARY) = %s", name, t.literal(i, row[i])))
		case !slices.Contains(t.Key, i):
			terms = append(terms, name+" = "+t.comparable(i, row[i]))
		}
	}
	return strings.Join(terms, " AND ")
}
