package reach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// handOverWrites is the central step of a switchover: it makes the old master read-only and waits until the target has executed everything.
// No client can write until the Writable step. It returns a history message.
func handOverWrites(ctx context.Context, s stepContext) (string, error) {
	info, old, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	heir, target, err := s.lookup(s.step.Source)
	if err != nil {
		return "", err
	}
	if s.step.SameResults {
		if err := checkSameResults(ctx, s, old, target); err != nil {
			return "", err
		}
	}
	if s.plan.Arms(s.step.Server) { // a source reads its newest log from the beginning before it sends anything to a new replica
		_ = target.RotateBinaryLog(ctx) // it only saves time
	}
	ended, err := awaitStatements(ctx, old, s.step.Within > 0)
	if err != nil {
		return "", err
	}
	announced, err := stopNewWork(ctx, s)
	if err != nil {
		return "", err
	}
	late, err := closeMaster(ctx, s, info, old)
	if err != nil {
		s.WithdrawSwitchover(s.chain.Product, s.chain.Epoch) // after a later failure the undo does it, when the master is writable again
		return "", err
	}
	if late != "" {
		ended = joinNotes(ended, "ended "+late)
	}
	if ended != "" {
		s.note.Doubt = doubtAfterKill(ctx, old)
	}
	var facts topology.Facts // no client can write meanwhile: only what is needed is asked for
	if facts.UUID, facts.Executed, err = old.Position(ctx); err == nil && facts.UUID != info.UUID {
		facts, err = old.Status(ctx)
	}
	if err != nil {
		return "", err
	}
	if err := checkMasterData(ctx, s, s.step.Server, facts); err != nil { // a power cut may have come since the plan was made
		return "", err
	}
	unblocked, err := awaitTarget(ctx, target, facts.Executed, s.step.Within)
	if err != nil {
		return "", fmt.Errorf("%s catching up: %w", s.step.Source, err)
	}
	var theirs topology.Facts
	if theirs.UUID, theirs.Executed, err = target.Position(ctx); err != nil {
		return "", err
	}
	if err := checkHarmless(ctx, target, heir.Name, s.chain.Errants().At(heir, theirs, facts)); err != nil { // written since the plan was made
		return "", err
	}
	s.noteHighWater(facts.Executed)
	return joinNotes(ended, announced, unblocked), nil
}

// stopNewWork has the proxies hold new connections for the master of a switchover. At a standby it ends the feed, which is that master's
// only client. It returns a history message.
func stopNewWork(ctx context.Context, s stepContext) (string, error) {
	if s.chain.Standby() {
		s.step.Lossy = true // the next master fetches it again
		return endFeed(ctx, s)
	}
	if s.chain.Site != nil {
		_ = s.holdAtPeer(ctx, topology.SignalCloses, peerHoldTimeout) // no guarantee depends on it
	}
	return s.AnnounceSwitchover(ctx, s.chain.Product, s.chain.Epoch), nil
}

// closeMaster makes the master of a switchover read-only, unless fresh probes show a reason against the switchover. old controls that
// master, and info is its journal entry.
// At a master that is being stopped, it ends the sessions that hold this up, and names them.
func closeMaster(ctx context.Context, s stepContext, info topology.Server, old Server) (string, error) {
	seen := probeInParallel(ctx, s, []string{s.step.Server, s.step.Source})
	if err := cmp.Or(seen[s.step.Server].err, seen[s.step.Source].err); err != nil {
		return "", err
	}
	if reasons := promote.SwitchoverBlockers(s.chain.Fitness(seen.facts()), s.step.Server, s.step.Source); len(reasons) > 0 {
		return "", promote.Refusal{Reasons: reasons}
	}
	unthrottle(ctx, info, old, seen[s.step.Server].facts) // the closing waits for commits
	// Short statements end by themselves.
	err := old.SetSuperReadOnly(ctx, true)
	if err == nil || s.step.Within == 0 || errors.Is(err, topology.ErrUnreachable) {
		return "", err
	}
	return old.ForceReadOnly(ctx)
}

// doubtAfterKill doubts a master at which statements were killed, unless all its tables roll back. What a killed statement has changed in
// a MyISAM table stays, and reaches no replica.
func doubtAfterKill(ctx context.Context, master Server) *topology.Suspicion {
	if tables, err := master.ForeignTables(ctx); err == nil && len(tables) == 0 {
		return nil
	}
	return &topology.Suspicion{Why: "statements were killed at its stop, and a table outside InnoDB may keep a part of their changes"}
}

// makeWritable makes the server writable. If that undoes a switchover, the proxies resume at once. It returns a history message.
func makeWritable(ctx context.Context, s stepContext) (string, error) {
	note, err := openServer(ctx, s)
	if err == nil && (s.plan.Kind == promote.Switchover && s.step.Server == s.plan.From || s.plan.Purpose == promote.HandsOverSite) {
		s.WithdrawSwitchover(s.chain.Product, s.chain.Epoch)
	}
	return note, err
}

