package summary

import (
	"cmp"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// Problem is one thing that is wrong with a product or with the installation. Every screen, check, metric and notification renders the
// list of them, and judges nothing itself.
type Problem struct {
	Kind  ProblemKind `json:"kind"`
	Level Level       `json:"level"`
	// Subject is the server, store, watcher, certificate or plan that it is about. It is empty for the whole product.
	Subject string `json:"subject,omitempty"`
	// Shared is true for a problem of the installation. It stands in the list of every product, and is notified once.
	Shared bool `json:"shared,omitempty"`
	// Since is zero when it is not known.
	Since time.Time `json:"since,omitzero"`
	// Text is one plain sentence. Detail is what MySQL, a store or a rule said.
	Text   string `json:"text"`
	Detail string `json:"detail,omitempty"`
	// Remedy would be accepted now. It is empty while the problem waits for its Cause.
	Remedy Task `json:"remedy,omitzero"`
	// Grade rises from 0 as the problem gets worse within its kind and level, as when a low disk is full.
	Grade int `json:"grade,omitempty"`
	// Cause is the kind of another problem of the list that explains this one, and is notified in its place.
	Cause ProblemKind `json:"cause,omitempty"`
	// Felt is true if the application is seen to suffer from it. It is then notified as critical, and after FeltAfter at the latest.
	Felt bool `json:"felt,omitempty"`
	// Grave is true if it explains a critical problem, and is notified as critical in its place.
	Grave bool `json:"grave,omitempty"`
	// Acknowledged is set while a person has silenced it.
	Acknowledged *Acknowledged `json:"acknowledged,omitempty"`
}

// Acknowledged says who has silenced a problem, why, and until when.
type Acknowledged struct {
	Actor  string    `json:"actor,omitempty"`
	Reason string    `json:"reason,omitempty"`
	Until  time.Time `json:"until"`
}

// Problems is a list of problems, the most urgent first.
type Problems []Problem

// Level returns the level of the worst entry. An acknowledged problem needs nobody, but is not healthy either.
func (all Problems) Level() Level {
	worst := Healthy
	for _, p := range all {
		if level := p.counted(); level.worseThan(worst) {
			worst = level
		}
	}
	return worst
}

// counted returns the level with which the problem counts for its product.
func (p Problem) counted() Level {
	if p.Acknowledged != nil && p.Level == NeedsYou {
		return AtRisk
	}
	return p.Level
}

// Pages reports whether a person is to be told of the problem once it has lasted for TellAfter. A repair is told to nobody, so it does not
// cover what puts writes at risk.
func (p Problem) Pages() bool {
	return p.Acknowledged == nil && p.Level != InProgress && (p.Cause == "" || p.Cause == Repairing && p.Kind.Row().Critical)
}

// Critical reports whether the problem wakes a person, and is more than a warning. A kind without a topic is told by a failover's events.
func (p Problem) Critical() bool {
	row := p.Kind.Row()
	return row.Critical || p.Felt || p.Grave || row.Topic == "" && p.Level == NeedsYou
}

// Critical reports whether an open problem is critical now: it needs a person, or has lasted for so long that one is paged.
func (all Problems) Critical(now time.Time) bool {
	return slices.ContainsFunc(all.Open(), func(p Problem) bool {
		return p.Critical() && (p.Level == NeedsYou || p.Pages() && !p.Since.IsZero() && now.Sub(p.Since) >= p.TellAfter())
	})
}

// maxTaskDelay is the longest that a problem which needs a person stays untold.
const maxTaskDelay = 5 * time.Minute

// TellAfter returns how long the problem must last before a person is told.
func (p Problem) TellAfter() time.Duration {
	if p.Felt {
		return min(p.Kind.Row().TellAfter, FeltAfter)
	}
	if p.Level == NeedsYou {
		return min(p.Kind.Row().TellAfter, maxTaskDelay)
	}
	return p.Kind.Row().TellAfter
}

// Open returns those that nobody has acknowledged.
func (all Problems) Open() Problems {
	return slices.DeleteFunc(slices.Clone(all), func(p Problem) bool { return p.Acknowledged != nil })
}

// Of returns those of these kinds.
func (all Problems) Of(kinds ...ProblemKind) Problems {
	return slices.DeleteFunc(slices.Clone(all), func(p Problem) bool { return !slices.Contains(kinds, p.Kind) })
}

// WithEffects returns those of one kind, and those that they explain.
func (all Problems) WithEffects(kind ProblemKind) Problems {
	chosen := all.Of(kind)
	for i := 0; i < len(chosen); i++ {
		for _, p := range all {
			same := func(other Problem) bool { return other.Kind == p.Kind && other.Subject == p.Subject }
			if p.Cause == chosen[i].Kind && !slices.ContainsFunc(chosen, same) {
				chosen = append(chosen, p)
			}
		}
	}
	return chosen
}

// Lacks reports whether the acknowledged problem is known to be over. That is not known while the servers are not seen, or are changing.
func (all Problems) Lacks(a journal.Acknowledgement) bool {
	return !slices.ContainsFunc(all, func(p Problem) bool {
		return string(p.Kind) == a.Kind && p.Subject == a.Subject ||
			slices.Contains([]ProblemKind{NoMajority, TooFewViews, MasterLost, Promotion, Repairing}, p.Kind) ||
			p.Kind == StateUnknown && p.Cause == ""
	})
}

// task returns the first remedy of a problem that nobody has acknowledged, preferably one with something to do. With urgent, a task that
// may wait is passed over.
func (all Problems) task(urgent bool) Task {
	idle := Task{}
	for _, p := range all {
		switch t := p.Remedy; {
		case p.Acknowledged != nil, t.Chosen && urgent:
		case t.Needed:
			return t
		case idle.Text == "":
			idle = t
		}
	}
	return cmp.Or(idle, Task{Text: "Nothing."})
}

// Acknowledgement returns the record that silences the problem for as long as it gets no worse.
func (p Problem) Acknowledgement() journal.Acknowledgement {
	return journal.Acknowledgement{Kind: string(p.Kind), Subject: p.Subject, Level: string(p.Level), Grade: p.Grade}
}

// acknowledge marks those that a record covers at the time now. The past leaves the list.
func (all Problems) acknowledge(records []journal.Acknowledgement, now time.Time) Problems {
	for _, a := range records {
		for i, p := range all {
			if a.Kind == string(p.Kind) && a.Subject == p.Subject && now.Before(a.Until) && p.Grade <= a.Grade &&
				!p.Level.worseThan(Level(a.Level)) {
				all[i].Acknowledged = &Acknowledged{Actor: a.Actor, Reason: a.Reason, Until: a.Until}
			}
		}
	}
	return slices.DeleteFunc(all, func(p Problem) bool { return p.Acknowledged != nil && p.Kind.Row().Past })
}

// settle links each problem to its cause, and sorts the list.
func (all Problems) settle() Problems {
	for i := range all {
		p := &all[i]
		p.Remedy.Chosen = p.Remedy.Needed && p.Level != NeedsYou
		if !slices.ContainsFunc(all, func(other Problem) bool { return other.Kind == p.Cause && other.Acknowledged == nil }) {
			// Who knows of a fault at the dump slave expects the backups to fall further behind.
			if known := all.Of(p.Cause); len(known) > 0 && p.Acknowledged == nil && p.Kind.Row().Topic == TopicCopies {
				p.Acknowledged = known[0].Acknowledged
			}
			p.Cause = "" // nobody is told of it
		}
		effectOf := p.Kind.Row().EffectOf
		for _, other := range all {
			if p.Cause == "" && slices.Contains(effectOf, other.Kind) && other.Acknowledged == nil && !p.Level.worseThan(other.Level) {
				p.Cause = other.Kind
			}
		}
	}
	slices.SortStableFunc(all, Problem.Compare)
	for i, p := range all { // MySQL's text stands once
		if p.Subject != "" && slices.ContainsFunc(all[:i], func(above Problem) bool {
			return above.Subject == p.Subject && above.Detail == p.Detail
		}) {
			all[i].Detail = ""
		}
	}
	return all
}

// Compare orders problems, the most urgent first.
func (p Problem) Compare(other Problem) int { return slices.Compare(p.rank(), other.rank()) }

// rank is the sort key. What is acknowledged and what is past come after all else, so they hide nothing.
func (p Problem) rank() []int {
	last := func(is bool) int {
		if is {
			return 1
		}
		return 0
	}
	row := kindIndex[p.Kind]
	if (p.Kind == ProblemKind(topology.RuleServerMissing) || p.Kind == HostSilent) && p.Grade > 0 { // it may hold the only copy of writes
		row = kindIndex[OutsideChannel]
	}
	return []int{last(p.Acknowledged != nil), last(p.Kind.Row().Past), slices.Index(Levels, p.Level), last(p.Cause != ""),
		last(!p.Remedy.Needed), row}
}

// Dated returns the list with the times at which its problems were first seen. before is the list of an earlier look. If that look was
// recent, a problem that it lacks has begun now.
func (all Problems) Dated(before Problems, recent bool, now time.Time) Problems {
	for i, p := range all {
		at := slices.IndexFunc(before, func(old Problem) bool { return old.Kind == p.Kind && old.Subject == p.Subject })
		switch {
		case !recent:
		case at >= 0 && (p.Since.IsZero() || p.Since.Sub(before[at].Since).Abs() < maxSinceJitter):
			all[i].Since = before[at].Since
		default:
			all[i].Since = cmp.Or(p.Since, now.Truncate(time.Second))
		}
	}
	return all
}

// maxSinceJitter is by how much a time that is computed from an age may differ between two looks.
const maxSinceJitter = 5 * time.Second

// agoMs returns the time ms milliseconds before now, or zero for an unknown age.
func agoMs(now time.Time, ms int64) time.Time {
	if ms < 0 {
		return time.Time{}
	}
	return now.Add(-time.Duration(ms) * time.Millisecond).Round(time.Second)
}
