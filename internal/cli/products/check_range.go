package products

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// alertRange is a Nagios threshold range: [@]START:END, END alone for 0:END, and ~ for no start. A value outside the range alerts. With @,
// a value inside it alerts, the ends included.
type alertRange struct {
	text       string // as it was given, for the performance data
	start, end float64
	inside     bool // the range began with @
}

// parseRange parses a Nagios threshold range. An empty text is a range that never alerts.
func parseRange(text string) (alertRange, error) {
	r := alertRange{text: text, start: math.Inf(-1), end: math.Inf(1)}
	if text == "" {
		return r, nil
	}
	wrong := fmt.Errorf("%q is no range: give 10 for at most 10, 10: for at least 10, 10:20, or @10:20 for outside of these", text)
	rest, inside := strings.CutPrefix(text, "@")
	r.inside = inside
	start, end, both := strings.Cut(rest, ":")
	if !both {
		start, end = "0", rest
	}
	for _, part := range []struct {
		text string
		to   *float64
		open string // what stands for no limit
	}{{start, &r.start, "~"}, {end, &r.end, ""}} {
		if part.text == part.open && both {
			continue
		}
		number, err := strconv.ParseFloat(part.text, 64)
		if err != nil || math.IsNaN(number) || math.IsInf(number, 0) {
			return r, wrong
		}
		*part.to = number
	}
	if r.start > r.end {
		return r, wrong
	}
	return r, nil
}

func (r alertRange) isViolatedBy(value float64) bool {
	if r.text == "" {
		return false
	}
	return (value >= r.start && value <= r.end) == r.inside
}
