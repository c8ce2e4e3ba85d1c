package promotions

import (
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/stage"
)

// row is what came of one script.
type row struct {
	script  string
	results []stage.Result
}

// table shows all numbers, not only the percentiles: of ten runs the 99th is the worst.
func table(rows []row) string {
	t := harness.NewTable("event | write outage p50 | p99 | until the plan, p50 | every run, ms | acknowledged writes | lost")
	for _, r := range rows {
		var outages, detections []int64
		acked, lost := 0, 0
		for _, result := range r.results {
			outages = append(outages, result.WriteOutageMs)
			if len(result.Phases) > 0 {
				detections = append(detections, result.Phases[0].Ms)
			}
			acked += result.WritesAcked
			lost += result.WritesLost
		}
		slices.Sort(outages)
		var all []string
		for _, ms := range outages {
			all = append(all, strconv.FormatInt(ms, 10))
		}
		t.Rowf("%s | %d ms | %d ms | %d ms | %s | %d | %d", r.script, harness.Percentile(outages, 50), harness.Percentile(outages, 99),
			harness.Percentile(detections, 50), strings.Join(all, " "), acked, lost)
	}
	return t.String()
}
