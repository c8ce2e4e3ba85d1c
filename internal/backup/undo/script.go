package undo

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

const scriptHead = `-- Written by "failoverd undo". Run it at the master: mysql < FILE
-- Each statement changes its row only if that is still as the mistake left it.
SET NAMES utf8mb4;
SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+00:00', foreign_key_checks = 0, sql_safe_updates = 0;
BEGIN;
`

// WriteSQL writes the plan as ordinary statements. Unlike Undo, they fire triggers.
func (p *Plan) WriteSQL(to io.Writer) error {
	w := bufio.NewWriter(to)
	fmt.Fprint(w, scriptHead)
	for _, t := range p.tables {
		p.writeTable(w, t)
	}
	fmt.Fprintln(w, "COMMIT;")
	return cmp.Or(p.err, w.Flush())
}

func (p *Plan) writeTable(w io.Writer, t *table) {
	name, all := t.ID().Quoted(), t.allColumns()
	var columns []string
	for _, c := range t.Columns {
		columns = append(columns, sqltext.Identifier(c.Name))
	}
	deletes, updates, inserts := p.steps(t)
	deleted := map[*change]string{}
	for i, c := range deletes {
		fmt.Fprintf(w, "DELETE FROM %s WHERE %s LIMIT 1;\n", name, p.matches(t, c.after))
		if c.before != nil {
			deleted[c] = fmt.Sprintf("@deleted%d", i)
			fmt.Fprintf(w, "SET %s = ROW_COUNT();\n", deleted[c])
		}
	}
	for _, c := range updates {
		sets := p.values(t, c.before, all) // all of them, or ON UPDATE CURRENT_TIMESTAMP would set one
		for i := range sets {
			sets[i] = columns[i] + " = " + sets[i]
		}
		fmt.Fprintf(w, "UPDATE %s SET %s\n WHERE %s LIMIT 1;\n", name, strings.Join(sets, ", "), p.matches(t, c.after))
	}
	copies := map[string]int{}
	for _, c := range inserts {
		copies[c.before.canonical]++
		missing := fmt.Sprintf("(SELECT COUNT(*) FROM %s WHERE %s) < %d", name, p.identifies(t, c.before), copies[c.before.canonical])
		if deleted[c] != "" {
			missing = deleted[c] + " = 1"
		}
		// With the table in its SELECT, an INSERT would pass the values through a temporary table, which converts some.
		fmt.Fprintf(w, "SET @missing = %s;\nINSERT INTO %s (%s) SELECT %s FROM DUAL WHERE @missing;\n", missing, name,
			strings.Join(columns, ", "), strings.Join(p.values(t, c.before, all), ", "))
	}
}

// identifies returns the condition for a row's key, or for all its values if the table has none.
func (p *Plan) identifies(t *table, r *row) string {
	if t.Key == nil {
		return p.matches(t, r)
	}
	return t.equals(t.Key, p.values(t, r, t.Key))
}

// matches returns the condition for exactly this row.
func (p *Plan) matches(t *table, r *row) string {
	var terms []string
	if t.Key != nil {
		terms = append(terms, p.identifies(t, r))
	}
	for i, value := range p.values(t, r, t.allColumns()) {
		switch c := t.Columns[i]; {
		case value == "NULL":
			terms = append(terms, sqltext.Identifier(c.Name)+" IS NULL")
		case c.Kind == "enum", c.Kind == "set":
			terms = append(terms, fmt.Sprintf("CAST(%s AS UNSIGNED) = %s", sqltext.Identifier(c.Name), value))
		case c.Wire.IsString() && c.Kind != "json" && !strings.HasPrefix(c.Type, "decimal"): // whatever its collation takes for equal
			terms = append(terms, fmt.Sprintf("CAST(%s AS BINARY) = %s", sqltext.Identifier(c.Name), value))
		case !slices.Contains(t.Key, i):
			terms = append(terms, t.equals([]int{i}, []string{value}))
		}
	}
	return strings.Join(terms, " AND ")
}
