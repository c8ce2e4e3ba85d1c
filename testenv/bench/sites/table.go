package sites

import (
	"fmt"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// printRuns prints a numbered row of figures for each run, and their medians. format is that of a row's figures.
func printRuns(header, format string, runs [][]float64) {
	if len(runs) == 0 {
		return
	}
	t := harness.NewTable(header)
	row := func(name any, over [][]float64) {
		cells := []any{name}
		for column := range over[0] {
			cells = append(cells, harness.Median(over, func(run []float64) float64 { return run[column] }))
		}
		t.Rowf("%v | "+format, cells...)
	}
	for i := range runs {
		row(i+1, runs[i:i+1])
	}
	row("median", runs)
	fmt.Print(t)
}
