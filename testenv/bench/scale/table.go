package scale

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// figures are those of one number of chains. What was not measured is zero.
type figures struct {
	chains                int
	leader, others, floor float64 // percent of a core
	floorUse              harness.Use
	memory                int64
	files                 int
	looks                 float64 // percent of those that are due
	entries, sent         float64 // in a second
	firstTerm, lastTerm   uint64
	held                  int

	apply, together, released             time.Duration
	detected, promoted, opened, published []time.Duration // of each kill
}

// rows are those of the table. A cell is empty when it was not measured.
var rows = []struct {
	name string
	cell func(figures) string
}{
	{"leader, % of a core", func(f figures) string { return shown("%.1f", f.leader) }},
	{"each other watcher", func(f figures) string { return shown("%.1f", f.others) }},
	{"floor", func(f figures) string { return shown("%.1f", f.floor) }},
	{"looks, % of those due", func(f figures) string { return shown("%.0f", f.looks) }},
	{"most memory, MB (floor)", func(f figures) string { return shown("%d (%d)", f.memory>>20, f.floorUse.Peak>>20) }},
	{"open files (floor)", func(f figures) string { return shown("%d (%d)", f.files, f.floorUse.Files) }},
	{"journal entries a second", func(f figures) string { return shown("%.1f", f.entries) }},
	{"KB a second between watchers", func(f figures) string { return shown("%.0f", f.sent/1024) }},
	{"`apply`, s", func(f figures) string { return shown("%.2f", f.apply.Seconds()) }},
	{"detection, ms", func(f figures) string { return spread(f.detected) }},
	{"promotion, ms", func(f figures) string { return spread(f.promoted) }},
	{"killed → another is open, ms", func(f figures) string { return spread(f.opened) }},
	{"killed → a web server knows, ms", func(f figures) string { return spread(f.published) }},
	{"10 killed → all open, ms", func(f figures) string { return shown("%d", f.together.Milliseconds()) }},
	{"100 killed: the brake holds", func(f figures) string { return shown("%d", f.held) }},
	{"released → all open, s", func(f figures) string { return shown("%.1f", f.released.Seconds()) }},
	{"elections", func(f figures) string { return shown("%[2]d", f.lastTerm, f.lastTerm-f.firstTerm) }},
}

// table is Markdown, with a column for each number of chains.
func table(all []figures) string {
	cells := func(cell func(figures) string) (out []string) {
		for _, f := range all {
			out = append(out, cell(f))
		}
		return out
	}
	t := harness.NewTable("chains | " + strings.Join(cells(func(f figures) string { return strconv.Itoa(f.chains) }), " | "))
	for _, row := range rows {
		if measured := cells(row.cell); strings.Join(measured, "") != "" {
			t.Rowf("%s | %s", row.name, strings.Join(measured, " | "))
		}
	}
	return t.String()
}

// shown is empty when the first value is zero.
func shown[T comparable](format string, first T, more ...any) string {
	var zero T
	if first == zero {
		return ""
	}
	return fmt.Sprintf(format, append([]any{first}, more...)...)
}

// spread is the median, and the longest in brackets.
func spread(took []time.Duration) string {
	if len(took) == 0 {
		return ""
	}
	ms := func(d time.Duration) float64 { return 1000 * d.Seconds() }
	return fmt.Sprintf("%.1f (%.0f)", harness.Median(took, ms), ms(slices.Max(took)))
}
