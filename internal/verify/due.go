package verify

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// scheduler is the actor of the comparisons that nobody has asked for.
	scheduler = "failoverd"
	// scheduleEvery is how often the service looks for a comparison that is due.
	scheduleEvery = 2 * time.Second
	// afterPromotion delays the first comparison of a new master, whose caches are cold, unless the schedule's interval is shorter.
	afterPromotion = 10 * time.Minute
	// afterJoining is the least time until a comparison is repeated for a server that it lacked.
	afterJoining = time.Hour
)

// nextDueProduct returns the product whose comparison is most overdue, or nil if none is due. waiting has each product's replicas that
// await one, and replicate.
func nextDueProduct(state *journal.State, waiting map[string][]topology.Server, now time.Time) (first *journal.Product) {
	earliest := now
	for _, name := range state.Names() {
		p := state.Products[name]
		every := time.Duration(p.Chain.Policy.VerifyEvery)
		paused := p.Chain.Pause != nil && (p.Chain.Pause.Until.IsZero() || now.Before(p.Chain.Pause.Until))
		if paused || p.Open != nil || checkComparable(p, nil) != nil {
			continue
		}
		if slices.ContainsFunc(waiting[name], func(s topology.Server) bool { return !wasJustTried(p, s, now) }) {
			return p
		}
		v := p.Verification
		if v != nil && v.Only != nil { // it stands for no comparison of the rows
			v = nil
		}
		if every <= 0 || v == nil && slices.ContainsFunc(p.Chain.Servers, isJoining) { // it would be unknown until the next one
			continue
		}
		var at time.Time
		if v != nil && (v.Stopped == "" || v.Epoch == p.Chain.Epoch) { // else a promotion may have stopped it
			at = v.Ended.Add(every)
		}
		if v != nil && v.Stopped == "" && len(v.Replicas) < comparedReplicas(p.Chain) { // a server has joined since
			at = v.Ended.Add(min(every, afterJoining))
		}
		if last := p.Chain.Last; last != nil && now.Sub(last.At) < min(every, afterPromotion) {
			continue
		}
		if at.Before(earliest) {
			first, earliest = p, at
		}
	}
	return first
}

// wasJustTried reports whether the replica was part of a comparison with the present master within afterJoining, and not doubted since.
// One that was away at the start was not tried. One that failed later was, so it cannot start comparisons without end. One that was
// compared to the end and is Uncompared again has a new reason.
func wasJustTried(p *journal.Product, s topology.Server, now time.Time) bool {
	v := p.Verification
	return v != nil && v.Only == nil && v.Epoch == p.Chain.Epoch && now.Sub(v.Ended) < afterJoining &&
		(s.Doubt == nil || s.Doubt.Since.Before(v.Began)) &&
		slices.ContainsFunc(v.Replicas, func(r journal.ComparedReplica) bool {
			return r.Server == s.Name && !r.Away && (r.Why != "" || !s.Uncompared)
		})
}

// errStartsOver ends a comparison without a result.
var errStartsOver = errors.New("it starts over with a server that has joined")

// startsOver reports whether a comparison should begin anew, for it lacks the candidate or the dump slave among the waiting replicas. Other
// replicas wait for its end, and so do those two if a person has asked for it, or it has run for afterJoining.
func (r *run) startsOver(waiting []topology.Server, now time.Time) bool {
	return r.isCheapToRepeat(now) && slices.ContainsFunc(waiting, func(s topology.Server) bool {
		_, included := r.chain.Server(s.Name)
		return !included && (s.Seat == topology.Candidate || s.Seat == topology.Dump)
	})
}

// yieldsToPerson reports whether a comparison should make way for one that a person asks for. It began without a server that is in rotation
// now, such as a former master, so it would answer "unknown" about a healthy server.
func (r *run) yieldsToPerson(chain topology.Chain, now time.Time) bool {
	return r.isCheapToRepeat(now) && slices.ContainsFunc(chain.Servers, func(s topology.Server) bool {
		then, _ := r.chain.Server(s.Name)
		return s.Standing == topology.In && then.Standing != topology.In
	})
}

// isCheapToRepeat reports whether nobody has asked for the comparison, and it has not run for long.
func (r *run) isCheapToRepeat(now time.Time) bool {
	return r.request.Actor == scheduler && now.Sub(r.began) < afterJoining
}

// comparedReplicas counts the replicas that are in rotation, and not delayed.
func comparedReplicas(chain topology.Chain) (n int) {
	for _, s := range chain.Servers {
		if s.Seat != topology.Master && s.Standing == topology.In && s.Delay == 0 {
			n++
		}
	}
	return n
}

// isJoining reports whether failoverd has yet to put the server into service for clients.
func isJoining(s topology.Server) bool { return s.Standing == topology.Out }

// checkComparable returns why a comparison of the product's replicas with its master cannot start or continue, or nil. only
// is its part, or nil for everything.
func checkComparable(p *journal.Product, only *journal.Part) error {
	switch {
	case p == nil:
		return errors.New("the product was removed")
	case p.Chain.Site.InExercise():
		return errors.New("its site is in an exercise, and no server replicates")
	case len(p.Chain.Servers) < 2:
		return errors.New("the product has no replica")
	case p.Open != nil && p.Open.Plan.Kind.Promotes():
		return fmt.Errorf("a %s has begun", p.Open.Plan.Kind)
	}
	readsRows := only == nil || len(only.Tables) > 0
	if master, _ := p.Chain.At(topology.Master); readsRows && master.IsCorrupt() {
		return corruptError(p.Chain.Product, master.Name, master.Corruption.What)
	}
	return nil
}
