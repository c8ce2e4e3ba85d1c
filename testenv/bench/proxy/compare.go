package proxy

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// turnResult is what one way did in one turn.
type turnResult struct {
	queries, logins float64 // a second
	median, p99     time.Duration
}

// compare gives each way a turn, round after round, and adds a row for each. It returns their queries a second as parts of HAProxy's.
func (w *world) compare(ctx context.Context, t *harness.Table, clients, rounds int, turn time.Duration) (map[*way]float64, error) {
	all := map[*way][]*client{}
	results := map[*way][]turnResult{}
	cpu, asked := map[*way]time.Duration{}, map[*way]int{}
	for _, way := range w.ways {
		for range clients {
			c, err := newClient(ctx, way.addr)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", way.name, err)
			}
			defer c.close()
			all[way] = append(all[way], c)
		}
	}
	for round := range rounds {
		for i := range w.ways {
			way := w.ways[(i+round)%len(w.ways)]
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			before := cpuOf(way)
			took, err := askAll(all[way], func(c *client) ([]time.Duration, error) { return c.ask(turn) })
			if err != nil {
				return nil, fmt.Errorf("%s: %w", way.name, err)
			}
			cpu[way] += cpuOf(way) - before
			asked[way] += len(took)
			logins, err := connectAll(ctx, way.addr, clients, turn/2)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", way.name, err)
			}
			results[way] = append(results[way], turnResult{float64(len(took)) / turn.Seconds(), float64(logins) / (turn / 2).Seconds(),
				harness.Percentile(took, 50), harness.Percentile(took, 99)})
		}
	}
	quiet := quietest(results[w.ways[0]])
	of := func(way *way, value func(r, direct, haproxy turnResult) float64) float64 {
		var values []float64
		for _, round := range quiet {
			values = append(values, value(results[way][round], results[w.ways[0]][round], results[w.ways[1]][round]))
		}
		return harness.Percentile(values, 50)
	}
	toHAProxy := map[*way]float64{}
	for _, way := range w.ways {
		toHAProxy[way] = of(way, func(r, _, h turnResult) float64 { return r.queries / h.queries })
		t.Rowf("%d | %s | %.0f | %.2f | %.0f µs | %.0f µs | %.1f | %.0f", clients, way.name,
			of(way, func(r, _, _ turnResult) float64 { return r.queries }),
			toHAProxy[way],
			of(way, func(r, d, _ turnResult) float64 { return float64(r.median-d.median) / 1e3 }),
			of(way, func(r, d, _ turnResult) float64 { return float64(r.p99-d.p99) / 1e3 }),
			float64(cpu[way])/1e3/float64(max(asked[way], 1)),
			of(way, func(r, _, _ turnResult) float64 { return r.logins }))
	}
	return toHAProxy, nil
}

// quietest are the rounds in which the server itself had the shortest p99, a third of all: in others something else had
// the machine. Neither proxy has a part in the choice.
func quietest(direct []turnResult) []int {
	var rounds []int
	for i := range direct {
		rounds = append(rounds, i)
	}
	slices.SortFunc(rounds, func(a, b int) int { return int(direct[a].p99 - direct[b].p99) })
	return rounds[:max(len(rounds)/3, 1)]
}

// cpuOf is the processor time that a proxy has used: the sum over its threads, from /proc/PID/task/TID/schedstat.
func cpuOf(w *way) time.Duration {
	if w.program == nil {
		return 0
	}
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", w.program.PID()))
	var sum time.Duration
	for _, file := range files {
		text, err := os.ReadFile(file)
		if fields := strings.Fields(string(text)); err == nil && len(fields) > 0 {
			ns, _ := strconv.ParseInt(fields[0], 10, 64)
			sum += time.Duration(ns)
		}
	}
	return sum
}