// openServer makes the step's server writable, and records a new master's GTIDs in the step's result. It returns a history message.
func openServer(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	if s.plan.Kind.Promotes() && s.step.Server == s.plan.Target {
		s.note.Cut, s.note.Unacked = facts.Executed, s.plan.OpensWithoutAcker()
	}
	if s.chain.Standby() {
		_, err := keepClosed(ctx, s)
		return "stays read-only, as the master of a standby", err
	}
	open := !facts.SuperReadOnly && !facts.ReadOnly
	if !open && s.plan.Rule == topology.RuleMasterMoved { // such a plan only records a manual promotion
		return "was made read-only again, and stays so", nil // the rules judge it, and the server that was opened instead
	}
	if !open && !(s.plan.Kind.Promotes() && s.step.Server == s.plan.Target) { // that one was fed
		if err := checkMasterData(ctx, s, s.step.Server, facts); err != nil {
			return "", err
		}
	}
	if !facts.Open() && s.chain.Site != nil {
		if err := checkSiteMayWrite(ctx, s, server, facts); err != nil {
			return "", err
		}
	}
	// Where writes are acknowledged already, it is for acks alone to ask for fewer:
	// this step may be an old one, and the journal count on more by now.
	if need := s.acksNeeded(); !open || !promote.WaitsForMore(facts, need) {
		if err := setAckCount(ctx, server, facts, need); err != nil {
			return "", err
		}
	}
	if facts.Offline {
		if err := server.SetOffline(ctx, false); err != nil {
			return "", err
		}
	}
	if open {
		return "was open", nil
	}
	ended := ""
	if facts.WritesHeldBy != "" { // the backup of a replica
		if ended, err = server.Unblock(ctx); err != nil {
			return "", err
		}
	}
	return ended, server.SetSuperReadOnly(ctx, false)
}

// setAckCount makes commits at the server wait for this many acknowledgements.
func setAckCount(ctx context.Context, server Server, facts topology.Facts, acks int) error {
	if facts.Source.Enabled == (acks > 0) && (acks == 0 || (facts.Source.On && facts.Source.Acks == acks)) {
		return nil
	}
	return server.SetSourceSemiSync(ctx, acks)
}

// applyAckCount sets how many acknowledgements the master waits for. It runs before the journal changes if the number grows, and after if
// it shrinks.
func applyAckCount(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	return "", setAckCount(ctx, server, facts, s.step.Need)
}

// wakeEvents enables the scheduled events that replication left disabled at the step's server. It returns a history message.
func wakeEvents(ctx context.Context, s stepContext) (string, error) {
	server, err := s.stepServer()
	if err != nil || s.chain.Standby() {
		return "", err
	}
	if s.plan.Kind == promote.SiteChange { // TakenOver has read the peer's latest
		s.step.Others = s.chain.DisabledEvents
	}
	n, err := server.WakeEvents(ctx, s.step.Others)
	if err != nil || n == 0 {
		return "", err
	}
	return fmt.Sprintf("%d events run here now", n), nil
}

// acksNeeded returns how many acknowledgements the server waits for, once this plan is done.
func (s stepContext) acksNeeded() int {
	chain := s.chain
	if s.plan.After != nil && s.step.Server == s.plan.Target {
		chain = *s.plan.After
	}
	return chain.AcksAtMaster()
}

// publishChain publishes the chain's present topology.
func publishChain(ctx context.Context, s stepContext) (string, error) {
	if s.chain.HasRole(topology.SiteWriting) { // the standby publishes a new master too
		s.TellPeer(s.chain, s.chain.Site.WritingSignal())
	}
	return "", s.Publish(ctx, s.chain.Product)
}

// firstWritesGrace is how long a new master gets for its first writes before it is detached and replicas are repointed. Those steps sync
// tables and logs, and commits would queue behind them.
const firstWritesGrace = 200 * time.Millisecond

// detachFromSource removes the replication link of the step's server, and switches semi-sync off on its replica side.
func detachFromSource(ctx context.Context, s stepContext) (string, error) {
	if s.plan.Kind.Promotes() && !s.plan.OpensWithoutAcker() { // else the first writes wait for a later step
		if err := s.Pause(ctx, firstWritesGrace); err != nil {
			return "", err
		}
	}
	server, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	if facts.Link != nil { // before the flag changes, as in setReplicaSemiSync
		if err := server.StopReceiver(ctx); err != nil {
			return "", err
		}
	}
	if facts.ReplicaSemiSync {
		if err := server.SetReplicaSemiSync(ctx, false); err != nil {
			return "", err
		}
	}
	if facts.Link == nil {
		return "", nil
	}
	s.doubtSourceOfLateWrites(facts)
	if facts.Link.Delay > 0 { // what it received from its old source would come up hours later
		if _, err := forceDrain(ctx, server, nonAckerTimeout); err != nil {
			return "", err
		}
	}
	return "", server.ForgetSource(ctx)
}
