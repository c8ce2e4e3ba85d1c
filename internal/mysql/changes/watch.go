package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// longestLook is how long the server is left alone between two looks at it. After its applier was started it is less.
	longestLook, shortestLook = 500 * time.Millisecond, 20 * time.Millisecond
	// answerTimeout bounds one look.
	answerTimeout = time.Minute
	// quietWait is how long a replay stands still before it says why.
	quietWait = 5 * time.Second
)

// threads is how a replaying server is at one moment.
type threads struct {
	executed            topology.GTIDSet
	receiving, applying bool
	receiverError       string
	// gtid is the transaction that has been executing longest, and state what its worker does. Both may be empty.
	gtid, state string
}

// watch returns when the server has executed all, or cannot. A replay that does not advance says what it waits for.
// It gives up after the player's patience, unless the server is at work: an ALTER TABLE may take hours.
func (r *replay) watch(ctx context.Context) error {
	total := r.History.GTIDs.Count()
	var done, sent int64
	advanced, wait := time.Now(), shortestLook
	for {
		t, err := r.look(ctx, wait)
		if err = cmp.Or(r.source.failure(), err); err != nil {
			return err
		}
		left := r.all.Minus(t.executed)
		if nowDone, nowSent := total-left.Count(), r.source.sent.Load(); nowDone != done || nowSent != sent && t.gtid == "" {
			done, sent, advanced = nowDone, nowSent, time.Now()
		}
		progress := binlog.ReplayProgress{Done: done, Total: total}
		what, atWork := t.waitsFor(r.source.complete.Load())
		still := time.Since(advanced)
		if still >= quietWait {
			progress.Waiting = fmt.Sprintf("waiting %s for %s", still.Truncate(quietWait), what)
		}
		if r.Progress != nil {
			r.Progress(progress)
		}
		wait = min(2*wait, longestLook)
		switch {
		case left.Empty():
			return nil
		case !t.applying:
			if err := r.goOn(ctx, t.executed); err != nil {
				return err
			}
			advanced, wait = time.Now(), shortestLook
		case !t.receiving:
			return fmt.Errorf("the server does not receive from %s, where this program listens: %s", r.source.listener.Addr(),
				cmp.Or(t.receiverError, "somebody stopped its replication"))
		case still > r.player.patience && !atWork:
			return fmt.Errorf("gave up after waiting %s for %s; %d of %d transactions are done", still.Round(time.Second), what, done, total)
		}
	}
}

// look waits so long for the end of the replay, and reads how the server is.
func (r *replay) look(ctx context.Context, wait time.Duration) (t threads, err error) {
	limited, cancel := context.WithTimeout(ctx, answerTimeout)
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
		return t, fmt.Errorf("the server did not answer within %s", answerTimeout)
	} else if err != nil {
		return t, err
	}
	t.executed, err = topology.ParseGTIDSet(executed)
	return t, err
}

// waitsFor names what a replay that stands still waits for, and says whether the server is at work.
func (t threads) waitsFor(allSent bool) (what string, atWork bool) {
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
