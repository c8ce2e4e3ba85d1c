package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// event is something that happens to a chain under 64 busy clients, with slow syncs.
type event struct {
	name   string
	policy []string
	// load is the clients', fullLoad if it is zero.
	load load
	// half limits the clients to half of the rate that the candidate sustains.
	half bool
	// warm is the load before it, 0 for that of the flag.
	warm time.Duration
	do   func(context.Context, *deployment) error
	// promotions is how many it must lead to.
	promotions int
	// predicted says that it is what status tells the time of.
	predicted bool
}

var flowControl = []string{"maxApplyLag: 1s"}

var events = []event{
	{name: "kill/half-load", half: true, do: killMaster, promotions: 1, predicted: true},
	{name: "kill/a-minute/maxApplyLag", policy: flowControl, warm: time.Minute, do: killMaster, promotions: 1, predicted: true},
	{name: "kill/full-load", do: killMaster, promotions: 1, predicted: true},
	{name: "kill/maxApplyLag", policy: flowControl, do: killMaster, promotions: 1, predicted: true},
	{name: "freeze/maxApplyLag", policy: flowControl, promotions: 1, do: func(ctx context.Context, d *deployment) error {
		return d.Master(ctx).Freeze()
	}},
	{name: "switchover/maxApplyLag", policy: flowControl, do: switchOver, promotions: 1},
	{name: "switchover/full-load", do: switchOver, promotions: 1},
	{name: "candidate/one-acker", policy: flowControl, do: killCandidate},
	{name: "candidate/three-ackers", policy: slices.Concat(flowControl, threeAckers), do: killCandidate},
}

func killMaster(ctx context.Context, d *deployment) error {
	d.Master(ctx).Kill()
	return nil
}

func killCandidate(ctx context.Context, d *deployment) error {
	d.InSeat(ctx, topology.Candidate).Kill()
	return nil
}

func switchOver(ctx context.Context, d *deployment) error {
	_, err := d.Command(ctx, slices.Concat([]string{"switchover", d.Product, "--yes"}, d.Flags)...)
	return err
}

// outage is what came of one event.
type outage struct {
	// stopped is the longest time between two acknowledged writes, predicted what status had said of that.
	stopped, predicted time.Duration
	// took is how long the event's own command ran.
	took time.Duration
	// rate is the master's over the second half of the load before the event.
	rate float64
	// seen is sysbench's rate over the whole load. sustained counts the outage too, in which the next master has executed its backlog.
	seen, sustained float64
	acked, lost     int
}

func (b *bench) outages(ctx context.Context) (err error) {
	var rows []string
	runs := map[string][]outage{}
	note := func(row string, o outage) {
		harness.Sayf("%s: writes stopped for %d ms (predicted %d), took %d ms, %.0f transactions/s before, %d of %d lost",
			row, o.stopped.Milliseconds(), o.predicted.Milliseconds(), o.took.Milliseconds(), o.rate, o.lost, o.acked)
		if runs[row] = append(runs[row], o); len(runs[row]) == 1 {
			rows = append(rows, row)
		}
	}
	err = b.chainOutages(ctx, note)
	for _, g := range groups {
		if err == nil {
			err = b.groupOutages(ctx, g, note)
		}
	}
	return errors.Join(err, printOutages(rows, runs))
}

// printOutages fails when a write was lost.
func printOutages(rows []string, runs map[string][]outage) (err error) {
	t := harness.NewTable("event | writes stop for, ms | slowest | predicted | command, ms | transactions/s before | " +
		"acknowledged writes lost | runs")
	ms := func(d time.Duration) float64 { return d.Seconds() * 1000 }
	for _, row := range rows {
		r, slowest, lost := runs[row], time.Duration(0), 0
		for _, o := range r {
			slowest, lost = max(slowest, o.stopped), lost+o.lost
		}
		t.Rowf("%s | %.0f | %.0f | %.0f | %.0f | %.0f | %d | %d", row,
			harness.Median(r, func(o outage) float64 { return ms(o.stopped) }), ms(slowest),
			harness.Median(r, func(o outage) float64 { return ms(o.predicted) }), harness.Median(r, func(o outage) float64 { return ms(o.took) }),
			harness.Median(r, func(o outage) float64 { return o.rate }), lost, len(r))
		if lost > 0 {
			err = errors.Join(err, fmt.Errorf("%s: %d acknowledged writes were lost", row, lost))
		}
	}
	fmt.Print(t)
	return err
}

