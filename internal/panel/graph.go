package panel

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
)

// graphsView is the last hour of a server or a product.
type graphsView struct {
	Graphs []graph
	// Problem says why they are missing or old, and is empty when they are current.
	Problem string
}

// graph is one series as a picture, which is one unit wide for each step and graphHeight high.
type graph struct {
	Title string
	// Now, Highest and Top are the present value, the highest one and the top of the scale. HighestAgo is empty for a flat graph.
	Now, Highest, HighestAgo, Top string
	Width                         int
	// Line, Area and Gaps are SVG paths. Gaps covers the steps without a value.
	Line, Area, Gaps string
}

const graphHeight = 60

// unit is how a graph writes its values, and the lowest top of its scale, which keeps noise small.
type unit struct {
	write    func(float64) string
	leastTop float64
}

var (
	inSeconds = unit{func(v float64) string { return api.Seconds(int64(v * 1000)) }, 5}
	perSecond = unit{func(v float64) string {
		if v < 10 {
			return strconv.FormatFloat(v, 'f', -1, 64) + "/s"
		}
		return number(int64(math.Round(v))) + "/s"
	}, 10}
)

// productGraphs is the part of a product's page that shows its last hour.
func productGraphs(v *visit, p product) part {
	r := v.trendsOf(p.Name)
	return part{id: "graphs", template: "graphs", audience: p.Name, view: func() any {
		return graphsOf(r.Value, "Highest lag of the replicas that answer", "Commits at the master", whyNotCurrent(r, "graphs"))
	}}
}

// graphsOf draws both series. With a problem, their present values are unknown.
func graphsOf(t api.Trends, lagTitle, commitsTitle, problem string) graphsView {
	out := graphsView{Problem: problem}
	if problem != "" {
		t.LagSeconds.Current, t.CommitsPerSecond.Current = nil, nil
	}
	if len(t.LagSeconds.Peaks) > 0 {
		out.Graphs = []graph{graphOf(lagTitle, t.LagSeconds, inSeconds), graphOf(commitsTitle, t.CommitsPerSecond, perSecond)}
	}
	return out
}

func graphOf(title string, s api.Series, u unit) graph {
	g := graph{Title: title, Now: "unknown", Highest: "unknown", Width: len(s.Peaks)}
	if s.Current != nil {
		g.Now = u.write(*s.Current)
	}
	highest := 0.0
	for i, peak := range s.Peaks {
		if peak != nil && *peak >= highest {
			highest, g.Highest = *peak, u.write(*peak)
			g.HighestAgo = stepsAgo(int64(len(s.Peaks)-1-i) * s.StepMs)
		}
	}
	if g.Highest == u.write(0) {
		g.HighestAgo = ""
	}
	top := roundUp(max(highest, u.leastTop))
	g.Top = u.write(top)
	g.Line, g.Area, g.Gaps = pathsOf(s.Peaks, top)
	return g
}

func stepsAgo(ms int64) string {
	if ms < 60_000 {
		return "in the last minute"
	}
	return fmt.Sprintf("%d min ago", ms/60_000)
}

// roundUp returns the next number that is a single digit times a power of ten.
func roundUp(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	return math.Ceil(v/power) * power
}

// pathsOf draws each run of known values as a staircase, so that a single value is visible and no line crosses a gap.
func pathsOf(values []*float64, top float64) (line, area, gaps string) {
	y := func(i int) int { return graphHeight - int(math.Round(*values[i]/top*graphHeight)) }
	for from, to := 0, 0; from < len(values); from = to {
		for to < len(values) && (values[to] == nil) == (values[from] == nil) {
			to++
		}
		if values[from] == nil {
			gaps += fmt.Sprintf("M%d 0H%dV%dH%dz", from, to, graphHeight, from)
			continue
		}
		var run strings.Builder
		fmt.Fprintf(&run, "M%d %d", from, y(from))
		for i := from + 1; i < to; i++ {
			if y(i) != y(i-1) {
				fmt.Fprintf(&run, "H%dV%d", i, y(i))
			}
		}
		fmt.Fprintf(&run, "H%d", to)
		line += run.String()
		area += fmt.Sprintf("%sV%dH%dz", run.String(), graphHeight, from)
	}
	return line, area, gaps
}
