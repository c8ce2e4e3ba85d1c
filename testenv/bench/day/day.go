// Package day plays an ordinary day of a web site in quick time, on plain semi-sync and with failoverd, and fails where failoverd makes it
// worse. It must send both sides the same requests at the same rate, whatever the master does.
package day

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// side is a way to run the same four servers.
type side int

const (
	control side = iota // plain lossless semi-sync
	ours                // failoverd, through the proxy
)

func (s side) String() string { return [...]string{"control", "failoverd"}[s] }

// bench is what the flags say.
type bench struct {
	only   *regexp.Regexp
	runs   int
	length time.Duration
	rate   float64
	policy []string
}

// Flags declares the benchmark's flags.
func Flags(f *flag.FlagSet) harness.Run {
	b := bench{only: regexp.MustCompile("")}
	f.IntVar(&b.runs, "runs", 2, "how often each side plays the day")
	f.DurationVar(&b.length, "length", 8*time.Second, "how long a scene's job works; the scene goes on until the replicas have caught up")
	f.Float64Var(&b.rate, "rate", 200, "`requests` a second, except in the peak and the lull")
	f.Func("only", "a regular `expression` for the names of the scenes, such as 'nightly|peak'", func(text string) (err error) {
		b.only, err = regexp.Compile(text)
		return err
	})
	f.Func("key", "a further `line` for the inventory, such as 'maxApplyLag: 2s'; may be repeated", func(line string) error {
		b.policy = append(b.policy, line)
		return nil
	})
	return b.run
}

const method = `One core has the master, its guard and the leading watcher, and also the clients and the proxy, which a replica's work must not
delay. The other core has the three replicas, their guards, two watchers, the dump service, drills and mysqldump. All share one disk.
%g requests arrive a second, and their time counts from the planned arrival. Slow is over %s; in a percentile, a failed one counts as %s.
A job works for %s, and its scene lasts until the replicas have caught up. The sides alternate, and the days of each (%d) are pooled.

`

func (b *bench) run(ctx context.Context, binary string) (err error) {
	var results []*result
	for _, s := range scenes {
		if b.only.MatchString(s.name) {
			results = append(results, &result{scene: s})
		}
	}
	if len(results) == 0 {
		return errors.New("-only matches no scene")
	}
	if b.runs < 1 || b.length < time.Second || b.rate < 1 {
		return errors.New("-runs and -rate must be at least 1, and -length at least 1s")
	}
	d, err := deploy(ctx, binary, b.policy)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	fmt.Printf(method, b.rate, slowAfter, giveUpAfter, b.length, b.runs)
	// Every second run has the reverse order, for the speed of a machine drifts. A side plays a whole day: watchers that were started anew
	// for each scene would know no past, and would never reach their periodic work.
	order := []side{ours, control}
	for range b.runs {
		for _, s := range order {
			err = b.playDay(ctx, d, s, results)
			if err != nil {
				return fmt.Errorf("%s: %w", s, err)
			}
		}
		slices.Reverse(order)
	}
	fmt.Printf("%s%s%s%s%s", requestTable(results), workTable(results), noticeTable(results), problemTable(results), failureTable(results))
	return verdict(results)
}

// noticeDelay is a little more than the time between two looks of the notifier.
const noticeDelay = 6 * time.Second

// playDay adds one turn of a side to each result.
func (b *bench) playDay(ctx context.Context, d *deployment, s side, results []*result) error {
	addr, err := d.become(ctx, s)
	if err != nil {
		return err
	}
	web, err := openSite(addr)
	if err != nil {
		return err
	}
	defer web.close()
	warming, stop := context.WithTimeout(ctx, 2*time.Second)
	web.serve(ctx, b.rate, warming.Done()) // fills the pool of connections
	stop()
	var starts []time.Time
	for _, r := range results {
		starts = append(starts, time.Now())
		t, err := b.playScene(ctx, &turn{deployment: d, site: web}, s, r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.scene.name, err)
		}
		harness.Sayf("%s, %s: %d requests, %d failed, %d slow, median %.1f ms, p99 %.1f ms, %d of work; load average %s", r.scene.name, s,
			len(t.times), t.failed, t.slow, t.milliseconds(50), t.milliseconds(99), t.work, harness.LoadAverage())
		r.sides[s].add(t)
	}
	if s == control {
		return nil
	}
	err = testenv.Pause(ctx, noticeDelay)
	for _, n := range d.pager.Since(starts[0]) {
		next, _ := slices.BinarySearchFunc(starts, n.Began, time.Time.Compare)
		r := results[max(next-1, 0)]
		r.notices = append(r.notices, n)
	}
	return err
}

// playScene begins with level replicas, and sends requests until they have executed the scene's job.
func (b *bench) playScene(ctx context.Context, t *turn, s side, r *result) (tally, error) {
	sc, length := r.scene, b.length
	err := t.master().ExecAll(ctx, sc.before...)
	if err != nil {
		return tally{}, err
	}
	err = level(ctx, t.Chain)
	if err != nil {
		return tally{}, err
	}
	if sc.own && s == control {
		// Our side has played first, and its job has ended later than it was told to.
		sc.step, length = nil, r.sides[ours].worked/time.Duration(r.sides[ours].turns)
	}
	if sc.traffic < 1 {
		length *= 2 // for enough requests
	}
	ended := make(chan struct{})
	served := make(chan tally)
	go func() { served <- t.site.serve(ctx, b.rate*sc.traffic, ended) }()
	began := time.Now()
	work, err := sc.work(ctx, t, length)
	worked := time.Since(began)
	if err == nil && s == ours {
		err = r.noteProblems(ctx, t.deployment)
	}
	if err == nil {
		err = level(ctx, t.Chain)
	}
	caughtUp := time.Since(began) - worked
	close(ended)
	all := <-served
	all.turns, all.work, all.worked, all.caughtUp = 1, work, worked, caughtUp
	return all, err
}

// noteProblems keeps what "failoverd status" lists now. Most problems are notified only after a minute or more, which a short scene lacks.
func (r *result) noteProblems(ctx context.Context, d *deployment) error {
	p, err := d.Status(ctx)
	if err != nil {
		return err
	}
	for _, problem := range p.Problems() {
		if len(r.problems.Of(problem.Kind)) == 0 {
			r.problems = append(r.problems, problem)
		}
	}
	return nil
}
