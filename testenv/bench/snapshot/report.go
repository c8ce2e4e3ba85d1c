package snapshot

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// figures are all that one run has measured.
type figures struct {
	dumps, restores    []result
	rows, repeats      int
	tools              []string
	loadBegin, loadEnd string
}

// gigabytes are those of the rows as failoverd reads them. All rates are of these, or
// tools that print more text would seem faster.
func (f figures) gigabytes() (gb float64) {
	for _, r := range f.dumps {
		gb = max(gb, float64(r.read)/1e9)
	}
	return gb
}

// report is Markdown.
func report(f figures) string {
	var b strings.Builder
	gb := f.gigabytes()
	fmt.Fprintf(&b, "%d rows, %.2f GB in the binary protocol. Dumps in turn, the better of %d runs each; restores once.\n",
		f.rows, gb, f.repeats)
	fmt.Fprintf(&b, "Tools: %s. Load average %s at the beginning and %s at the end.\n\n", cmp.Or(strings.Join(f.tools, ", "), "none"),
		f.loadBegin, f.loadEnd)
	t := harness.NewTable("tool | seconds | MB/s | CPU s per GB, client | CPU s per GB, server | peak MB | stored MB")
	var notes []string
	for _, r := range slices.Concat(f.dumps, f.restores) {
		if r.note != "" {
			notes = append(notes, plain(r.name)+": "+r.note+".")
		}
		if r.seconds == 0 {
			t.Rowf("%s | – | – | – | – | – | –", r.name)
			continue
		}
		t.Rowf("%s | %.1f | %.0f | %s | %s | %.0f | %.0f", r.name, r.seconds, 1000*gb/r.seconds, perGB(r.clientCPU, gb),
			perGB(r.serverCPU, gb), r.peakMB, float64(r.stored)/1e6)
	}
	b.WriteString(t.String())
	for _, line := range append(verdicts(f), notes...) {
		b.WriteString("- " + line + "\n")
	}
	return b.String()
}

// verdicts hold the figures against what they are to be.
func verdicts(f figures) (lines []string) {
	compare := func(what string, all []result, slow, fast, aim string) {
		s, f := find(all, slow), find(all, fast)
		if s.seconds > 0 && f.seconds > 0 {
			lines = append(lines, fmt.Sprintf("%s: %.2f × (%s).", what, s.seconds/f.seconds, aim))
		}
	}
	compare("A dump beside mysqldump | zstd -1, as fast", f.dumps, nameMysqldump, nameTake, "aim: at least 2")
	take, mysqldump := find(f.dumps, nameTake), find(f.dumps, nameMysqldump)
	if mysqldump.seconds > 0 && take.cpu() > 0 {
		lines = append(lines, fmt.Sprintf("The same in CPU seconds of client and server, which other load disturbs less: mysqldump | zstd -1 "+
			"takes %.2f × a dump's.", mysqldump.cpu()/take.cpu()))
	}
	compare("restore --into beside zstd -d | mysql, as fast", f.restores, namePlain, nameInto, "aim: at least 2")
	compare("restore --new beside zstd -d | mysql, as fast", f.restores, namePlain, nameNew, "aim: at least 2; it makes the server, too")
	return lines
}

func find(all []result, name string) result {
	for _, r := range all {
		if r.name == name {
			return r
		}
	}
	return result{}
}

func perGB(seconds, gb float64) string {
	if math.IsNaN(seconds) {
		return "–"
	}
	return fmt.Sprintf("%.1f", seconds/gb)
}

// plain is a name as it is outside of a table.
func plain(name string) string { return strings.ReplaceAll(name, `\`, "") }
