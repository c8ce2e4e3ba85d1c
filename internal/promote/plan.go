package promote

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Kind is the kind of a Plan, such as a failover or a rebuild.
type Kind string

// The kinds of plan. They are a wire format: append, never rename.
const (
	Failover   Kind = "failover"   // the master is dead
	Switchover Kind = "switchover" // the master is alive and hands over
	Reopen     Kind = "reopen"     // the master is back, read-only: make it writable again
	Protect    Kind = "protect"    // semi-sync is not as it should be
	Reform     Kind = "reform"     // the set of ackers changes
	Mend       Kind = "mend"       // a replica follows the wrong source, or none
	Rejoin     Kind = "rejoin"     // a server that was out comes back
	Quarantine Kind = "quarantine" // a server holds what the chain does not
	Fence      Kind = "fence"      // a server that is not the master is writable
	Publish    Kind = "publish"    // the published topology file is out of date
	Raise      Kind = "raise"      // a slave and the candidate swap roles
	Rebuild    Kind = "rebuild"    // a server's data is replaced by a clone of another's
	Maintain   Kind = "maintain"   // a server leaves rotation for a person's work
	SiteChange Kind = "site"       // the role of a site with a peer changes
)

// Promotes reports whether a plan of this kind changes the master.
func (k Kind) Promotes() bool { return k == Failover || k == Switchover }

// Goal is the kind of a step: a state to reach, not a command. Goals are a wire
// format: append, never rename.
type Goal string

// The goals, each with the state in which it holds.
const (
	// Revoked: IO thread and semi-sync are off at the target and at N−W+1 of the N recorded ackers, so the old master cannot get the W
	// acknowledgements that it waits for. Others are stopped as well where they answer.
	Revoked Goal = "revoked"
	// Drained: the server has executed all that its relay log holds; its SQL thread runs.
	Drained Goal = "drained"
	// Fed: the server has fetched all that N−W+1 stopped ackers with intact relay logs hold, all that other reachable survivors hold, and the
	// high-water mark.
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
	// Published: the watchers serve the chain, as the journal has it, to topology subscribers; the object store is updated later.
	Published Goal = "published"
	// Detached: the server has no source and offers no acknowledgements.
	Detached Goal = "detached"
	// Following: the server is read-only, holds nothing that the chain lacks, and replicates from the source.
	Following Goal = "following"
	// Fenced: the server acknowledges nothing: clients were cut, semi-sync is off, it is read-only.
	Fenced Goal = "fenced"
	// Ackers: the journal's acker set is as given.
	Ackers Goal = "ackers"
	// Standing: the journal's standing of the server (whether it is in rotation) is as given.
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
	// NotHeldElsewhere: no other server that can be asked holds what the rebuilt server held and its chain did not.
	// Servers that cannot be asked are checked when they return.
	NotHeldElsewhere Goal = "sole"
	// Burned: empty transactions are committed under a rebuilt server's old errant GTIDs, so that the server cannot assign them again.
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
	// SemiSyncReset: the master has forgotten its acknowledgements. Semi-sync is off, and the master is read-only if that was possible.
	SemiSyncReset Goal = "semi-sync-reset"
	// Killed: the server's guard has killed mysqld. In a fence, a server that is not certainly killed is fenced by SQL.
	Killed Goal = "killed"
	// Reconnected: the server's receiver has made a new connection to its source.
	Reconnected Goal = "reconnected"
	// Relaxed: the read-only server commits without syncs. The journal has noted that before.
	Relaxed Goal = "relaxed"
	// Durable: the server syncs each commit, and all that it executed is on disk. One that restarted while it was relaxed is doubted.
	Durable Goal = "durable"
	// Alike: the next master has the values of the old one that change results.
	Alike Goal = "alike"
	// Delayed: the server has a SOURCE_DELAY: the inventory's, its own, or this many seconds if the plan had to lift that.
	Delayed Goal = "delayed"
	// Dismissed: the server has ended its dump threads for a replica whose host is removed.
	Dismissed Goal = "dismissed"
	// Skipped: the quarantined server counts transactions as executed that its source has in no binary log, so that it may connect.
	Skipped Goal = "skipped"
	// FeedRunning: the standby's master replicates from this host of the peer.
	FeedRunning Goal = "feed-running"
	// FeedStopped: the server receives nothing from the peer.
	FeedStopped Goal = "feed-stopped"
	// FeedEnded: the server has executed what its feed received, and has no feed.
	FeedEnded Goal = "feed-ended"
	// PeerCaughtUp: the peer could take over, and is close behind the master.
	PeerCaughtUp Goal = "peer-caught-up"
	// HandedOver: the master is read-only, the peer has executed all of it, and the journal says that this site is the standby.
	HandedOver Goal = "handed-over"
	// BatonCommitted: the master has executed the baton.
	BatonCommitted Goal = "baton-committed"
	// PeerOpened: the peer's master is writable, and the journal has it as the far writer.
	PeerOpened Goal = "peer-opened"
	// PeerDrained: the foreign peer is read-only, and the master has executed all of it.
	PeerDrained Goal = "peer-drained"
	// TakenOver: the master has the baton, its first acker has everything, and the journal says that this site writes.
	TakenOver Goal = "taken-over"
	// SiteFenced: the journal says that this site is fenced.
	SiteFenced Goal = "site-fenced"
	// SurplusRead: it is known whether what the server has and the peer lacks changed data.
	SurplusRead Goal = "surplus-read"
	// PeerClonable: a clone of the peer's host Source would work, and have all its rows.
	PeerClonable Goal = "peer-clonable"
	// PeerCloned: the master's data is a clone of the peer's.
	PeerCloned Goal = "peer-cloned"
	// Rejoined: the master has nothing that the peer lacks, and the journal says that this site is the standby.
	Rejoined Goal = "rejoined"
	// Unlinked: a standby's replica has no source, so that it gets no test data.
	Unlinked Goal = "unlinked"
	// OpenForTests: the master of a site in an exercise is writable, and nothing replicates from it.
	OpenForTests Goal = "open-for-tests"
)

