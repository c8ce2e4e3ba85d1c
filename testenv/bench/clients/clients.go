// Package clients counts the errors that applications get through the proxy of failoverd follow, during switchovers and when the master is
// killed. Real drivers write over busy and over idle connections, and only the client that behaves as WordPress repeats a statement. It
// fails when a switchover costs more than is promised. It must not replace a driver by a fake.
package clients

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// options are the benchmark's flags.
type options struct {
	binary             string
	switchovers, kills int
	rest               time.Duration
	dir                string
}

// Flags declares the benchmark's flags.
func Flags(f *flag.FlagSet) harness.Run {
	var o options
	f.IntVar(&o.switchovers, "switchovers", 20, "how many switchovers are made")
	f.IntVar(&o.kills, "kills", 5, "how many masters are killed after them")
	f.DurationVar(&o.rest, "rest", 250*time.Millisecond, "how long a connection rests after a request, on average")
	f.StringVar(&o.dir, "dir", "", "a directory in which the logs are kept")
	return func(ctx context.Context, binary string) error {
		o.binary = binary
		return bench(ctx, o)
	}
}

func bench(ctx context.Context, o options) (err error) {
	classes, err := os.MkdirTemp("", "failoverd-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(classes)
	programs, err := findPrograms(ctx, classes)
	if err != nil {
		return err
	}
	d, err := deploy(ctx, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	apps := applications()
	stop, err := programs.start(ctx, d, apps, o.rest)
	if err != nil {
		return err
	}
	events, err := d.play(ctx, apps, o)
	stop()
	if err != nil {
		return err
	}
	stored, err := d.stored(ctx)
	if err != nil {
		return err
	}
	var rows []row
	tried := map[kind][]transaction{}
	for _, app := range apps {
		tried[app.kind] = append(tried[app.kind], app.transactions()...)
	}
	for _, k := range kinds() {
		rows = append(rows, judge(k, tried[k], events, stored))
	}
	fmt.Print(tables(rows, o))
	var missed []error
	for _, r := range rows {
		missed = append(missed, r.missed...)
	}
	return errors.Join(missed...)
}
