// Command bench measures the figures of the manual, and prints them as Markdown. Without arguments it lists its benchmarks. It must not
// measure anything itself: each benchmark has its own package or test.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/failoverd/failoverd/testenv/bench/clients"
	"github.com/failoverd/failoverd/testenv/bench/day"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/bench/load"
	"github.com/failoverd/failoverd/testenv/bench/promotions"
	"github.com/failoverd/failoverd/testenv/bench/proxy"
	"github.com/failoverd/failoverd/testenv/bench/scale"
	"github.com/failoverd/failoverd/testenv/bench/sites"
	"github.com/failoverd/failoverd/testenv/bench/snapshot"
)

// command is a benchmark, or a child process that one starts.
type command struct {
	name string
	// flags declares the command's own flags, and returns what runs it.
	flags func(*flag.FlagSet) harness.Run
	// about and needs are for the list. A child process has neither.
	about, needs string
	// mysql says that it starts MySQL servers.
	mysql bool
}

var commands = []command{
	{name: "hosts", flags: hostFlags,
		about: "how long writes stop on enrolled hosts, through the proxy, beside Group Replication", needs: "what make test-hosts needs"},
	{name: "promotions", flags: promotions.Flags, mysql: true,
		about: "how long writes stop in each script of the demo, and what an idle watcher costs", needs: "MySQL"},
	{name: "load", flags: load.Flags, mysql: true,
		about: "throughput and outages under sysbench, beside plain replication and Group Replication",
		needs: "MySQL, sysbench, a C compiler, and hours unless -only chooses rows"},
	{name: "day", flags: day.Flags, mysql: true,
		about: "what a web site's requests get in each scene of an ordinary day, beside plain semi-sync",
		needs: "MySQL with mysqldump, Linux, and two cores"},
	{name: "sites", flags: sites.Flags, mysql: true,
		about: "what a standby site costs, and how long a planned switch and a forced failover stop writes", needs: "MySQL"},
	{name: "scale", flags: scale.Flags,
		about: "what many chains cost the watchers, and how long their failovers take", needs: "Linux; amd64 for -slower"},
	{name: "snapshot", flags: snapshot.Flags, mysql: true,
		about: "a month of backups, recoveries of a busy day, restores by size and undos, beside other tools or another build",
		needs: "MySQL, and disk for several copies of -gb; zstd and mydumper for their rows"},
	{name: "proxy", flags: proxy.Flags, mysql: true,
		about: "the proxy of failoverd follow beside HAProxy, and 50 proxies in one follower beside one", needs: "MySQL; it fetches HAProxy"},
	{name: "clients", flags: clients.Flags, mysql: true,
		about: "what switchovers and killed masters cost the proxy's clients in five languages",
		needs: "MySQL, node, npm and a JDK; it fetches PHP, Python and the drivers"},
	{name: "sinks", flags: sinkFlags,
		about: "how soon HAProxy and a stand-in for Route 53 have moved writers, with 200 products", needs: "nothing; it fetches HAProxy"},

	{name: scale.PartCommand, flags: scale.PartFlags},
	{name: scale.FloorCommand, flags: scale.FloorFlags},
	{name: scale.SlowedCommand, flags: scale.Flags},
	{name: snapshot.ChildCommand, flags: snapshot.ChildFlags},
}

func main() {
	if len(os.Args) < 2 || slices.Contains([]string{"-h", "-help", "--help"}, os.Args[1]) {
		list(os.Stdout)
		return
	}
	i := slices.IndexFunc(commands, func(c command) bool { return c.name == os.Args[1] })
	if i < 0 {
		fmt.Fprintf(os.Stderr, "bench: there is no benchmark %q\n\n", os.Args[1])
		list(os.Stderr)
		os.Exit(2)
	}
	if err := commands[i].run(os.Args[2:]); err != nil {
		fmt.Fprintf(os.Stderr, "bench %s: %v\n", os.Args[1], err)
		os.Exit(1)
	}
}

func list(out io.Writer) {
	fmt.Fprint(out, "usage: make bench WHAT=NAME ARGS='FLAGS', or after make build: go run ./testenv/bench NAME [FLAGS]\n\n")
	for _, c := range commands {
		if c.about != "" {
			fmt.Fprintf(out, "  %-11s %s\n  %-11s needs %s\n", c.name, c.about, "", c.needs)
		}
	}
	fmt.Fprint(out, "\nThe flag -h lists a benchmark's flags. MySQL is fetched if none is installed. Leave the machine alone meanwhile.\n")
}

func (c command) run(args []string) error {
	flags := flag.NewFlagSet("bench "+c.name, flag.ExitOnError)
	given := flags.String("binary", "bin/failoverd", "the `program` that is measured")
	run := c.flags(flags)
	_ = flags.Parse(args) // it exits on an error
	if flags.NArg() > 0 {
		return fmt.Errorf("%q is not a flag; -h lists them", flags.Arg(0))
	}
	binary, err := filepath.Abs(*given)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if c.about != "" {
		fmt.Printf("Measured with everything on one machine: %s.\n\n", harness.Machine(ctx, c.mysql))
	}
	return run(ctx, binary)
}

// sinkFlags runs Go benchmarks: they need the stand-ins of those packages' tests.
func sinkFlags(f *flag.FlagSet) harness.Run {
	runs := f.Int("runs", 10, "how often each is measured")
	return func(ctx context.Context, _ string) error {
		return goBenchmarks(ctx, "Fleet", *runs, "./internal/follow/haproxy", "./internal/follow/route53")
	}
}

// hostFlags runs a Go benchmark: it needs the operator and the application of the hosts' tests. It builds the package that it measures.
func hostFlags(f *flag.FlagSet) harness.Run {
	runs := f.Int("runs", 10, "how often each event is measured")
	only := f.String("only", "", "a regular `expression` for the names of the events, such as 'power'")
	return func(ctx context.Context, _ string) error {
		return goBenchmarks(ctx, "Outages", 1, "./testenv/hosts", "-runs", fmt.Sprint(*runs), "-only", *only)
	}
}

func goBenchmarks(ctx context.Context, name string, times int, args ...string) error {
	test := exec.CommandContext(ctx, "go", slices.Concat([]string{"test", "-p", "1", "-run", "^$", "-bench", name, "-timeout", "0",
		"-benchtime", fmt.Sprint(times, "x")}, args)...)
	test.Stdout, test.Stderr = os.Stdout, os.Stderr
	return test.Run()
}
