package checksum

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/keyset"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/verify"
)

// Tables lists the user tables with their creation times and estimated row counts.
func (s *server) Tables(ctx context.Context) (map[verify.Name]verify.Listing, error) {
	tables, err := s.query(ctx, s.db, readTimeout, tablesSQL)
	if err != nil {
		return nil, err
	}
	estimates, _ := s.queryShort(ctx, estimatesSQL) // they serve the progress line only
	rows := map[verify.Name]int64{}
	for _, row := range estimates {
		rows[verify.Name{Database: row[0], Table: row[1]}], _ = strconv.ParseInt(row[2], 10, 64)
	}
	out := map[verify.Name]verify.Listing{}
	for _, row := range tables {
		name := verify.Name{Database: row[0], Table: row[1]}
		out[name] = verify.Listing{Created: row[2], Rows: rows[name]}
	}
	return out, nil
}

// Describe reads a table's columns and indexes from information_schema. SHOW CREATE TABLE would depend on the version and on how the table
// was made.
func (s *server) Describe(ctx context.Context, name verify.Name) (verify.Table, error) {
	t := verify.Table{Name: name}
	where := fmt.Sprintf("TABLE_SCHEMA = %s AND TABLE_NAME = %s", sqltext.String(name.Database), sqltext.String(name.Table))
	table, err := s.queryShort(ctx, fmt.Sprintf(tableSQL, where))
	if err != nil || len(table) == 0 {
		return t, err
	}
	t.Engine, t.Created = table[0][0], table[0][1]
	t.NoRows = slices.Contains([]string{"BLACKHOLE", "FEDERATED", "MRG_MYISAM"}, t.Engine)
	t.Definition = []string{"ENGINE=" + t.Engine}
	columns, err := s.queryShort(ctx, fmt.Sprintf(columnsSQL, where))
	if err != nil {
		return t, err
	}
	for i, row := range columns {
		addColumn(&t, i+1, row)
	}
	parts, err := s.queryShort(ctx, fmt.Sprintf(indexesSQL, where))
	for len(parts) > 0 {
		n := 1
		for n < len(parts) && parts[n][0] == parts[0][0] {
			n++
		}
		addIndex(&t, parts[:n])
		parts = parts[n:]
	}
	return t, err
}

// These patterns match the parts of a definition that can differ between equal tables, after an upgrade or a restore from a dump.
var (
	displayWidth = regexp.MustCompile(`^(\w*int|year)\(\d+\)`)
	introducer   = regexp.MustCompile(`\b_[a-z0-9]+(\\?')`)
)

// normalizeExpression removes character set introducers from an SQL expression, and puts it in parentheses.
func normalizeExpression(text string) string {
	return "(" + introducer.ReplaceAllString(text, "$1") + ")"
}

// addColumn adds to t the column that row, from information_schema.COLUMNS, describes. number is the column's position.
func addColumn(t *verify.Table, number int, row []string) {
	c := keyset.ColumnOf(row)
	fullType, nullable, extra, hasDefault, value, generated := row[4], row[5] == "YES", row[6], row[7] == "1", row[8], row[9]
	words := []string{"column", strconv.Itoa(number), sqltext.Identifier(c.Name), displayWidth.ReplaceAllString(fullType, "$1"),
		strings.Replace(c.Collation, "utf8_", "utf8mb3_", 1)}
	if !nullable {
		words = append(words, "NOT NULL")
	}
	extra, computed := strings.CutPrefix(extra, "DEFAULT_GENERATED")
	switch {
	case generated != "":
		words = append(words, "AS", normalizeExpression(generated))
	case computed:
		words = append(words, "DEFAULT", normalizeExpression(value))
	case hasDefault:
		words = append(words, "DEFAULT", sqltext.OneLineString(value))
	}
	words = slices.DeleteFunc(append(words, strings.TrimSpace(extra)), func(word string) bool { return word == "" })
	t.Definition = append(t.Definition, strings.Join(words, " "))
	if !strings.Contains(extra, "VIRTUAL GENERATED") {
		t.Columns = append(t.Columns, c)
	}
}

// addIndex adds to t the index that parts describes, with one information_schema row for each indexed column. The first index that
// identifies every row becomes the table's key.
func addIndex(t *verify.Table, parts [][]string) {
	name, unique, visible := parts[0][0], parts[0][1] == "0", parts[0][2] == "YES"
	var key []verify.Column
	var texts []string
	for _, part := range parts {
		column, nullable, descending, prefix := part[3], part[4] == "YES", part[5] == "D", part[6]
		text := sqltext.Identifier(column)
		if column == "" {
			text = normalizeExpression(part[7])
		}
		if prefix != "" {
			text += "(" + prefix + ")"
		}
		texts = append(texts, text)
		if i := slices.IndexFunc(t.Columns, func(c verify.Column) bool { return c.Name == column }); i >= 0 && !nullable {
			key = append(key, t.Columns[i])
			key[len(key)-1].Descending = descending
		}
	}
	line := fmt.Sprintf("index %s (%s)", sqltext.Identifier(name), strings.Join(texts, ", "))
	if !unique {
		t.Indexes = append(t.Indexes, line)
		return
	}
	t.Definition = append(t.Definition, "unique "+line)
	if t.Index == "" && visible && len(key) == len(parts) {
		t.Index, t.Key = name, key
	}
}
