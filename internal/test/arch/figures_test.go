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
	idle, busy := measured("How long writes stop"), measured("A busy master")
	for _, row := range []string{"planned switchover", "the master's mysqld is killed", "the master's mysqld is frozen",
		"the master's host loses power", "tuned Group Replication"} {
		for column := 1; column <= 3; column++ {
			assertRounded(t, row, idle(row, column), figuresInCell(t, readme, row, column))
		}
	}
	const writes, inserts, hotRows = "a core each, `oltp_write_only`", "a core each, `oltp_insert`", "a core each, `oltp_update_index`"
	for load, row := range map[string]string{writes: "busy primary killed", inserts: "the same after saturation"} {
		assertRounded(t, load, busy(load, 1), figuresInCell(t, readme, row, 1))
		assertRounded(t, "Group Replication", busy(load, 3), figuresInCell(t, readme, row, 3))
	}
	_, day, _ := strings.Cut(figures, "\n## An ordinary day\n")
	for scene, row := range map[string]string{"lull": "a quiet hour", "nightly": "beside a nightly job",
		"comparison": "beside failoverd's weekly comparison", "peak": "the peak"} {
		for column, printedIn := range map[int]int{4: 1, 5: 2} { // the median, and the p99
			for side, measured := range figuresInCell(t, day, scene, column) {
				assertRounded(t, scene, measured.value, figuresInCell(t, readme, row, printedIn)[side:side+1])
			}
		}
	}
	after := func(words string) []figure {
		_, rest, _ := strings.Cut(readme, words)
		return figuresIn(t, rest)[:1]
	}
	assertRounded(t, "the cost", busy(writes, 6), after("the clients see"))
	assertRounded(t, "the cost with hot rows", busy(hotRows, 6), after("they see"))
	_, short, _ := strings.Cut(figures, "with both keys at 1 s")
	assertRounded(t, "short timeouts", figuresInCell(t, short, "the master's host loses power", 1)[0].value, after("a dead host stops"))
}

func assertRounded(t *testing.T, what string, measured float64, printed []figure) {
	t.Helper()
	require.Len(t, printed, 1, what)
	assert.InDelta(t, measured, printed[0].value, printed[0].step/2, "%s: the README says %s", what, printed[0].text)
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
