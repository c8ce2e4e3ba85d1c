package scale

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/farm"
)

// bench is one farm with its watchers, and what was found so far.
type bench struct {
	options
	farm  *farm.Farm
	site  *farm.Site
	found figures
}

// phase is one part of a measurement.
type phase struct {
	what string
	do   func(*bench, context.Context) error
}

var phases = []phase{
	{"the watchers take them", (*bench).watch},
	{"all are well", (*bench).rest},
	{"masters die one after the other", (*bench).oneByOne},
	{"ten masters die at once", (*bench).together},
	{"a hundred masters die at once", (*bench).braked},
	{"memory and elections", (*bench).afterAll},
}

func measure(ctx context.Context, o options, n int) (found figures, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	b := &bench{options: o, found: figures{chains: n}}
	b.farm, err = farm.Start(ctx, n, func(first, n int) []string {
		return []string{PartCommand, fmt.Sprint("-first=", first), fmt.Sprint("-chains=", n), fmt.Sprintf("-rate=%g", o.rate)}
	})
	if err != nil {
		return found, err
	}
	defer b.farm.Close()
	if b.site, err = farm.NewSite(ctx, o.binary); err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, b.site.Close()) }()
	if o.apply {
		b.found.apply, err = b.site.Apply(ctx, b.farm.Chains)
		return b.found, err
	}
	for _, p := range phases {
		harness.Sayf("%d chains: %s", n, p.what)
		if err := p.do(b, ctx); err != nil {
			return found, fmt.Errorf("%s: %w", p.what, err)
		}
	}
	return b.found, nil
}

func (b *bench) watch(ctx context.Context) error {
	status, err := b.site.Client.Status(ctx, false)
	if err != nil {
		return err
	}
	b.found.firstTerm = status.Term
	b.found.apply, err = b.site.Watch(ctx, b.farm.Chains)
	return err
}

// afterAll notes the most memory that any watcher took at any time.
func (b *bench) afterAll(ctx context.Context) error {
	now, err := b.read(ctx)
	for _, use := range now.uses {
		b.found.memory = max(b.found.memory, use.Peak)
	}
	b.found.lastTerm = now.status.Term
	return err
}