// Step is one step of a plan: a goal and the server that must reach it. It is plain data.
type Step struct {
	Goal   Goal   `json:"goal"`
	Server string `json:"server,omitempty"`
	// Source is the server's replication source, for the goals CaughtUp, Following and Armed.
	Source string `json:"source,omitempty"`
	// Others lists further servers at which the goal is tried but not required. For the goal Ackers it is the new acker set, for Awake the
	// events that stay disabled, and for Dismissed the replicas.
	Others []string `json:"others,omitempty"`
	// Floor is the GTID set that the server must hold when the step is done. For NotHeldElsewhere and Burned, empty means the
	// old errant GTIDs of a rebuilt server.
	Floor gtidset.Set `json:"floor,omitzero"`
	// Ackers are for the goals Revoked and Fed, and Need is how many of them must be stopped, or stopped and fetched from. For Ackers and
	// Acks, Need is how many acknowledgements the master waits for. For Delayed, it is SOURCE_DELAY in seconds.
	Ackers []string `json:"ackers,omitempty"`
	Need   int      `json:"need,omitempty"`
	// Silent lists the servers in Ackers that did not answer when the plan was made. Revoked and Fed steps ask them only if the others are not
	// enough, because each costs a second.
	Silent []string `json:"silent,omitempty"`
	// Agreed lists the servers that a Fed step uses in spite of errant rows or a doubt: an operator consented.
	Agreed []string `json:"agreed,omitempty"`
	// Doubt is why the server's data cannot be trusted once the step has begun. The journal records it when it accepts the plan.
	Doubt *topology.Suspicion `json:"doubt,omitempty"`
	// Lossy lets a Fed step finish without the unreachable servers: an operator accepted the loss.
	Lossy bool `json:"lossy,omitempty"`
	// Dead is true in a Disarmed step if an operator has stated that the server does not run.
	Dead bool `json:"dead,omitempty"`
	// Standing, Why and Until are the values that a Standing step records for the server.
	Standing topology.Standing `json:"standing,omitempty"`
	Why      string            `json:"why,omitempty"`
	Until    time.Time         `json:"until,omitzero"`
	// Restoring requests a restore from a backup in a Standing step: it is the server_uuid of the data directory to restore into.
	// Every other Standing step cancels that request.
	Restoring string `json:"restoring,omitempty"`
	// Process identifies the run of mysqld that a Relaxed step is for. The journal records it when it accepts the plan.
	Process string `json:"process,omitempty"`
	// Where is the location of the transactions of a Saved step, if the server has saved them itself.
	Where string `json:"where,omitempty"`
	// Servers lists the servers with their new seats, for a Seats step.
	Servers []topology.Server `json:"servers,omitempty"`
	// Within is how long a CaughtUp or Closed step waits for the target when the master is being stopped. Such a step ends the sessions
	// that hold it up.
	Within topology.Duration `json:"within,omitempty"`
	// Settings are the values that an Alike step gives to the server.
	Settings []topology.Setting `json:"settings,omitempty"`
	// SameResults lets a Closed step refuse a target whose settings give other results than the master's.
	SameResults bool `json:"sameResults,omitempty"`
	// Baton is the one that a step between two sites commits or records.
	Baton topology.Baton `json:"baton,omitzero"`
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

// Plan is the list of steps that carries out one change of a chain, such as a failover. It is committed to the journal before any step
// runs.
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
	// Scheduled is true for a switchover that was scheduled in advance.
	Scheduled bool `json:"scheduled,omitempty"`
	// Rolling is the version of the rolling restart that made the plan, 0 for any other plan.
	Rolling uint64 `json:"rolling,omitempty"`
	// From and Target are the old and the new master of a promotion.
	From   string `json:"from,omitempty"`
	Target string `json:"target,omitempty"`
	// Far is the address of the peer's master, if it was known when a SiteChange was planned.
	Far string `json:"far,omitempty"`
	// Site is the site as it was when a promotion or a SiteChange was planned, if the product has a peer.
	Site *topology.Site `json:"site,omitempty"`
	// Seen is what the watchers saw of the master when a failover was planned.
	Seen []Witness `json:"seen,omitempty"`
	// Purpose distinguishes the plan from others of the same Kind.
	Purpose Purpose `json:"purpose,omitempty"`
	// Protection says whether the chain was protected when the master of a failover failed. If it was not, Committed is what that
	// master was last seen to have executed. Both are for the history.
	Protection *topology.LastProtection `json:"protection,omitempty"`
	Committed  gtidset.Set              `json:"committed,omitzero"`
	// Differs names the tables in which the old master of a promotion had other data than its replicas, as in " in `shop`.`t`".
	Differs string `json:"differs,omitempty"`
	// Unproved says why the target of a promotion was not known to have the old master's data, or is "".
	Unproved string `json:"unproved,omitempty"`
	// Loss is the data loss that an operator accepted. It is nil for a plan that loses nothing.
	Loss  *Loss  `json:"loss,omitempty"`
	Steps []Step `json:"steps"`
	// Commit is the index of the step that is the point of no return: once it may have begun, the plan cannot be
	// cancelled. len(Steps) when there is none.
	Commit int `json:"commit"`
	// Undo are the steps that take the chain back when the plan is given up before Commit.
	Undo []Step `json:"undo,omitempty"`
	// After is the state of the chain once the step at Commit is done. It is nil if the plan does not replace that state.
	After *topology.Chain `json:"after,omitempty"`
}

