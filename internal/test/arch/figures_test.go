package arch

import (
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// figure is a number as a page prints it. Durations are in milliseconds.
type figure struct {
	text  string
	value float64
	// step is the worth of the last digit: 100 for "2.8 s".
	step float64
}

var figurePattern = regexp.MustCompile(`(\d[\d,]*(?:\.(\d+))?)( s\b| ms\b)?`)

// TestREADMEFiguresMatchTheMeasurements compares the README's figures with docs/figures.md. The README may round them.
func TestREADMEFiguresMatchTheMeasurements(t *testing.T) {
	readme, figures := readPage(t, "README.md"), readPage(t, "docs/figures.md")
	measured := func(heading string) func(row string, column int) float64 {
		_, section, found := strings.Cut(figures, "\n## "+heading+"\n")
		require.True(t, found, "docs/figures.md has no section %q", heading)
		section, _, _ = strings.Cut(section, "\n## ")
		return func(row string, column int) float64 { return figuresInCell(t, section, row, column)[0].value }
	}
	idle, busy, many := measured("How long writes stop"), measured("A busy master"), measured("Many chains")
	const throttledKill, thousandChains = "master killed after a minute of full load", 6

	for _, cell := range []struct {
		row    string
		column int
		want   []float64
	}{
		{"planned switchover", 1, []float64{idle("planned switchover", 1)}},
		{"planned switchover", 2, []float64{busy("switchover", 1)}},
		{"planned switchover", 3, []float64{idle("planned switchover", 3)}},
		{"master killed", 1, []float64{idle("master killed", 1)}},
		{"master killed", 2, []float64{busy(throttledKill, 1)}},
		{"master killed", 3, []float64{idle("master killed", 3)}},
		{"master frozen", 1, []float64{idle("master frozen (", 1), idle("master frozen, with", 1)}},
		{"master frozen", 2, []float64{busy("master frozen", 1)}},
		{"master frozen", 3, []float64{idle("master frozen (", 3) + idle("master frozen, with", 3)}},
		{"busy primary killed", 1, []float64{busy(throttledKill, 1), busy("master killed at full load", 1)}},
		{"busy primary killed", 3, []float64{busy("Group Replication with its defaults", 1), busy("Group Replication tuned", 1)}},
		{"transactions a second", 1, []float64{busy("failoverd |", 1), busy("failoverd, `maxApplyLag", 1)}},
		{"transactions a second", 3, []float64{busy("Group Replication, three members", 1), busy("Group Replication, tuned", 1)}},
	} {
		assertRounded(t, cell.row, cell.want, figuresInCell(t, readme, cell.row, cell.column))
	}

	prose := strings.Join(strings.Fields(readme), " ")
	between := func(before, after string) []figure {
		_, rest, found := strings.Cut(prose, before)
		require.True(t, found, "the README does not say %q", before)
		rest, _, _ = strings.Cut(rest, after)
		return figuresIn(t, rest)
	}
	plain := busy("plain lossless semi-sync", 1)
	assertRounded(t, "the cost of protection", []float64{busy("sustained transactions/s", 2)}, between("it sustains", "of the"))
	assert.Less(t, busy("failoverd, `sync_relay_log", 1)/plain, between("leaves less than", ". ")[0].value, "a synced relay log")
	assertRounded(t, "1,000 products", []float64{many("leader, %", thousandChains), many("most memory", thousandChains)},
		between("the leading watcher used", "MB"))
}

func assertRounded(t *testing.T, what string, measured []float64, printed []figure) {
	t.Helper()
	require.Len(t, printed, len(measured), what)
	for i, f := range printed {
		assert.InDelta(t, measured[i], f.value, f.step/2, "%s: the README says %s, docs/figures.md %v", what, f.text, measured[i])
	}
}

// figuresInCell reads the first table row that begins with the given words. Column 0 is the row's name.
func figuresInCell(t *testing.T, page, row string, column int) []figure {
	t.Helper()
	_, rest, found := strings.Cut(page, "\n| "+row)
	require.True(t, found, "no row begins with %q", row)
	line, _, _ := strings.Cut(row+rest, "\n")
	cells := strings.Split(line, "|")
	require.Greater(t, len(cells), column, row)
	return figuresIn(t, cells[column])
}

func figuresIn(t *testing.T, text string) []figure {
	t.Helper()
	var out []figure
	for _, m := range figurePattern.FindAllStringSubmatch(text, -1) {
		value, err := strconv.ParseFloat(strings.ReplaceAll(m[1], ",", ""), 64)
		require.NoError(t, err)
		unit := 1.0
		if m[3] == " s" {
			unit = 1000
		}
		out = append(out, figure{text: m[0], value: value * unit, step: unit * math.Pow10(-len(m[2]))})
	}
	require.NotEmpty(t, out, "no figure in %q", text)
	return out
}

func readPage(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	require.NoError(t, err)
	return string(text)
}
