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
	findings, err := run()
	if err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		os.Exit(2)
	}
	os.Exit(min(findings, 1))
}

func run() (findings int, err error) {
	var o soak.Options
	seeds := []uint64{1}
	flag.StringVar(&o.Binary, "binary", "bin/failoverd", "the `program` that is tested")
	flag.DurationVar(&o.For, "for", 10*time.Minute, "how long new rounds are begun")
	flag.IntVar(&o.First, "first", 1, "the `round` to begin with")
	flag.StringVar(&o.Dir, "dir", "", "where the logs of findings go; by default failoverd-soak in the temporary directory")
	flag.Func("seeds", "`numbers` with commas between them; they run side by side (default 1)", func(text string) (err error) {
		seeds, err = parseSeeds(text)
		return err
	})
	flag.Func("only", "a regular `expression` for the rounds' steps", func(text string) (err error) {
		o.Only, err = regexp.Compile(text)
		return err
	})
	flag.Func("play", "run these `steps` once, such as 'filters@candidate 6s kill@master'", func(text string) (err error) {
		o.Play, err = soak.ParseScript(text)
		return err
	})
	list := flag.Bool("list", false, "print the operations and do nothing")
	flag.Parse()
	if *list {
		fmt.Print(soak.List())
		return 0, nil
	}
	if o.Binary, err = filepath.Abs(o.Binary); err != nil {
		return 0, err
	}
	if _, err := os.Stat(o.Binary); err != nil {
		return 0, fmt.Errorf("%w; make build makes it", err)
	}
	if o.Dir == "" {
		o.Dir = filepath.Join(os.TempDir(), "failoverd-soak")
	}
	return sideBySide(o, seeds)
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

func sideBySide(o soak.Options, seeds []uint64) (findings int, err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	results, errs := make([][]soak.Result, len(seeds)), make([]error, len(seeds))
	var all sync.WaitGroup
	for i, seed := range seeds {
		own := o
		own.Seed, own.Say = seed, func(text string) { fmt.Printf("%s seed %d: %s\n", time.Now().Format(time.TimeOnly), seed, text) }
		all.Go(func() {
			if results[i], errs[i] = soak.Run(ctx, own); errs[i] != nil {
				own.Say("ended early")
			}
		})
	}
	all.Wait()
	var trials sim.Trials
	for i, seed := range seeds {
		var sum soak.Result
		for _, r := range results[i] {
			sum.Acked += r.Acked
			sum.Promised += r.Promised
			sum.Restores.Add(r.Restores)
			sum.Lost += r.Lost
			trials.Add(r.Trials)
			sum.Promotions += r.Promotions
			sum.Findings = append(sum.Findings, r.Findings...)
		}
		fmt.Printf("seed %d: %d rounds, %d promotions, %d writes acknowledged, %d of them while protected, %d lost, %d findings\n",
			seed, len(results[i]), sum.Promotions, sum.Acked, sum.Promised, sum.Lost, len(sum.Findings))
		fmt.Printf("seed %d: %s\n", seed, sum.Restores)
		findings += len(sum.Findings)
	}
	fmt.Println(trials)
	if err := trials.Check(); err != nil && o.Only == nil {
		fmt.Println("FINDING:", err)
		findings++
	}
	return findings, errors.Join(errs...)
}
