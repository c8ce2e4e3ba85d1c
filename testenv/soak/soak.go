// Package soak does random operations to a real deployment under writes: faults, and what operators do. It must not touch a server that it
// did not start.
//
// A seed is a series of rounds. A round does a few operations on top of each other, sees whether writes go on, mends
// everything, does what status asks of an operator, and is judged. The judge knows what clients were told, what the
// servers hold and what status claimed; it shares no code with failoverd.
//
// Clients insert rows, and move amounts between hot ones: see ledger.Bank. The master must have the last write of each row, and every
// server in rotation that is not doubted must have the master's checksums.
//
// A dump service backs the chain up. Each round begins with megabytes of changes and a snapshot. After each round the backups are
// restored to their end and to random moments, and held against those changes and what clients were told until then.
//
// After each round the list of problems must become empty. A round that only waits, such as PLAY=1h, must notify nobody.
//
// Two rounds in five try the status instead, and leave the backups alone: see round.tryStatus.
//
// A new operation is a row of operations, a new way to break a requirement a row of breaches.
package soak

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"time"

	"github.com/failoverd/failoverd/internal/test/sim"
	"github.com/failoverd/failoverd/testenv/inherited"
)

// Options say what to run.
type Options struct {
	// Binary is the failoverd program.
	Binary string
	// Seed decides the deployment's shape, its inherited site and the steps of every round. How the servers' threads interleave is chance.
	Seed uint64
	// First is the number of the first round. The steps of a round do not depend on the rounds before it.
	First int
	// For is how long new rounds are begun. The first one always is.
	For time.Duration
	// Only keeps the rounds whose script it matches, all when nil.
	Only *regexp.Regexp
	// Play is run once, in place of the seed's rounds.
	Play Script
	// Dir gets a directory of logs for each round with a finding.
	Dir string
	// Say hears one line for each round and each finding.
	Say func(string)
}

// Result is what came of one round.
type Result struct {
	Round  int
	Script Script
	// Skipped are the steps that a server or failoverd refused, with the reason.
	Skipped []string
	// Acked counts the acknowledged writes, Promised those that were acknowledged behind a protected status.
	Acked, Promised int
	// Lost counts the acknowledged writes that are gone, promised or not.
	Lost       int
	Promotions uint64
	Restores   Restores
	Trials     sim.Trials
	Findings   []string
}

// Run plays rounds until the time is over. After a finding it goes on with a new deployment. The error is the soak's own.
func Run(ctx context.Context, o Options) (results []Result, err error) {
	var d *deployment
	defer func() { err = errors.Join(err, d.close()) }()
	o.Say(shapeOf(o.Seed).String())
	end := time.Now().Add(o.For)
	for number, script := range o.rounds() {
		if d == nil {
			if d, err = deploy(ctx, o.Binary, shapeOf(o.Seed)); err != nil {
				return results, err
			}
		}
		r := d.newRound(number, script)
		r.play(ctx)
		if ctx.Err() != nil {
			return results, context.Cause(ctx)
		}
		results = append(results, r.Result)
		o.Say(fmt.Sprintf("round %d: %s: %s, %d skipped, %d promotions, %d writes, %d promised, %d lost; %s",
			number, script, time.Since(r.began).Round(time.Second), len(r.Skipped), r.Promotions, r.Acked, r.Promised, r.Lost, r.Restores))
		if r.tried != "" {
			o.Say("  " + r.tried)
		}
		for _, why := range r.Skipped {
			o.Say("  skipped " + why)
		}
		for _, finding := range r.Findings {
			o.Say("  FINDING: " + finding)
		}
		if len(r.Findings) > 0 || r.Lost > 0 || o.Play != nil {
			dir := filepath.Join(o.Dir, fmt.Sprintf("seed-%d-round-%d-%s", o.Seed, number, r.began.Format("150405")))
			o.Say(fmt.Sprintf("  logs: %s; again: %s=%s make soak SEED=%d PLAY='%s'", dir, inherited.Variable, shapeOf(o.Seed).site, o.Seed, script))
			if d, err = nil, errors.Join(r.keep(ctx, dir), d.close()); err != nil {
				return results, err
			}
		}
		if time.Now().After(end) {
			break
		}
	}
	if len(results) == 0 {
		return nil, fmt.Errorf("no round matches %q", o.Only)
	}
	return results, nil
}
