package scale

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/farm"
)

// aFew masters may die at once, and nothing holds their failovers. manyMore are more than the brake lets through.
const aFew, manyMore = 10, 100

// oneByOne ends masters one after the other.
func (b *bench) oneByOne(ctx context.Context) error {
	if _, err := b.site.Client.SetBrake(ctx, api.BrakeRequest{Mode: "off", Reason: "bench"}); err != nil {
		return err
	}
	status, err := b.site.Client.Status(ctx, false)
	if err != nil {
		return err
	}
	f := &b.found
	for _, chain := range b.some(0, b.kills) {
		product := b.farm.Chains[chain].Product
		epoch, err := b.site.Published(ctx, status.Leader.API, product, 0)
		if err != nil {
			return err
		}
		died := time.Now()
		if err := b.kill(chain); err != nil {
			return err
		}
		if _, err := b.site.Published(ctx, status.Leader.API, product, epoch); err != nil {
			return err
		}
		f.published = append(f.published, time.Since(died))
		after, err := b.opened(ctx, chain)
		if err = errors.Join(err, b.revive(ctx, chain)); err != nil {
			return err
		}
		f.detected, f.promoted, f.opened = append(f.detected, after.Detected), append(f.promoted, after.Opened-after.Detected),
			append(f.opened, after.Opened)
	}
	return nil
}

// together ends a few masters at the same time.
func (b *bench) together(ctx context.Context) error {
	if b.found.chains < aFew {
		return nil
	}
	chains := b.some(1, aFew)
	if err := b.kill(chains...); err != nil {
		return err
	}
	last, err := b.opened(ctx, chains...)
	b.found.together = last.Opened
	return errors.Join(err, b.revive(ctx, chains...))
}

// braked ends more masters than the brake lets through, and releases it after a while.
func (b *bench) braked(ctx context.Context) error {
	if b.found.chains < 3*manyMore {
		return nil
	}
	if _, err := b.site.Client.SetBrake(ctx, api.BrakeRequest{Mode: "watch"}); err != nil {
		return err
	}
	chains := b.some(2, manyMore)
	if err := errors.Join(b.kill(chains...), testenv.Pause(ctx, 5*time.Second)); err != nil {
		return err
	}
	status, err := b.site.Client.Status(ctx, false)
	if err != nil {
		return err
	}
	why := ""
	for _, p := range status.Products {
		if p.Would != "" {
			b.found.held, why = b.found.held+1, p.Name+": "+p.Would
		}
	}
	harness.Say(why)
	released := time.Now()
	if _, err := b.site.Client.SetBrake(ctx, api.BrakeRequest{Mode: "off", Reason: "bench"}); err != nil {
		return err
	}
	_, err = b.opened(ctx, chains...)
	b.found.released = time.Since(released)
	return err
}

// some are n chains that are spread over the farm.
func (b *bench) some(first, n int) (chains []int) {
	for i := range n {
		chains = append(chains, (first+i*b.found.chains/n)%b.found.chains)
	}
	return chains
}

func (b *bench) kill(chains ...int) (err error) {
	for _, chain := range chains {
		err = errors.Join(err, b.farm.Kill(chain))
	}
	return err
}

func (b *bench) revive(ctx context.Context, chains ...int) (err error) {
	for _, chain := range chains {
		err = errors.Join(err, b.farm.Revive(chain))
	}
	return errors.Join(err, testenv.Pause(ctx, 1300*time.Millisecond)) // the chains are whole again by then
}

// opened waits until all these chains have another master, and returns the slowest failover.
func (b *bench) opened(ctx context.Context, chains ...int) (last farm.Failover, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for len(chains) > 0 {
		after, ok, err := b.farm.Opened(chains[0])
		if err == nil && !ok {
			err = testenv.Pause(ctx, 5*time.Millisecond)
		}
		if err != nil {
			return last, fmt.Errorf("%s has no master: %w", b.farm.Chains[chains[0]].Product, err)
		}
		if ok {
			chains = chains[1:]
		}
		if after.Opened > last.Opened {
			last = after
		}
	}
	return last, nil
}