// Disarms reports whether the plan switches semi-sync off at the server before it changes whether the server is in rotation.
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

// Loss describes the data that a forced failover, or a rebuild, may lose.
type Loss struct {
	// Stakes are the quarantined and doubted servers that a failover uses, the target first. All others are doubted afterwards.
	Stakes []topology.Stake `json:"stakes,omitempty"`
	// Kept is true if the failover keeps every acknowledged transaction all the same. The fields below are empty then.
	Kept bool `json:"kept,omitempty"`
	// Known holds the transactions that the master was seen to commit and that no reachable server has.
	Known gtidset.Set `json:"known,omitzero"`
	// Absent lists the ackers that may hold more, and can be neither queried nor stopped.
	Absent []string `json:"absent,omitempty"`
	// Restarted are the ackers that may have lost the end of their relay logs.
	Restarted []string `json:"restarted,omitempty"`
	// SeenAgo is how long ago the master was last probed. Known does not cover what the master acknowledged since.
	SeenAgo topology.Duration `json:"seenAgo,omitempty"`
	// Reasons are the warnings that the operator accepted for a rebuild. Known then holds the transactions that cannot be saved.
	Reasons []string `json:"reasons,omitempty"`
	// Store is true if a restore from a backup would avoid some of the loss.
	Store bool `json:"store,omitempty"`
	// Own is true if the operator was told that a rebuild may erase data which only that server has.
	Own bool `json:"own,omitempty"`
}

