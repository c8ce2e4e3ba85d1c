package harness

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Table is a table of Markdown. Its header and rows are given as texts with " | " between the cells.
type Table struct {
	header string
	rows   []string
}

// NewTable returns a table without rows.
func NewTable(header string) *Table { return &Table{header: header} }

// Rowf adds a row.
func (t *Table) Rowf(format string, args ...any) {
	t.rows = append(t.rows, fmt.Sprintf(format, args...))
}

// figure matches a cell that begins with a number, or stands for one that was not measured.
var figure = regexp.MustCompile(`^([-–0-9]|$)`)

// String is empty without rows, and else ends with a blank line. Columns of figures are aligned to the right, except the first.
func (t *Table) String() string {
	if len(t.rows) == 0 {
		return ""
	}
	rule := "|"
	for column := range strings.Count(t.header, " | ") + 1 {
		isText := func(row string) bool {
			cells := strings.Split(row, " | ")
			return column < len(cells) && !figure.MatchString(cells[column])
		}
		if column == 0 || slices.ContainsFunc(t.rows, isText) {
			rule += "---|"
		} else {
			rule += "--:|"
		}
	}
	return "| " + t.header + " |\n" + rule + "\n| " + strings.Join(t.rows, " |\n| ") + " |\n\n"
}
