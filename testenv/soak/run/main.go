// Command run is "make soak". It exits with 1 after a finding, and with 2 when it could not go on. It must not define operations: package
// soak does.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/test/sim"
	"github.com/failoverd/failoverd/testenv/soak"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	findings, err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		os.Exit(2)
	}
	os.Exit(min(findings, 1))
}

func run(ctx context.Context) (findings int, err error) {
	var o soak.Options
	seeds := []uint64{1}
	on := flag.String("on", "", "hosts or stage; by default hosts, where this machine can run them")
	flag.StringVar(&o.Binary, "binary", "bin/failoverd", "the `program` that is tested on a stage")
	flag.StringVar(&o.Release, "release", "", "the `commit` whose package the hosts get; by default they get this tree's")
	flag.DurationVar(&o.For, "for", 10*time.Minute, "how long new rounds are begun")
	flag.IntVar(&o.First, "first", 1, "the `round` to begin with")
	flag.StringVar(&o.Dir, "dir", "", "where the logs of findings go, and the pairs that have occurred; by default a new temporary directory")
	flag.Func("seeds", "`numbers` with commas between them; they run side by side (default 1)", func(text string) (err error) {
		seeds, err = parseSeeds(text)
		return err
	})
	flag.Func("only", "a regular `expression` for the rounds' steps", func(text string) (err error) {
		o.Only, err = regexp.Compile(text)
		return err
	})
	play := flag.String("play", "", "run these `steps` once, such as 'rm-logs@master 6s kill@master'")
	var e ending
	flag.BoolVar(&e.lenient, "lenient", false, "fail only for a wrong result, a loss or a leak, or if a chain does not heal: the rest may "+
		"depend on the machine's speed")
	flag.BoolVar(&e.shrink, "shrink", true, "at the end, cut the first finding of each kind down to its fewest operations")
	list := flag.Bool("list", false, "print the operations and do nothing")
	flag.Parse()
	if o.On, err = groundNamed(ctx, *on); err != nil {
		return 0, err
	}
	if *list {
		fmt.Print(o.On.List())
		return 0, nil
	}
	if o.Play, err = o.On.ParseScript(*play); err != nil {
		return 0, err
	}
	if err := prepare(&o); err != nil {
		return 0, err
	}
	return sideBySide(ctx, o, seeds, e)
}

func groundNamed(ctx context.Context, name string) (soak.Ground, error) {
	switch on := soak.Ground(name); on {
	case soak.Hosts, soak.Stage:
		return on, nil
	case "":
		if why := soak.HostsUnavailable(ctx); why != nil {
			fmt.Printf("playing on a stage: %v\n", why)
			return soak.Stage, nil
		}
		return soak.Hosts, nil
	}
	return "", fmt.Errorf("ON is hosts or stage, not %q", name)
}

// prepare finds the program, and makes the directory.
func prepare(o *soak.Options) (err error) {
	if o.On == soak.Stage && o.Release != "" {
		return errors.New("RELEASE needs ON=hosts")
	}
	if o.Binary, err = filepath.Abs(o.Binary); err != nil {
		return err
	}
	if _, err := os.Stat(o.Binary); err != nil && o.On == soak.Stage {
		return fmt.Errorf("%w; make build makes it", err)
	}
	if o.Dir == "" {
		o.Dir = filepath.Join(os.TempDir(), time.Now().Format("failoverd-soak-20060102-150405"))
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return err
	}
	o.Pairs, err = soak.OpenPairs(filepath.Join(o.Dir, "pairs.txt"))
	return err
}

func parseSeeds(text string) (seeds []uint64, err error) {
	for word := range strings.SplitSeq(text, ",") {
		seed, err := strconv.ParseUint(word, 10, 64)
		if err != nil {
			return nil, err
		}
		seeds = append(seeds, seed)
	}
	return seeds, nil
}

// ending says what is made of the findings.
type ending struct{ lenient, shrink bool }

// play is one seed's run.
type play struct {
	soak.Options
	results []soak.Result
	err     error
}

func sideBySide(ctx context.Context, o soak.Options, seeds []uint64, e ending) (findings int, err error) {
	var plays []*play
	for _, seed := range seeds {
		p := &play{Options: o}
		p.Seed, p.Say = seed, func(text string) { fmt.Printf("%s seed %d: %s\n", time.Now().Format(time.TimeOnly), seed, text) }
		timeline, err := os.OpenFile(filepath.Join(o.Dir, fmt.Sprintf("seed-%d.txt", seed)), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
		if err != nil {
			return 0, err
		}
		defer timeline.Close()
		p.Timeline = timeline
		p.Say("its timeline is " + timeline.Name())
		plays = append(plays, p)
	}
	each(plays, func(p *play) { p.results, p.err = soak.Run(ctx, p.Options) })
	findings = summarize(o, plays, e)
	if e.shrink && findings > 0 && ctx.Err() == nil {
		fmt.Println("Cutting the findings down takes minutes for each try. Ctrl-C ends that, and SHRINK=false leaves it out.")
		each(plays, func(p *play) {
			if err := soak.Shrink(ctx, p.Options, p.results); ctx.Err() == nil {
				p.err = errors.Join(p.err, err)
			}
		})
	}
	for _, p := range plays {
		err = errors.Join(err, p.err)
	}
	return findings, err
}

func each(plays []*play, do func(*play)) {
	var all sync.WaitGroup
	for _, p := range plays {
		all.Go(func() {
			do(p)
			if p.err != nil {
				p.Say("ended early")
			}
		})
	}
	all.Wait()
}

func summarize(o soak.Options, plays []*play, e ending) (findings int) {
	var trials sim.Trials
	for _, p := range plays {
		var sum soak.Result
		weights := map[soak.Weight]int{}
		for _, r := range p.results {
			sum.Acked += r.Acked
			sum.Promised += r.Promised
			sum.Restores.Add(r.Restores)
			sum.Lost += r.Lost
			trials.Add(r.Trials)
			sum.Promotions += r.Promotions
			for _, f := range r.Findings {
				weights[f.Weight]++
				if !e.lenient || f.Weight == soak.Loss || f.Spoils {
					findings++
				}
			}
		}
		fmt.Printf("seed %d: %d rounds, %d promotions, %d writes acknowledged, %d of them while protected, %d lost\n",
			p.Seed, len(p.results), sum.Promotions, sum.Acked, sum.Promised, sum.Lost)
		fmt.Printf("seed %d: findings: %d wrong results, losses or leaks, %d outages, %d misleading\n",
			p.Seed, weights[soak.Loss], weights[soak.Outage], weights[soak.Misleading])
		fmt.Printf("seed %d: %s\n%s", p.Seed, sum.Restores, soak.UsageTable(p.results))
	}
	fmt.Println(trials)
	if o.On == soak.Hosts && o.Play == nil {
		fmt.Printf("%s\nDIR=%s goes on with them.\n", o.Pairs, o.Dir)
	}
	if err := trials.Check(); err != nil && o.Only == nil {
		fmt.Println("FINDING:", err)
		findings++
	}
	return findings
}