// Progress is a running plan as the journal has it, with how far it has got.
type Progress struct {
	Plan Plan `json:"plan"`
	// Next is the first step not known to be done; it indexes Undo while Undoing.
	Next    int  `json:"next"`
	Undoing bool `json:"undoing,omitempty"`
	// AbortWhy is the reason why the plan was aborted.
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
	// Failed is true if an optional step (Step.Lenient) failed and was skipped.
	Failed bool `json:"failed,omitempty"`
	// HighWater holds the GTIDs that the step proved the next master to have. The promotion adds them to the chain's high-water mark. That
	// master's replicas may lack some of them for a while, and must not be promoted meanwhile.
	HighWater gtidset.Set `json:"highWater,omitzero"`
	// Cut is what the next master had executed when a Writable step was about to make it writable. If the step was interrupted and repeated,
	// it includes the writes since.
	Cut gtidset.Set `json:"cut,omitzero"`
	// Unacked is true if a Writable step made the next master writable before it had an acker, so that its commits wait.
	Unacked bool `json:"unacked,omitempty"`
	// Errant holds the transactions that a Saved or Harmless step found. Clone identifies the latest clone that the server had received by
	// then, or is "none".
	Errant gtidset.Set `json:"errant,omitzero"`
	Clone  string      `json:"clone,omitempty"`
	// Filtered holds those of Errant whose rows a filter may have kept out of the server's binary log.
	Filtered gtidset.Set `json:"filtered,omitzero"`
	// Saved describes the transactions that a Saved step stored, or is nil.
	Saved *SavedTransactions `json:"saved,omitempty"`
	// Doubt is why a server may have other rows than servers with the same GTIDs. Doubted names it, unless it is the step's server.
	Doubt   *topology.Suspicion `json:"doubt,omitempty"`
	Doubted string              `json:"doubted,omitempty"`
	// Unread holds the transactions that a SurplusRead step found only in the feed's relay log.
	Unread gtidset.Set `json:"unread,omitzero"`
	// FarWriter is the peer's master that a PeerOpened step found.
	FarWriter topology.FarWriter `json:"farWriter,omitzero"`
	// Events are the scheduled events that a TakenOver step found to be disabled at the peer, or nil if that is not known.
	Events []string `json:"events,omitzero"`
	// Donor is the address of the server that a Cloned step copied from.
	Donor string `json:"donor,omitempty"`
	// Process identifies the run of mysqld that a Durable step found.
	Process string `json:"process,omitempty"`
	// Burned holds the GTIDs that a NotHeldElsewhere or Harmless step checked, that a Burned step took out of use, or whose burn a Cloned
	// step undid. Absent lists the servers that could not be asked whether they hold them.
	Burned gtidset.Set `json:"burned,omitzero"`
	Absent []string    `json:"absent,omitempty"`
}

// Reading returns what a Harmless or SurplusRead step has found.
func (n Note) Reading() topology.Reading {
	return topology.Reading{Harmless: n.Burned, Errant: n.Errant, Filtered: n.Filtered, Unread: n.Unread, Absent: n.Absent}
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

// MayHaveOpened reports whether the plan is at or past its point of no return, so that a new master may be writable.
func (p Progress) MayHaveOpened() bool { return !p.Undoing && p.Next >= p.Plan.Commit }

// Opened reports whether the plan has promoted its target.
func (p Progress) Opened() bool {
	return p.Plan.Kind.Promotes() && !p.Undoing && p.Next > p.Plan.Commit
}

// HandsOver reports whether the plan is between two masters: it may have stopped writes at the old one, and has not yet promoted its
// target.
func (p Progress) HandsOver() bool {
	switch {
	case !p.Plan.Kind.Promotes() || p.Opened():
		return false
	case p.Undoing:
		return true
	}
	begun := p.Plan.Steps[:min(p.Next+1, len(p.Plan.Steps))]
	return slices.ContainsFunc(begun, func(s Step) bool { return s.Goal == Revoked || s.Goal == Closed || s.Goal == Fenced })
}

// Arms reports whether the plan makes the named server an acker.
func (p Plan) Arms(name string) bool { return p.has(Armed, name) }

// has reports whether the plan has a step with this goal at the named server.
func (p Plan) has(goal Goal, name string) bool {
	return slices.ContainsFunc(p.Steps, func(step Step) bool { return step.Goal == goal && step.Server == name })
}
