package day

import (
	"cmp"
	"fmt"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// requestTable has two figures in a cell: the control's, then ours.
func requestTable(results []*result) *harness.Table {
	t := harness.NewTable("scene: control / failoverd | requests | failed | slow | median, ms | p99, ms | ratio of p99")
	for _, r := range results {
		c, o := r.sides[control], r.sides[ours]
		t.Rowf("%s | %d / %d | %d / %d | %d / %d | %.1f / %.1f | %.1f / %.1f | %.2f", r.scene.name, len(c.times), len(o.times), c.failed,
			o.failed, c.slow, o.slow, c.milliseconds(50), o.milliseconds(50), c.milliseconds(99), o.milliseconds(99), r.p99Ratio())
	}
	return t
}

func workTable(results []*result) *harness.Table {
	t := harness.NewTable("job: control / failoverd | work | done a minute | replicas catch up in, s")
	for _, r := range results {
		if r.scene.step == nil {
			continue
		}
		c, o := r.sides[control], r.sides[ours]
		t.Rowf("%s | %s | %s / %s | %.1f / %.1f", r.scene.name, r.scene.unit, pace(c), pace(o), c.caughtUp.Seconds()/float64(c.turns),
			o.caughtUp.Seconds()/float64(o.turns))
	}
	return t
}

func pace(t tally) string {
	if t.work == 0 {
		return "–"
	}
	return fmt.Sprintf("%.0f", float64(t.work)/t.worked.Minutes())
}

// noticeTable lists an incident in the scene in which it began.
func noticeTable(results []*result) string {
	t := harness.NewTable("scene | severity | notification")
	for _, r := range results {
		for _, n := range r.notices {
			if n.Action == "trigger" {
				t.Rowf("%s | %s | %s", r.scene.name, n.Severity, n.Subject)
			}
		}
	}
	return cmp.Or(t.String(), "Nobody was notified. Most problems are told after a minute or more: -length 3m shows those.\n\n")
}

func problemTable(results []*result) *harness.Table {
	t := harness.NewTable("scene | problem in the status | text")
	for _, r := range results {
		for _, p := range r.problems {
			t.Rowf("%s | %s | %s", r.scene.name, p.Kind, p.Text)
		}
	}
	return t
}

func failureTable(results []*result) *harness.Table {
	t := harness.NewTable("scene | side | first failed request")
	for _, r := range results {
		for s, got := range r.sides {
			if got.firstFailure != nil {
				t.Rowf("%s | %s | %q", r.scene.name, side(s), got.firstFailure)
			}
		}
	}
	return t
}
