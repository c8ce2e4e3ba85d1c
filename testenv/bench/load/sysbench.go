package load

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// load is what sysbench does.
type load struct {
	workload string // write-only or read-write
	clients  int
	rate     int // transactions a second, 0 for as many as the master takes
}

var fullLoad = load{workload: "write-only", clients: 64}

var scripts = map[string]string{"write-only": "oltp_write_only", "read-write": "oltp_read_write"}

func sysbench(ctx context.Context, master *testenv.Server, l load, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "sysbench",
		append([]string{scripts[l.workload], "--mysql-socket=" + master.Socket, "--mysql-user=bench", "--mysql-password=bench",
			"--mysql-db=bench", "--tables=4", "--table-size=20000", "--rand-type=uniform"}, args...)...)
}

func running(ctx context.Context, master *testenv.Server, l load, lasts time.Duration) *exec.Cmd {
	return sysbench(ctx, master, l, fmt.Sprint("--threads=", l.clients), fmt.Sprint("--rate=", l.rate),
		fmt.Sprint("--time=", int(lasts.Seconds())),
		"--percentile=99", "run")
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

// start puts a load on the master until stop is called. sysbench ends by itself when the master does.
func start(ctx context.Context, master *testenv.Server, l load) (stop func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	cmd := running(ctx, master, l, time.Hour)
	if err := cmd.Start(); err != nil {
		cancel()
		return nil, err
	}
	return func() { cancel(); _ = cmd.Wait() }, nil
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
	out, err := running(ctx, master, l, b.burst).CombinedOutput()
	ended := time.Now()
	found := summary.FindSubmatch(out)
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
