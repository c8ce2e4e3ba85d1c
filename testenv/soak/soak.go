// Package soak does random operations to a real deployment under writes: faults, what people do beside failoverd, and its commands. It must
// not touch a server that it did not start.
//
// A seed is a series of rounds. A round does some operations on top of each other, mends everything, does what status asks of an
// operator, and is judged. The judge knows what clients were told, what the twin and the servers hold, and what status claimed. It takes
// no verdict of failoverd on trust. finding.go lists its questions.
//
// Clients insert rows, place orders, and move amounts between hot rows: see ledger.Bank and package twin.
//
// On Hosts, a round is ten days at a common site, and its operations are chosen so that each ordered pair occurs: see Pairs. The backups
// are restored from what the DBA has kept.
//
// On a Stage, each round begins with megabytes of changes and a snapshot. Afterwards the backups are restored to their end and to random
// moments. Two rounds in five try the status instead: see round.tryStatus. A round that only waits, such as PLAY=1h, must notify nobody.
//
// A new operation is a row of hostOperations or stageOperations, and a new way to break a requirement a row of breaches.
package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/test/sim"
)

// Options say what to run.
type Options struct {
	On Ground
	// Binary is the failoverd program of a Stage.
	Binary string
	// Release is the commit whose package Hosts get. When it is empty, they get that of this tree.
	Release string
	// Seed decides the deployment's shape and the steps of every round. How the servers' threads interleave is chance.
	Seed uint64
	// Pairs decides the steps on Hosts together with the seed. It is not needed with Play.
	Pairs *Pairs
	// First is the number of the first round.
	First int
	// For is how long new rounds are begun. The first one always is.
	For time.Duration
	// Only keeps the rounds whose script it matches, all when nil.
	Only *regexp.Regexp
	// Play is run once, in place of the seed's rounds.
	Play Script
	// Dir gets a directory of logs for each round with a finding. None are kept when it is empty.
	Dir string
	// Timeline gets each step and each change of the status at once. It may be nil.
	Timeline io.Writer
	// Say hears one line for each round and each finding.
	Say func(string)
}

// Result is what came of one round.
type Result struct {
	Round  int
	Script Script
	// Past has the earlier rounds of the same deployment.
	Past Script
	// Done are the operations that have happened, and Skipped those that a server or failoverd refused, with the reason.
	Done    []*Done
	Skipped []string
	// Acked counts the acknowledged writes, Promised those that were acknowledged behind a protected status.
	Acked, Promised int
	// Lost counts the acknowledged writes that are gone, promised or not.
	Lost       int
	Promotions uint64
	Restores   Restores
	Trials     sim.Trials
	// Usage is that of each service on Hosts, at the round's end.
	Usage    []Usage
	Findings []Finding
}

func (r Result) has(q Question) bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Question == q })
}

// withPast returns all that the deployment has been through.
func (r Result) withPast() Script {
	if len(r.Past) == 0 {
		return r.Script
	}
	return slices.Concat(r.Past, Script{{Operation: nextRound}}, r.Script)
}

// Run plays rounds until the time is over. A finding that spoils the deployment gets it a new one. The error is the soak's own.
func Run(ctx context.Context, o Options) (results []Result, err error) {
	var d *deployment
	var past Script
	defer func() { err = errors.Join(err, d.close()) }()
	if o.shape().servers == 3 && slices.ContainsFunc(o.Play, func(s Step) bool { return s.Seat == slave }) {
		return nil, fmt.Errorf("seed %d has three servers, and so no slave: take an even seed", o.Seed)
	}
	o.Say(o.shape().String())
	end := time.Now().Add(o.For)
	for number, script := range o.rounds(ctx) {
		if d == nil {
			if d, err = deploy(ctx, o.shape(), o.Timeline); err != nil {
				return results, err
			}
			o.Say("deployed")
		}
		r := d.newRound(number, script)
		r.Past = past
		r.play(ctx)
		if ctx.Err() != nil {
			return results, context.Cause(ctx)
		}
		results, past = append(results, r.Result), r.withPast()
		if err := o.report(ctx, r); err != nil {
			return results, err
		}
		if r.spoiled() {
			err = d.close()
			d, past = nil, nil
			if err != nil || o.Play != nil {
				return results, err
			}
		}
		if o.Play == nil && time.Now().After(end) {
			break
		}
	}
	if len(results) == 0 {
		return nil, fmt.Errorf("no round matches %q", o.Only)
	}
	if d != nil && d.hosts != nil && len(results) >= usageParts {
		o.Say(d.hosts.countGoroutines(ctx))
	}
	return results, nil
}

// report tells of a round, and keeps its pairs and logs.
func (o Options) report(ctx context.Context, r *round) (err error) {
	o.Say(fmt.Sprintf("round %d: %s: %s, %d skipped, %d promotions, %d writes, %d promised, %d lost; %s", r.Round, r.Script,
		time.Since(r.began).Round(time.Second), len(r.Skipped), r.Promotions, r.Acked, r.Promised, r.Lost, r.Restores))
	if r.tried != "" {
		o.Say("  " + r.tried)
	}
	for _, why := range r.Skipped {
		o.Say("  skipped " + why)
	}
	for _, finding := range r.Findings {
		o.Say(fmt.Sprint("  FINDING ", finding))
	}
	if o.Pairs != nil && r.hosts != nil {
		err = o.Pairs.note(r.Done)
	}
	notable := len(r.Findings) > 0 || r.Lost > 0 || o.Play != nil
	if o.Dir == "" || !notable {
		return err
	}
	dir := filepath.Join(o.Dir, fmt.Sprintf("seed-%d-round-%d-%s", o.Seed, r.Round, r.began.Format("150405")))
	o.Say(fmt.Sprintf("  logs: %s; again: %s", dir, o.shape().replay(r.Script)))
	return errors.Join(err, r.keep(ctx, dir))
}
