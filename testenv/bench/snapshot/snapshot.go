// Package snapshot measures backups and restores: a month's bytes and requests, how they grow with the data, the dump service with many
// tables, a snapshot beside mysqldump and mydumper, and this program beside another. It touches only servers that it starts.
package snapshot

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// Flags declares the benchmark's flags.
func Flags(f *flag.FlagSet) harness.Run {
	var o options
	only := f.String("only", "month,growth,memory,tools",
		"the parts to run, in this order: of month, day, growth, memory, tools, undo and versus")
	sizes := f.String("gb", "0.2,2", "the sizes in gigabytes: on disk for month and day, of rows for growth; versus takes the first")
	f.IntVar(&o.days, "days", 30, "month: how many days it has")
	f.IntVar(&o.perDay, "per-day", 2, "month: snapshots in a day, at least 2")
	f.StringVar(&o.other, "other", "", "month, day, memory, undo, versus: the `program` to compare with, such as release 0.5.0")
	f.DurationVar(&o.readLatency, "read-latency", 2*time.Millisecond, "day: how much longer each read of a restored server takes")
	f.IntVar(&o.views, "views", 0, "versus: compare a second time, with so many views beside the rows")
	f.IntVar(&o.tables, "tables", 5000, "memory: how many tables there are")
	f.IntVar(&o.rows, "rows", 2_000_000, "tools, undo: how many rows there are")
	f.IntVar(&o.repeats, "runs", 1, "how often each is measured; in tools the fastest counts, in versus the median")
	f.IntVar(&o.workers, "workers", 4, "sessions that read side by side")
	f.StringVar(&o.dir, "dir", "", "where servers and backups are, in a directory of their own; default: that of temporary files")
	f.StringVar(&o.profile, "profile", "", "tools: write a CPU profile of the snapshot to this `file`")
	limit := f.Duration("limit", 4*time.Hour, "how long all of it may take")
	return func(ctx context.Context, binary string) error {
		ctx, cancel := context.WithTimeoutCause(ctx, *limit, fmt.Errorf("not done after %s", *limit))
		defer cancel()
		o.failoverd, o.days, o.perDay = binary, max(o.days, 1), max(o.perDay, 2)
		return bench(ctx, *only, *sizes, o)
	}
}

type options struct {
	rows, repeats, workers, tables, views int
	days, perDay                          int
	dir, profile                          string
	failoverd, other                      string
	sizes                                 []float64
	readLatency                           time.Duration
}

// serverConfig is what a server of this size is given in earnest; all rows fit into
// memory, so that the disk does not decide.
var serverConfig = []string{"innodb_buffer_pool_size=2G", "innodb_redo_log_capacity=1G", "innodb_log_buffer_size=64M",
	"max_allowed_packet=64M", "local_infile=ON"}

// bench runs the parts. Each prints its figures when it ends, and one that fails does not keep the others back.
func bench(ctx context.Context, only, sizes string, o options) (failed error) {
	for text := range strings.SplitSeq(sizes, ",") {
		gb, err := strconv.ParseFloat(text, 64)
		if err != nil || gb <= 0 {
			return fmt.Errorf("-gb: %q is not a number of gigabytes", text)
		}
		o.sizes = append(o.sizes, gb)
	}
	temp, err := os.MkdirTemp(o.dir, "failoverd-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	o.dir = temp
	parts := map[string]func(context.Context, options) error{"growth": growth, "memory": memory, "tools": tools, "versus": versus,
		"month": month, "day": day, "undo": undo}
	for name := range strings.SplitSeq(only, ",") {
		if parts[name] == nil {
			return fmt.Errorf("-only: %q is not month, day, growth, memory, tools, undo or versus", name)
		}
		if err := parts[name](ctx, o); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", name, err))
		}
	}
	return failed
}

// tools compares a snapshot and its restore with mysqldump and mydumper: one server, the same rows, one after the other.
func tools(ctx context.Context, o options) error {
	chain, err := testenv.NewChain(ctx, testenv.Options{
		Dir: filepath.Join(o.dir, "chain"), Relaxed: true, Config: serverConfig, Progress: harness.Say,
		Servers: []testenv.ServerSpec{{Name: "db1", Seat: testenv.Master}},
	})
	if err != nil {
		return err
	}
	defer chain.Close()
	server := chain.Servers[0]
	harness.Sayf("loading %d rows", o.rows)
	if err := load(ctx, server, o.rows); err != nil {
		return err
	}
	// As at a dump slave: only the applier writes.
	for _, statement := range append(grants(), "SET GLOBAL innodb_max_dirty_pages_pct = 0", "SET GLOBAL super_read_only = ON") {
		if err := server.Exec(ctx, statement); err != nil {
			return err
		}
	}
	if err := settle(ctx, server); err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	b := &runner{server: server, install: chain.Install, program: program, options: o}
	f := figures{rows: o.rows, repeats: o.repeats, tools: toolVersions(ctx), loadBegin: harness.LoadAverage()}
	if f.dumps, err = b.all(ctx); err != nil {
		return err
	}
	if f.restores, err = b.restores(ctx); err != nil {
		return err
	}
	f.loadEnd = harness.LoadAverage()
	fmt.Print(report(f))
	return nil
}

// version is how the tools write their own.
var version = regexp.MustCompile(`[0-9]+\.[0-9]+[-.0-9]*`)

// toolVersions names the tools that are installed.
func toolVersions(ctx context.Context) (all []string) {
	for _, tool := range []string{"zstd", "mydumper"} {
		if out, err := exec.CommandContext(ctx, tool, "--version").Output(); err == nil {
			all = append(all, tool+" "+version.FindString(string(out)))
		}
	}
	return all
}
