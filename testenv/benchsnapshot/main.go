// Command benchsnapshot measures backups and restores in one run: how they grow with the data, the dump service's memory with
// many tables, a snapshot beside mysqldump and mydumper, and this program beside another.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/testenv"
)

func main() {
	only := flag.String("only", "growth,memory,tools", "the parts to run, in this order")
	sizes := flag.String("gb", "0.5,5", "growth: the sizes, gigabytes of rows; versus takes the first")
	failoverd := flag.String("failoverd", "bin/failoverd", "growth, memory and versus: the program")
	other := flag.String("other", "", "versus: the program to compare with, such as an earlier release")
	oldProgram := flag.String("released", cachedRelease(), "growth: the program of release 0.2, which \"make upgrade\" builds")
	tables := flag.Int("tables", 5000, "memory: how many tables there are")
	rows := flag.Int("rows", 2_000_000, "tools: how many rows there are")
	repeats := flag.Int("runs", 1, "how often each is measured; in tools the fastest counts, in versus the median")
	workers := flag.Int("workers", 4, "sessions that read side by side")
	dir := flag.String("dir", "", "where servers and copies are; in a directory of their own; default: that of temporary files")
	limit := flag.Duration("limit", 2*time.Hour, "how long all of it may take")
	child := flag.String("child", "", "internal: what a process of its own does")
	addr := flag.String("addr", "", "internal: the server")
	store := flag.String("store", "", "internal: the directory of the store")
	profile := flag.String("profile", "", "write a CPU profile of the snapshot to this file")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeoutCause(ctx, *limit, fmt.Errorf("not done after %s", *limit))
	defer cancel()
	var err error
	if *child != "" {
		err = runChild(ctx, *child, *addr, *store, *workers, *profile)
	} else {
		err = bench(ctx, *only, *sizes, options{rows: *rows, repeats: *repeats, workers: *workers, tables: *tables, dir: *dir,
			profile: *profile, failoverd: *failoverd, released: *oldProgram, other: *other})
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "benchsnapshot:", err)
		os.Exit(1)
	}
}

type options struct {
	rows, repeats, workers, tables int
	dir, profile                   string
	failoverd, released, other     string
	sizes                          []float64
}

// cachedRelease returns the program of release 0.2 if the upgrade tests have built it, else "".
func cachedRelease() string {
	cache, err := testenv.CacheDir()
	if err != nil {
		return ""
	}
	path, _ := exec.LookPath(filepath.Join(cache, "failoverd-"+string(released.Second)))
	return path
}

func say(text string) { fmt.Fprintln(os.Stderr, time.Now().Format("15:04:05"), text) }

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
	install, err := testenv.FindServer(ctx, say)
	if err != nil {
		return err
	}
	fmt.Printf("Measured on %s; load average %s at the beginning.\n", machine(ctx, install), loadAverage())
	parts := map[string]func(context.Context, options) error{"growth": growth, "memory": memory, "tools": tools, "versus": versus}
	for name := range strings.SplitSeq(only, ",") {
		if parts[name] == nil {
			return fmt.Errorf("-only: %q is not growth, memory, tools or versus", name)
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
		Dir: filepath.Join(o.dir, "chain"), Relaxed: true, Config: serverConfig, Progress: say,
		Servers: []testenv.ServerSpec{{Name: "db1", Seat: testenv.Master}},
	})
	if err != nil {
		return err
	}
	defer chain.Close()
	server := chain.Servers[0]
	say(fmt.Sprintf("loading %d rows", o.rows))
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
	b := &runner{server: server, install: chain.Install, program: program, options: o, say: say}
	f := figures{rows: o.rows, repeats: o.repeats, machine: machine(ctx, chain.Install), loadBegin: loadAverage()}
	if f.dumps, err = b.all(ctx); err != nil {
		return err
	}
	if f.restores, err = b.restores(ctx); err != nil {
		return err
	}
	if f.increments, err = b.increments(ctx); err != nil {
		return err
	}
	f.loadEnd = loadAverage()
	fmt.Print("\n" + report(f))
	return nil
}
