// Package promote holds the steps that bring a chain to its next shape, the plans
// made of them, and their execution. Planning is pure; steps reach goals through
// the small interfaces of server.go, and may be repeated by another leader at any
// boundary.
package promote

import (
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Kind is what a plan is for.
type Kind string

// The kinds of plan. They are a wire format: append, never rename.
const (
	Failover   Kind = "failover"   // the master is dead
	Switchover Kind = "switchover" // the master is alive and hands over
	Reopen     Kind = "reopen"     // the master is back, read-only: open it again
	Protect    Kind = "protect"    // semi-sync is not as it should be
	Reform     Kind = "reform"     // other servers acknowledge
	Mend       Kind = "mend"       // a replica follows the wrong source, or none
	Rejoin     Kind = "rejoin"     // a server that was out comes back
	Quarantine Kind = "quarantine" // a server holds what the chain does not
	Fence      Kind = "fence"      // a server that is not the master is writable
	Publish    Kind = "publish"    // the published file is behind
	Raise      Kind = "raise"      // the slave and the candidate change places
	Rebuild    Kind = "rebuild"    // a server's data is replaced by a clone of another's
	Maintain   Kind = "maintain"   // a server leaves rotation for a person's work
)

// Promotes reports whether a plan of this kind changes the master.
func (k Kind) Promotes() bool { return k == Failover || k == Switchover }

// Goal is the kind of a step: a state to reach, not a command. Goals are a wire
// format: append, never rename.
type Goal string

// The goals, each with the state in which it holds.
const (
	// Revoked: the target and N−W+1 of the N committed ackers have IO thread and semi-sync off: the old master can get too few
	// acknowledgements. Others are stopped as well where they answer.
	Revoked Goal = "revoked"
	// Drained: the server has executed all that its relay log holds; its SQL thread runs.
	Drained Goal = "drained"
	// Fed: the server holds everything that N−W+1 stopped ackers which vouch for their relay logs and any other reachable survivor hold,
	// and the high-water mark.
	Fed Goal = "fed"
	// Armed: the server receives from its source and offers acknowledgements.
	Armed Goal = "armed"
	// Disarmed: the server offers no acknowledgements.
	Disarmed Goal = "disarmed"
	// Closed: the old master is read-only and the target has executed all of it. Proxies were told before.
	Closed Goal = "closed"
	// CaughtUp: the server has executed what its source had a moment ago. For the target of a switchover, the master's commits are delayed
	// until that is so.
	CaughtUp Goal = "caught-up"
	// Writable: the server waits for acknowledgements, where the policy says so, and is writable.
	Writable Goal = "writable"
	// Published: the watchers tell followers the chain as the journal has it; the object store follows.
	Published Goal = "published"
	// Detached: the server has no source and offers no acknowledgements.
	Detached Goal = "detached"
	// Following: the server is read-only, holds nothing that the chain lacks, and replicates from the source.
	Following Goal = "following"
	// Fenced: the server acknowledges nothing: clients were cut, semi-sync is off, it is read-only.
	Fenced Goal = "fenced"
	// Ackers: the journal's acker set is as given.
	Ackers Goal = "ackers"
	// Standing: the journal's standing of the server is as given.
	Standing Goal = "standing"
	// Seats: the journal's seats are as given.
	Seats Goal = "seats"
	// Released: no commit at the master waits for an acknowledgement that a new acker is never asked for.
	Released Goal = "released"
	// Received: the server has received what its source had committed a moment ago.
	Received Goal = "received"
	// Acks: the master waits for this many acknowledgements.
	Acks Goal = "acks"
	// Saved: what the server holds and its chain does not is in the object store.
	Saved Goal = "saved"
	// Cloned: the server's data is a clone of a healthy one's and holds nothing that the master lacks.
	Cloned Goal = "cloned"
	// Awake: the scheduled events that came to the master by replication run there.
	Awake Goal = "awake"
	// Confirmed: as many ackers as the master waits for have acknowledged a commit that was made just now, and so hold all before it.
	Confirmed Goal = "confirmed"
	// NotHeldElsewhere: no other server that can be asked holds what the rebuilt server held and its chain did not; the others are doubted.
	NotHeldElsewhere Goal = "sole"
	// Burned: the GTIDs of what the server held and its chain did not are taken, so that it cannot give them again.
	Burned Goal = "burned"
	// Harmless: it is known whether what the server holds and its chain does not changed rows or definitions: it was read from the binary
	// log.
	Harmless Goal = "harmless"
	// Applying: the server's applier runs, or was started and did not stop again at once. A relay log that it cannot read is fetched again
	// while others hold what is in it.
	Applying Goal = "applying"
	// Freed: no commit that waits for an acknowledgement keeps others from logging in at the server or holds up a clone; if one did,
	// clients were cut off, and the server is read-only.
	Freed Goal = "freed"
	// Killed: the server's guard has killed mysqld. In a fence, a server that is not certainly killed is fenced by SQL.
	Killed Goal = "killed"
	// Reconnected: the server's receiver has made a new connection to its source.
	Reconnected Goal = "reconnected"
	// Relaxed: the read-only server commits without syncs. The journal has noted that before.
	Relaxed Goal = "relaxed"
	// Durable: the server syncs each commit, and all that it executed is on disk. One that restarted while it was relaxed is doubted.
	Durable Goal = "durable"
	// Delayed: the server has a SOURCE_DELAY: the inventory's, its own, or this many seconds if the plan had to lift that.
	Delayed Goal = "delayed"
	// Dismissed: the server has ended its dump threads for a replica whose host is removed.
	Dismissed Goal = "dismissed"
)

// Step is one goal and the server that it is about. It is plain data.
type Step struct {
	Goal   Goal   `json:"goal"`
	Server string `json:"server,omitempty"`
	// Source is the other end, for caught-up, following and armed.
	Source string `json:"source,omitempty"`
	// Others are servers for which the goal is tried but not needed; for ackers, the new
	// set; for awake, the events that stay disabled; for dismissed, the replicas.
	Others []string `json:"others,omitempty"`
	// Floor is the set that the server must hold when the step is done; for burned, none
	// for that of Source.
	Floor topology.GTIDSet `json:"floor,omitzero"`
	// Ackers and Need, for revoked and fed: so many of these servers must be
	// stopped, or have been stopped and fed from. For ackers and acks, Need is how
	// many acknowledgements the master waits for. For delayed, it is SOURCE_DELAY in seconds.
	Ackers []string `json:"ackers,omitempty"`
	Need   int      `json:"need,omitempty"`
	// Silent are those of Ackers that did not answer when the plan was made. The steps revoked and fed ask them only
	// when the others are not enough, because each costs a second.
	Silent []string `json:"silent,omitempty"`
	// Except are transactions that fed does not ask for: somebody wrote them at a replica.
	Except topology.GTIDSet `json:"except,omitzero"`
	// Lossy lets fed go on without the servers that cannot be reached: a person accepted the loss.
	Lossy bool `json:"lossy,omitempty"`
	// Dead says of a disarmed step that a person answers for it: the server does not run.
	Dead bool `json:"dead,omitempty"`
	// Standing, Why and Until are the outcome of a standing step.
	Standing topology.Standing `json:"standing,omitempty"`
	Why      string            `json:"why,omitempty"`
	Until    time.Time         `json:"until,omitzero"`
	// Restoring, in a standing step, orders a restore: see topology.Server. Every other standing step ends that order.
	Restoring string `json:"restoring,omitempty"`
	// Process is the run of mysqld that a relaxed step is for. The journal notes it when it accepts the plan.
	Process string `json:"process,omitempty"`
	// Where is the place of the transactions that the server of a saved step has saved itself.
	Where string `json:"where,omitempty"`
	// Servers is the new seating of a seats step.
	Servers []topology.Server `json:"servers,omitempty"`
	// Lenient steps are given up after one failed try, noted, and left to the repair rules.
	Lenient bool `json:"lenient,omitempty"`
}

// String names the step in one line, as logs and the CLI print it.
func (s Step) String() string {
	var b strings.Builder
	b.WriteString(string(s.Goal))
	if s.Server != "" {
		b.WriteString(" " + s.Server)
	}
	switch {
	case s.Source != "" && s.Goal == Following:
		b.WriteString(" ← " + s.Source)
	case s.Source != "":
		b.WriteString(" with " + s.Source)
	}
	if len(s.Others) > 0 {
		fmt.Fprintf(&b, " {%s}", strings.Join(s.Others, ","))
	}
	if len(s.Ackers) > 0 {
		fmt.Fprintf(&b, ", %d of {%s}", s.Need, strings.Join(s.Ackers, ","))
	} else if s.Need > 0 {
		fmt.Fprintf(&b, " %d", s.Need)
	}
	if s.Standing != "" {
		b.WriteString(" " + string(s.Standing))
	}
	return b.String()
}

// Plan is the list of steps that brings one chain to its next shape. It is
// committed to the journal before its first effect.
type Plan struct {
	// ID is given by the journal, unique over all products.
	ID      uint64 `json:"id"`
	Product string `json:"product"`
	Kind    Kind   `json:"kind"`
	// Epoch is the epoch the chain has when the plan is done: the next one for a
	// promotion, the present one for anything else.
	Epoch uint64            `json:"epoch"`
	Rule  topology.RuleName `json:"rule,omitempty"` // the rule that asked for it
	Why   string            `json:"why"`
	Actor string            `json:"actor"` // failoverd, or the person's name
	// Via is the way by which a person asked: panel, cli or api.
	Via string `json:"via,omitempty"`
	// Scheduled says that this is the switchover which the journal kept until its time.
	Scheduled bool `json:"scheduled,omitempty"`
	// Rolling is the version of the rolling restart that made the plan, 0 for any other plan.
	Rolling uint64 `json:"rolling,omitempty"`
	// From and Target are the old and the new master of a promotion.
	From   string `json:"from,omitempty"`
	Target string `json:"target,omitempty"`
	// Seen is what the watchers saw of the master when a failover was planned.
	Seen []Witness `json:"seen,omitempty"`
	// Purpose tells the plan from others of its kind.
	Purpose Purpose `json:"purpose,omitempty"`
	// Protection says whether the chain was protected when the master of a failover failed. If it was not, Committed is what that
	// master was last seen to have executed. Both are for the history.
	Protection *topology.LastProtection `json:"protection,omitempty"`
	Committed  topology.GTIDSet         `json:"committed,omitzero"`
	// Loss is what a person accepted to lose, nil for every plan that loses nothing.
	Loss  *Loss  `json:"loss,omitempty"`
	Steps []Step `json:"steps"`
	// Commit is the index of the step that is the point of no return: once it may have begun, the plan cannot be
	// cancelled. len(Steps) when there is none.
	Commit int `json:"commit"`
	// Undo are the steps that take the chain back when the plan is given up before Commit.
	Undo []Step `json:"undo,omitempty"`
	// After is the chain once the commit step is done, nil when it stays.
	After *topology.Chain `json:"after,omitempty"`
}

// Disarms reports whether the plan switches semi-sync off at the server before it changes the server's standing.
func (p Plan) Disarms(server string) bool {
	for _, s := range p.Steps {
		if s.Goal == Standing && s.Server == server {
			return false
		}
		if s.Goal == Disarmed && s.Server == server && !s.Lenient {
			return true
		}
	}
	return false
}

// Loss is how much a forced failover, or a rebuild, may lose.
type Loss struct {
	// Known are transactions below the high-water mark that no reachable server holds.
	Known topology.GTIDSet `json:"known,omitzero"`
	// Absent are the ackers that may hold more and cannot be asked or stopped.
	Absent []string `json:"absent,omitempty"`
	// Restarted are the ackers that may have lost the end of their relay logs.
	Restarted []string `json:"restarted,omitempty"`
	// SeenAgo is how long ago the master was last probed: what it acknowledged
	// since then is not below the mark.
	SeenAgo topology.Duration `json:"seenAgo,omitempty"`
	// Reasons are the sentences that were accepted with a rebuild: what is lost by it, or
	// may be. Known is then what cannot be saved.
	Reasons []string `json:"reasons,omitempty"`
	// Store says that a backup would not lose some of it.
	Store bool `json:"store,omitempty"`
}

// Progress is a plan in the journal and how far it is.
type Progress struct {
	Plan Plan `json:"plan"`
	// Next is the first step not known to be done; it indexes Undo while Undoing.
	Next    int  `json:"next"`
	Undoing bool `json:"undoing,omitempty"`
	// AbortWhy says why the plan was given up.
	AbortWhy string `json:"abortWhy,omitempty"`
	// Notes has one entry per finished step.
	Notes []Note `json:"notes"`
}

// Note is the result of one finished step.
type Note struct {
	Step string `json:"step"`
	Text string `json:"text,omitempty"`
	// Ms is how long the step took, in milliseconds.
	Ms int64 `json:"ms"`
	// Failed marks a lenient step that was given up.
	Failed bool `json:"failed,omitempty"`
	// HighWater is what the step proved the next master to hold. It becomes part of the chain's high-water mark with the
	// promotion. The replicas of that master may lack some of it for a while and must not be promoted meanwhile.
	HighWater topology.GTIDSet `json:"highWater,omitzero"`
	// Cut is what a writable step found executed at the next master before it was opened,
	// or, when that was cut short and done again, with what it took since.
	Cut topology.GTIDSet `json:"cut,omitzero"`
	// Unacked marks a writable step that opened the next master before any acker was attached to it: its commits wait.
	Unacked bool `json:"unacked,omitempty"`
	// Errant is what a saved or harmless step found; Clone the latest clone that the server had
	// received then, "none" for none.
	Errant topology.GTIDSet `json:"errant,omitzero"`
	Clone  string           `json:"clone,omitempty"`
	// Saved is what a saved step has put away, nil for nothing.
	Saved *SavedTransactions `json:"saved,omitempty"`
	// Donor is the address that a cloned step found the data to come from.
	Donor string `json:"donor,omitempty"`
	// Process is the run of mysqld that a durable step found.
	Process string `json:"process,omitempty"`
	// Burned are the GTIDs that a sole or harmless step is about and a burned step took out of
	// use, and Absent the servers that could not be asked whether they hold them.
	Burned topology.GTIDSet `json:"burned,omitzero"`
	Absent []string         `json:"absent,omitempty"`
}

// Steps returns the plan's steps, or its undo steps while it is being undone.
func (p Progress) Steps() []Step {
	if p.Undoing {
		return p.Plan.Undo
	}
	return p.Plan.Steps
}

// Finished reports whether no step is left.
func (p Progress) Finished() bool { return p.Next >= len(p.Steps()) }

// MayHaveOpened reports whether the plan is at or past its point of no return.
func (p Progress) MayHaveOpened() bool { return !p.Undoing && p.Next >= p.Plan.Commit }

// Opened reports whether the plan has promoted its target.
func (p Progress) Opened() bool {
	return p.Plan.Kind.Promotes() && !p.Undoing && p.Next > p.Plan.Commit
}

// HandsOver reports whether the plan may have begun to take the writes from the present master, and has not promoted its target
// yet: no server is the writer meanwhile.
func (p Progress) HandsOver() bool {
	switch {
	case !p.Plan.Kind.Promotes() || p.Opened():
		return false
	case p.Undoing:
		return true
	}
	for _, s := range p.Plan.Steps[:min(p.Next+1, len(p.Plan.Steps))] {
		if s.Goal == Revoked || s.Goal == Closed || s.Goal == Fenced {
			return true
		}
	}
	return false
}
