// Package proxy compares the proxy of failoverd follow with HAProxy in TCP mode: the same client, the same MySQL server, in turns of a
// fraction of a second, so that whatever else the machine does meets all of them. Then it compares a follower that has one proxy with one
// that has many. It must not need watchers: it publishes the config itself.
package proxy

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// Flags declares the benchmark's flags.
func Flags(f *flag.FlagSet) harness.Run {
	others := f.String("other", "", "further `programs` to measure, with commas between them")
	rounds := f.Int("rounds", 60, "how many turns each has")
	turn := f.Duration("turn", 100*time.Millisecond, "how long a turn is")
	return func(ctx context.Context, binary string) error {
		binaries := []string{binary}
		if *others != "" {
			binaries = append(binaries, strings.Split(*others, ",")...)
		}
		return bench(ctx, binaries, *rounds, *turn)
	}
}

func bench(ctx context.Context, binaries []string, rounds int, turn time.Duration) error {
	w, err := newWorld(ctx, binaries)
	if err != nil {
		return err
	}
	defer w.close()
	t := harness.NewTable("clients | way | queries a second | to HAProxy's | added to a direct query: median | p99 | CPU µs a query | " +
		"new connections a second")
	ratios := map[*way][]string{}
	for _, clients := range []int{1, 8, 64} {
		harness.Sayf("%d clients", clients)
		toHAProxy, err := w.compare(ctx, t, clients, rounds, turn)
		if err != nil {
			return err
		}
		for way, ratio := range toHAProxy {
			ratios[way] = append(ratios[way], fmt.Sprintf("%.2f with %d", ratio, clients))
		}
	}
	fmt.Print(t)
	for _, way := range w.ours() {
		fmt.Printf("%s makes this part of HAProxy's queries a second: %s clients.\n\n", way.name, strings.Join(ratios[way], ", "))
	}
	for _, way := range w.ours() {
		// Light traffic needs longer turns.
		if err := w.compareProxyCounts(ctx, way, max(rounds/3, 1), 4*turn); err != nil {
			return err
		}
	}
	return nil
}
