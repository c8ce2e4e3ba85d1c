package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const (
	// maxProbeInterval and minProbeInterval bound the wait between two probes of the server. It is shortest after the applier starts.
	maxProbeInterval, minProbeInterval = 500 * time.Millisecond, 20 * time.Millisecond
	// probeTimeout limits one probe.
	probeTimeout = time.Minute
	// stallReportDelay is how long a replay makes no progress before it reports why.
	stallReportDelay = 5 * time.Second
)

// replayStatus is the state of a replaying server's replication threads at one moment.
type replayStatus struct {
	executed            gtidset.Set
	receiving, applying bool
	receiverError       string
	// gtid is the transaction that has been executing longest, and state is its worker's processlist state. Both may be empty.
	gtid, state string
}

// awaitEnd returns when the server has executed the whole history, or cannot. It reports what a stalled replay waits for, and gives
// up after the Player's idleTimeout, unless the server is working: an ALTER TABLE may take hours.
func (r *replay) awaitEnd(ctx context.Context) error {
	total := r.History.GTIDs.Count()
	var done, sent int64
	advanced, wait := time.Now(), minProbeInterval
	for {
		t, err := r.probe(ctx, wait)
		if err = cmp.Or(r.source.failure(), err); err != nil {
			return err
		}
		left := r.all.Minus(t.executed)
		if nowDone, nowSent := total-left.Count(), r.source.sent.Load(); nowDone != done || nowSent != sent && t.gtid == "" {
			done, sent, advanced = nowDone, nowSent, time.Now()
		}
		progress := binlog.ReplayProgress{Done: done, Total: total}
		what, atWork := t.describeWait(r.source.complete.Load())
		still := time.Since(advanced)
		if still >= stallReportDelay {
			progress.Waiting = fmt.Sprintf("waiting %s for %s", still.Truncate(stallReportDelay), what)
		}
		if r.Progress != nil {
			r.Progress(progress)
		}
		wait = min(2*wait, maxProbeInterval)
		switch {
		case left.Empty():
			return nil
		case !t.applying:
			if err := r.resumeApplier(ctx, t.executed); err != nil {
				return err
			}
			advanced, wait = time.Now(), minProbeInterval
		case !t.receiving:
			return fmt.Errorf("the server does not receive from %s, where this program listens: %s", r.source.listener.Addr(),
				cmp.Or(t.receiverError, "somebody stopped its replication"))
		case still > r.player.idleTimeout && !atWork:
			return fmt.Errorf("gave up after waiting %s for %s; %d of %d transactions are done", still.Round(time.Second), what, done, total)
		}
	}
}

// probe waits up to wait for the replay to end, then reads the server's replication state.
func (r *replay) probe(ctx context.Context, wait time.Duration) (t replayStatus, err error) {
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var late int
	var version, executed string
	err = r.db.QueryRowContext(limited, waitExecutedSQL, r.all.String(), wait.Seconds()).Scan(&late)
	if err == nil {
		err = r.db.QueryRowContext(limited, threadsSQL).Scan(&t.receiving, &t.receiverError, &t.applying, &t.gtid, &t.state)
	}
	if err == nil { // last, so that it has all that a stopped applier did
		err = r.db.QueryRowContext(limited, serverSQL).Scan(&version, &executed)
	}
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return t, fmt.Errorf("the server did not answer within %s", probeTimeout)
	} else if err != nil {
		return t, err
	}
	t.executed, err = gtidset.Parse(executed)
	return t, err
}

// describeWait returns what a stalled replay waits for, and whether the server is executing a transaction. allSent is true if the server
// was sent the whole binary log.
func (t replayStatus) describeWait(allSent bool) (what string, atWork bool) {
	state := strings.ToLower(t.state)
	switch {
	case t.gtid != "" && strings.HasPrefix(state, "waiting for") && strings.HasSuffix(state, " lock"):
		return fmt.Sprintf("another session of the server, which blocks transaction %s (%s)", t.gtid, t.state), false
	case t.gtid != "" && (allSent || !strings.HasPrefix(state, "waiting for an event")):
		return fmt.Sprintf("the server to execute transaction %s (%s)", t.gtid, t.state), true
	case allSent:
		return "the server, which was sent the whole binary log", false
	}
	return "the store to give the next segment of the binary log", false
}
