package proxy

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/freeport"
)

const (
	// manyProxies is also the number of clients, so that each proxy has one.
	manyProxies = 50
	// A client makes requests of requestQueries, and rests requestRest on average before each.
	requestQueries = 3
	requestRest    = 100 * time.Millisecond
)

// group is clients that take a turn together, and what their queries took.
type group struct {
	name    string
	addrs   []string // the clients are spread over them
	clients []*client
	took    []time.Duration
	means   []time.Duration // one for each round
}

// compareProxyCounts sends the same light traffic to the server itself, through a follower with one proxy, and through one with many.
// The order is reversed in every second round. All rounds count.
func (w *world) compareProxyCounts(ctx context.Context, single *way, rounds int, turn time.Duration) error {
	addrs, err := freeport.Addresses(manyProxies)
	if err != nil {
		return err
	}
	follower, err := w.startFollower(single.name, addrs...)
	if err != nil {
		return err
	}
	defer follower.Kill()
	for _, addr := range addrs {
		if err := awaitPort(ctx, addr); err != nil {
			return fmt.Errorf("%s: %w: %s", addr, err, follower.Output())
		}
	}
	one, many := &group{name: "1 proxy", addrs: []string{single.addr}}, &group{name: fmt.Sprintf("%d proxies", manyProxies), addrs: addrs}
	groups := []*group{{name: "direct", addrs: []string{w.ways[0].addr}}, one, many}
	for _, g := range groups {
		for i := range manyProxies {
			c, err := newClient(ctx, g.addrs[i%len(g.addrs)])
			if err != nil {
				return fmt.Errorf("%s: %w", g.name, err)
			}
			defer c.close()
			g.clients = append(g.clients, c)
		}
	}
	order := slices.Clone(groups)
	var more []time.Duration
	for round := range rounds {
		for _, g := range order {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			took, err := askAll(g.clients, func(c *client) ([]time.Duration, error) { return c.askLightly(turn) })
			if err != nil {
				return fmt.Errorf("%s: %w", g.name, err)
			}
			g.took, g.means = append(g.took, took...), append(g.means, mean(took))
		}
		more = append(more, many.means[round]-one.means[round])
		slices.Reverse(order)
	}
	t := harness.NewTable(fmt.Sprintf("%s, %d clients | queries a second | a query takes: mean | median | p99", single.name, manyProxies))
	micros := func(all []time.Duration, p int) int64 { return harness.Percentile(all, p).Microseconds() }
	for _, g := range groups {
		t.Rowf("%s | %.0f | %d µs | %d µs | %d µs", g.name, float64(len(g.took))/turn.Seconds()/float64(rounds),
			mean(g.took).Microseconds(), micros(g.took, 50), micros(g.took, 99))
	}
	fmt.Printf("%sThe mean with %s less that with one: %+d µs in the median of %d rounds; the quartiles are %+d and %+d µs.\n\n", t,
		many.name, micros(more, 50), rounds, micros(more, 25), micros(more, 75))
	return nil
}

// askLightly makes the requests of one turn and returns how long each query took. Their moments are drawn beforehand, so a slow way gets
// as many as a fast one.
func (c *client) askLightly(turn time.Duration) (took []time.Duration, err error) {
	moments := make([]time.Duration, max(turn/requestRest, 1))
	for i := range moments {
		moments[i] = rand.N(turn)
	}
	slices.Sort(moments)
	begin := time.Now()
	for _, moment := range moments {
		time.Sleep(moment - time.Since(begin))
		for range requestQueries {
			start := time.Now()
			if err := c.askOnce(); err != nil {
				return nil, err
			}
			took = append(took, time.Since(start))
		}
	}
	return took, nil
}

func mean(all []time.Duration) (sum time.Duration) {
	for _, d := range all {
		sum += d
	}
	return sum / time.Duration(len(all))
}
