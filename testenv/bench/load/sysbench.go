package load

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// load is what sysbench does.
type load struct {
	workload string // a key of scripts
	clients  int
	rate     int    // transactions a second, 0 for as many as the master takes
	layout   layout // coreEach puts the clients on the master's core
}

var fullLoad = load{workload: "write-only", clients: 64}

// scripts has sysbench's arguments for each workload. The distribution "special" sends three quarters of the updates to 1 % of the rows.
var scripts = map[string][]string{
	"write-only": {"oltp_write_only", "--rand-type=uniform"},
	"read-write": {"oltp_read_write", "--rand-type=uniform"},
	"inserts":    {"oltp_insert", "--rand-type=uniform"},
	"hot-rows":   {"oltp_update_index", "--rand-type=special"},
}

func sysbench(ctx context.Context, master *testenv.Server, l load, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "sysbench", slices.Concat(scripts[l.workload], []string{"--mysql-socket=" + master.Socket,
		"--mysql-user=bench", "--mysql-password=bench", "--mysql-db=bench", "--tables=4", "--table-size=20000"}, args)...)
}

func running(ctx context.Context, master *testenv.Server, l load, lasts time.Duration) *exec.Cmd {
	return sysbench(ctx, master, l, fmt.Sprint("--threads=", l.clients), fmt.Sprint("--rate=", l.rate),
		fmt.Sprint("--time=", int(lasts.Seconds())),
		"--percentile=99", "--report-interval=1", "run")
}

// prepare makes sysbench's tables.
func prepare(ctx context.Context, master *testenv.Server) error {
	for _, statement := range []string{"CREATE DATABASE bench", "CREATE USER bench IDENTIFIED BY 'bench'", "GRANT ALL ON bench.* TO bench"} {
		if err := master.Exec(ctx, statement); err != nil {
			return err
		}
	}
	if out, err := sysbench(ctx, master, fullLoad, "prepare").CombinedOutput(); err != nil {
		return fmt.Errorf("sysbench prepare: %w: %s", err, out)
	}
	return nil
}

// launch starts sysbench, and returns where its output collects.
func launch(cmd *exec.Cmd, l load) (*bytes.Buffer, error) {
	out := new(bytes.Buffer)
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil || l.layout != coreEach {
		return out, err
	}
	return out, harness.Pin(cmd.Process.Pid, masterCore)
}

var secondReport = regexp.MustCompile(`(?m)^\[ \d+s \] thds: \d+ tps: ([\d.]+)`)

// start puts a load on the master until stop is called. sysbench ends by itself when the master does. stop returns the mean rate that the
// clients have seen in the whole seconds of that time.
func start(ctx context.Context, master *testenv.Server, l load) (stop func(time.Duration) float64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	cmd := running(ctx, master, l, time.Hour)
	out, err := launch(cmd, l)
	if err != nil {
		cancel()
		return nil, err
	}
	return func(first time.Duration) (mean float64) {
		cancel()
		_ = cmd.Wait() // it was killed, or has lost its server
		seconds := secondReport.FindAllSubmatch(out.Bytes(), int(first.Seconds()))
		for _, second := range seconds {
			rate, _ := strconv.ParseFloat(string(second[1]), 64)
			mean += rate / float64(len(seconds))
		}
		return mean
	}, nil
}

// rates are those of one run.
type rates struct {
	// master is what clients got. sustained counts the time too that the candidate needed afterwards: the chain could go on so.
	master, sustained float64
	p99Ms             float64
}

var summary = regexp.MustCompile(`(?s)transactions: +(\d+) +\(([\d.]+).*99th percentile: +([\d.]+)`)

// measure runs one burst, and waits until every replica has executed it. The first of them is the candidate.
func (b *bench) measure(ctx context.Context, master *testenv.Server, replicas []*testenv.Server, l load) (r rates, err error) {
	cmd := running(ctx, master, l, b.burst)
	out, err := launch(cmd, l)
	if err == nil {
		err = cmd.Wait()
	}
	ended := time.Now()
	found := summary.FindSubmatch(out.Bytes())
	if err != nil || found == nil {
		return r, fmt.Errorf("sysbench: %w: %s", err, out)
	}
	transactions, _ := strconv.ParseFloat(string(found[1]), 64)
	r.master, _ = strconv.ParseFloat(string(found[2]), 64)
	r.p99Ms, _ = strconv.ParseFloat(string(found[3]), 64)
	if err := level(ctx, master, replicas[:1]); err != nil {
		return r, err
	}
	r.sustained = transactions / (transactions/r.master + time.Since(ended).Seconds())
	return r, level(ctx, master, replicas)
}

// level waits until the servers have executed what the master has.
func level(ctx context.Context, master *testenv.Server, servers []*testenv.Server) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	set, err := master.Executed(ctx)
	for _, s := range servers {
		if err == nil {
			err = s.AwaitApplied(ctx, set)
		}
	}
	return err
}
