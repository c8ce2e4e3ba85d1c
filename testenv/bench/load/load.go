// Package load runs sysbench on whole deployments. It measures what protection costs, and how long writes stop when the master is busy,
// beside plain replication and Group Replication. It must not take failoverd's word for what was lost.
package load

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// bench is what the flags say, and the tools that all parts share.
type bench struct {
	binary        string
	only          *regexp.Regexp
	runs, workers int
	burst, warm   time.Duration
	endure        time.Duration
	saturate      time.Duration
	verbose       bool
	preload       *preload
	// sustained is the highest rate that the candidate kept up with, 0 until it is measured.
	sustained float64
}

// Flags declares the benchmark's flags.
func Flags(f *flag.FlagSet) harness.Run {
	b := bench{only: regexp.MustCompile("")}
	f.IntVar(&b.runs, "runs", 5, "how often each row is measured")
	f.IntVar(&b.workers, "workers", 32, "replica_parallel_workers, where it is not MySQL's default")
	f.DurationVar(&b.burst, "burst", 8*time.Second, "the length of a run of sysbench")
	f.DurationVar(&b.warm, "warm", 15*time.Second, "the load before an event, where the row names no other")
	f.DurationVar(&b.endure, "endure", 10*time.Minute, "the length of the row endurance")
	f.DurationVar(&b.saturate, "saturate", time.Minute, "the full load before the master's death in the rows of versus")
	f.Float64Var(&b.sustained, "sustained", 0, "the `rate` that the candidate sustains; else it is measured")
	f.Func("only", "a regular `expression` for the names of the rows, such as 'throughput/write-only/64/slow/|outage/kill'",
		func(text string) (err error) {
			b.only, err = regexp.Compile(text)
			return err
		})
	f.BoolVar(&b.verbose, "v", false, "print the history after each event")
	return b.run
}

func (b *bench) run(ctx context.Context, binary string) (err error) {
	if b.runs < 1 {
		return errors.New("-runs must be at least 1")
	}
	if b.saturate < 4*time.Second {
		return errors.New("-saturate must be at least 4s")
	}
	b.binary = binary
	if _, err := exec.LookPath("sysbench"); err != nil {
		return fmt.Errorf("%w: apt-get install sysbench", err)
	}
	if b.preload, err = newPreload(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.preload.close()) }()
	for _, part := range []func(context.Context) error{b.throughput, b.outages, b.versus, b.warmth, b.endurance} {
		if err := part(ctx); err != nil {
			return err
		}
	}
	return nil
}
