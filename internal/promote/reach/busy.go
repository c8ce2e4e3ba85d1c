package reach

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const (
	// catchUpLag is the lag that the target must reach before the master is made read-only, since writes stop for that long. It grows to
	// maxCatchUpLag, because some workloads have no shorter transactions.
	catchUpLag    = 100 * time.Millisecond
	maxCatchUpLag = time.Second
	// maxCatchUpTime ends a switchover whose target makes progress but does not catch up.
	maxCatchUpTime = time.Minute
	// A switchover delays commits by firstThrottle, then twice as long each time, up to gentleThrottle. After gentleFor
	// that limit rises by 50 ms a second, to the bound of all throttles.
	firstThrottle  = 25 * time.Millisecond
	gentleThrottle = 130 * time.Millisecond
	gentleFor      = 3 * time.Second
	// stuckAfter is how long a target may execute nothing before commits are no longer delayed for it.
	stuckAfter = 3 * time.Second
)

// catchUp waits until the server has executed what its source has. In a switchover, a master that is faster than the target is throttled
// meanwhile. The step that makes the master read-only ends the throttle, or else the leader's control loop does. If the master is being
// stopped, the step also ends what blocks the target's applier, and leaves the rest to the next step when its time is up. It returns a
// history message.
func catchUp(ctx context.Context, s stepContext) (string, error) {
	server, truth, err := s.probeSource(ctx)
	if err != nil {
		return "", err
	}
	if s.step.Server != s.plan.Target {
		return "", server.WaitExecuted(ctx, truth.Executed, catchUpTimeout)
	}
	info, source, err := s.lookup(s.step.Source)
	if err != nil {
		return "", err
	}
	var has gtidset.Set
	var ended []string
	wanted, delay := truth.Executed, switchoverDelay{master: source, info: info, now: truth.CommitDelay.Throttle(), usual: truth.Running}
	for waited, still := time.Duration(0), time.Duration(0); ; {
		within := min(catchUpLag+waited/20, maxCatchUpLag)
		if err := server.WaitExecuted(ctx, wanted, within); !errors.Is(err, topology.ErrNotYet) || ctx.Err() != nil {
			return joinNotes(append(ended, delay.note())...), err
		}
		_, now, err := server.Position(ctx)
		if err != nil {
			return "", err
		}
		if waited, still = waited+within, still+within; !now.Equal(has) {
			has, still = now, 0
		}
		if s.step.Within > 0 && waited >= blockedTimeout {
			who, _ := server.Unblock(ctx) // the step that closes the master tries again, and says why it failed
			if ended = append(ended, who); waited >= s.step.Within.Std() {
				left := fmt.Sprintf("%s left to be executed while no client writes", topology.Transactions(wanted.Minus(has).Count()))
				return joinNotes(append(ended, delay.note(), left)...), nil
			}
		}
		if still >= catchUpTimeout || waited >= maxCatchUpTime {
			left := fmt.Sprintf("%s still to be executed after %s", topology.Transactions(wanted.Minus(has).Count()), waited.Round(time.Second))
			return "", fmt.Errorf("%s. Try again when the master writes less; \"failoverd doctor %s\" checks the applier: %w",
				joinNotes(left, delay.note()), s.chain.Product, topology.ErrNotYet)
		}
		master, err := source.Status(ctx)
		if err != nil {
			return "", err
		}
		wanted = master.Executed
		delay.adjust(ctx, master, waited, still)
	}
}

// switchoverDelay is the commit delay with which a switchover lets its target catch up.
type switchoverDelay struct {
	master       Server
	info         topology.Server
	now, longest time.Duration
	usual        int  // the master's running sessions without the delay
	backedUp     bool // they have backed up, so that commits are not delayed again
}

// adjust sets the next delay. master is a fresh probe. waited and still are as for nextThrottle.
func (d *switchoverDelay) adjust(ctx context.Context, master topology.Facts, waited, still time.Duration) {
	if d.now == 0 {
		d.usual = max(d.usual, master.Running)
	}
	d.backedUp = d.backedUp || topology.BacksUp(master.Running, d.usual)
	next := nextThrottle(d.now, waited, still)
	if d.backedUp {
		next = 0
	}
	if next == d.now {
		return
	}
	setting := d.info.CommitDelay
	if next > 0 {
		setting = setting.Throttled(next)
	}
	// Without a delay the target may catch up all the same. A failed end of it is tried again.
	if d.master.SetCommitDelay(ctx, setting) == nil || next > 0 {
		d.now, d.longest = next, max(d.longest, next)
	}
}

// note says for the history what the delay was, or is empty.
func (d *switchoverDelay) note() string {
	if d.longest == 0 {
		return ""
	}
	note := fmt.Sprintf("commits at %s were delayed by up to %s", d.info.Name, d.longest.Round(time.Millisecond))
	if d.backedUp {
		note += ", until sessions backed up there"
	}
	return note
}

// nextThrottle returns the next commit delay while a switchover waits for its target. now is the present delay, waited the time waited so
// far, and still how long the target has made no progress.
func nextThrottle(now, waited, still time.Duration) time.Duration {
	switch {
	case still >= stuckAfter:
		return 0
	case still > 0:
		return now
	}
	limit := min(gentleThrottle+max(waited-gentleFor, 0)/20, topology.MaxThrottle)
	return min(max(2*now, firstThrottle), max(now, limit))
}

// unthrottle removes failoverd's commit delay if facts show one, and restores the operator's, which info (the server's journal entry) has.
func unthrottle(ctx context.Context, info topology.Server, server Server, facts topology.Facts) {
	if facts.CommitDelay.Throttle() > 0 {
		_ = server.SetCommitDelay(ctx, info.CommitDelay) // the controller does it again for as long as it sees the throttle
	}
}

// relaxSyncs lets the server execute its relay log without a disk sync for each commit, but only in the run of mysqld that the journal has
// recorded. It returns a history message.
func relaxSyncs(ctx context.Context, s stepContext) (string, error) {
	info, server, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	facts, err := server.Status(ctx)
	if err != nil || facts.Process != info.Relaxed || facts.Executed.Contains(facts.Held()) {
		return "", err
	}
	return "no sync for each commit until the relay log is executed", server.SetSyncs(ctx, false)
}

// restoreSyncs makes the server sync each commit again. It probes after the flush: only the run of mysqld that wrote without syncs can
// confirm that all is on disk. It returns a history message.
func restoreSyncs(ctx context.Context, s stepContext) (string, error) {
	info, server, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	if err := server.SetSyncs(ctx, true); err != nil {
		return "", err
	}
	if err := server.FlushLogs(ctx); err != nil {
		return "", err
	}
	facts, err := server.Status(ctx)
	if err != nil {
		return "", err
	}
	s.note.Process = facts.Process
	switch doubt := info.RelaxedDoubt(facts.Process); {
	case doubt == nil:
		return "", nil
	case s.plan.Kind.Promotes() && s.plan.Loss == nil:
		return "", errors.New(doubt.Why)
	default:
		return doubt.Why, nil
	}
}