func (b *bench) chainOutages(ctx context.Context, note func(string, outage)) (err error) {
	chosen := slices.DeleteFunc(slices.Clone(events), func(e event) bool { return !b.only.MatchString("outage/" + e.name) })
	if len(chosen) == 0 {
		return nil
	}
	d, err := b.deploy(ctx, 1, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	for _, e := range chosen {
		if e.half && b.sustained == 0 {
			r, err := b.systemRates(ctx, d, system{}, setting{fullLoad, true, 0})
			if b.sustained = r.sustained; err != nil {
				return err
			}
		}
		for range b.runs {
			o, err := b.happen(ctx, d, e)
			if err != nil {
				history, _ := d.Command(ctx, slices.Concat([]string{"history", "-n", "6"}, d.Flags)...)
				return fmt.Errorf("outage/%s: %w\n%s", e.name, err, history)
			}
			note("outage/"+e.name, o)
		}
	}
	return nil
}

func (b *bench) happen(ctx context.Context, d *deployment, e event) (o outage, err error) {
	if err := d.govern(ctx, e.policy...); err != nil {
		return o, err
	}
	master, replicas, err := d.settle(ctx)
	if err != nil {
		return o, err
	}
	l, warm := cmp.Or(e.load, fullLoad), e.warm
	undo, err := l.layout.arrange(ctx, d.castOf(master, replicas))
	defer func() { err = errors.Join(err, undo()) }()
	if err != nil {
		return o, err
	}
	if e.half {
		l.rate = int(b.sustained / 2)
	}
	if warm == 0 {
		warm = b.warm
	}
	stop, rate, err := b.warmUp(ctx, master, l, warm)
	if err != nil {
		return o, err
	}
	defer func() {
		o.seen = stop()
		o.sustained = o.seen * warm.Seconds() / (warm + o.stopped).Seconds()
	}()
	before, err := d.Status(ctx)
	if o.rate = rate; err != nil {
		return o, err
	}
	if before.FailoverMs != nil && e.predicted {
		o.predicted = time.Duration(*before.FailoverMs) * time.Millisecond
	}
	at := time.Now()
	if err := e.do(ctx, d); err != nil {
		return o, err
	}
	o.took = time.Since(at)
	epoch := before.Epoch + uint64(e.promotions)
	writes, err := writesGoOn(ctx, at, func() (ledger.Writes, error) { return ledger.ReadFile(d.Webs[0].Ledger) }, epoch)
	if err != nil {
		return o, err
	}
	o.stopped = writes.Outage(at)
	if b.verbose {
		history, _ := d.Command(ctx, slices.Concat([]string{"history", "-n", "3"}, d.Flags)...)
		harness.Sayf("\n%s", history)
	}
	_ = master.Thaw() // unless its guard has killed it
	judged, err := ledger.JudgeServer(ctx, d.Master(ctx), writes)
	o.acked, o.lost = judged.Acked, len(judged.Lost)
	return o, errors.Join(err, d.Await(ctx, "the expected promotions", func(p api.Product) bool { return p.Epoch == epoch }))
}

// warmUp starts a load with slow syncs, and returns after that long with the rate of its second half. stop ends both, and returns
// the rate that the clients saw in that time.
func (b *bench) warmUp(ctx context.Context, master *testenv.Server, l load, warm time.Duration) (stop func() float64, rate float64,
	err error) {
	if err := b.preload.slowSyncs(true); err != nil {
		return nil, 0, err
	}
	end, err := start(ctx, master, l)
	if err != nil {
		return nil, 0, err
	}
	stop = func() float64 {
		_ = b.preload.slowSyncs(false) // the next use of the disks tells of an error
		return end(warm)
	}
	var counts [2]int64
	for i := range counts {
		err = errors.Join(err, testenv.Pause(ctx, warm/2))
		text, failed := master.Executed(ctx)
		set, wrong := gtidset.Parse(text)
		counts[i], err = set.Count(), errors.Join(err, failed, wrong)
	}
	if err != nil {
		stop()
	}
	return stop, float64(counts[1]-counts[0]) / (warm / 2).Seconds(), err
}

// writesGoOn returns the ledger once writes were acknowledged in this epoch for a while after the event. The repairs that
// follow a promotion are over by then.
func writesGoOn(ctx context.Context, event time.Time, read func() (ledger.Writes, error), epoch uint64) (writes ledger.Writes, err error) {
	const while = 3 * time.Second
	err = testenv.Poll(ctx, 5*time.Minute, func(ctx context.Context) (err error) {
		if err := testenv.Pause(ctx, time.Second); err != nil { // reading takes processor time from what is measured
			return err
		}
		writes, err = read()
		since := writes.Acked().Where(func(w ledger.Write) bool { return w.Epoch >= epoch && !w.Sent.Before(event) })
		if n := len(since); err == nil && (n < 20 || since[n-1].Known.Sub(since[0].Known) < while) {
			return errors.New("writes do not go on")
		}
		return err
	})
	return writes, err
}
