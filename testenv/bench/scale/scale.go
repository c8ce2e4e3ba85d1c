// Package scale measures what many chains cost the watchers, and how long their failovers take. It must not need a real mysqld: its servers
// are those of package farm.
package scale

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/farm"
	"github.com/failoverd/failoverd/testenv/slowclock"
)

type options struct {
	binary  string
	seconds int
	kills   int
	rate    float64
	apply   bool
}

// The commands under which the benchmark runs this program again.
const (
	// PartCommand runs some of the chains, and does what its standard input says.
	PartCommand = "scale-part"
	// FloorCommand only sends the pings and probes of one watcher, to the addresses on its standard input.
	FloorCommand = "scale-floor"
	// SlowedCommand is the benchmark itself, in a build with a slower clock.
	SlowedCommand = "scale-slowed"
)

// Flags declares the benchmark's flags.
func Flags(f *flag.FlagSet) harness.Run {
	var o options
	numbers := f.String("chains", "1,10,100", "how many chains there are, for each column of the table")
	f.IntVar(&o.seconds, "seconds", 15, "how long each is measured")
	f.IntVar(&o.kills, "kills", 15, "how many masters are killed, one after the other")
	f.Float64Var(&o.rate, "rate", 5, "how many transactions each master commits in a second")
	f.BoolVar(&o.apply, "apply", false, "measure nothing but how long apply takes, for more chains than this machine can serve")
	busy := f.Bool("busy", false, "another program keeps one core busy all the time")
	slower := f.Int("slower", 1, "how many `times` slower all clocks run: for more chains than this machine has cores for")
	return func(ctx context.Context, binary string) error {
		o.binary = binary
		if err := os.Setenv("GODEBUG", "adaptivestackstart=0"); err != nil { // as deploy/failoverd-watcher.service has it
			return err
		}
		if *slower > 1 {
			return again(ctx, *slower)
		}
		return measureAll(ctx, o, *numbers, *busy)
	}
}

// PartFlags declares the flags of PartCommand.
func PartFlags(f *flag.FlagSet) harness.Run {
	first, chains := f.Int("first", 0, "the number of its first chain"), f.Int("chains", 0, "how many chains it runs")
	rate := f.Float64("rate", 0, "how many transactions each master commits in a second")
	return func(context.Context, string) error { return farm.Serve(*first, *chains, *rate, os.Stdin, os.Stdout) }
}

// FloorFlags declares the flags of FloorCommand, which has none.
func FloorFlags(*flag.FlagSet) harness.Run {
	return func(ctx context.Context, _ string) error {
		var addresses []string
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			addresses = append(addresses, lines.Text())
		}
		return farm.Floor(ctx, addresses)
	}
}

// measureAll prints the table, also what there is of it after an error.
func measureAll(ctx context.Context, o options, numbers string, busy bool) error {
	var chains []int
	for text := range strings.SplitSeq(numbers, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return fmt.Errorf("-chains: %q is not a number of chains", text)
		}
		chains = append(chains, n)
	}
	if busy {
		other := exec.CommandContext(ctx, "sh", "-c", "while kill -0 $PPID; do :; done") // ends with this program at the latest
		if err := other.Start(); err != nil {
			return err
		}
		defer func() { _, _ = other.Process.Kill(), other.Wait() }()
	}
	var all []figures
	defer func() { fmt.Print(table(all)) }()
	for _, n := range chains {
		found, err := measure(ctx, o, n)
		if err != nil {
			return fmt.Errorf("%d chains: %w", n, err)
		}
		all = append(all, found)
	}
	return nil
}

// again runs this program and the one that is measured with a slower clock. All times are by that clock.
func again(ctx context.Context, slower int) error {
	dir, err := os.MkdirTemp("", "failoverd-slow-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := slowclock.Build(ctx, dir, slower, "./cmd/failoverd", "./testenv/bench"); err != nil {
		return err
	}
	// Of flags that are given twice, the last counts.
	command := exec.CommandContext(ctx, filepath.Join(dir, "bench"),
		slices.Concat([]string{SlowedCommand}, os.Args[2:], []string{"-slower=1", "-binary=" + filepath.Join(dir, "failoverd")})...)
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	command.Cancel = func() error { return command.Process.Signal(os.Interrupt) }
	return command.Run()
}
