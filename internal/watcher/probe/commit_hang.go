package probe

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// hangingAfter is how long a session must have been committing before its commit counts as hanging.
const hangingAfter = 5 * time.Second

// ignoreFalseHangs clears the hanging commits in the latest probe (is) if the server has committed since the previous probe (was). MySQL
// shows only the age of the whole statement or transaction, so a long one looks like a hang even if its commit is instant. Commits that
// wait for a semi-sync acknowledgement stay counted: on a slow network, some end while others wait.
func ignoreFalseHangs(was, is *topology.Facts) *topology.Facts {
	if was == nil || is.HangingCommits == 0 || is.Source.Waiting > 0 || was.Executed.Equal(is.Executed) {
		return is
	}
	moved := *is // facts may be shared
	moved.HangingCommits = 0
	return &moved
}

// commitHangTracker measures how long commits have been hanging at a master. It uses only status probes, and needs no heartbeat writes.
type commitHangTracker struct {
	since time.Time // zero while no commit hangs
	// movedAt is the start time of the latest probe that saw a new commit.
	movedAt time.Time
}

// recordProbe updates when commits began to hang. is and at are the latest probe's result and time; was and wasAt are those of the previous
// probe. was is nil at first.
func (h *commitHangTracker) recordProbe(was, is *topology.Facts, wasAt, at time.Time) {
	moved := was != nil && !was.Executed.Equal(is.Executed)
	if moved {
		h.movedAt = at
	}
	switch {
	case is.Link != nil && !is.Open():
		h.since = time.Time{}
	case !is.Open() || is.Offline: // closing the master ends the sessions that hang, and not the outage
	case moved || is.HangingCommits == 0 && is.Source.Waiting == 0 && is.WritesHeldBy == "":
		h.since = time.Time{}
	case !h.since.IsZero():
	case is.HangingCommits > 0:
		if h.since = at.Add(-hangingAfter); h.since.Before(h.movedAt) { // the session's time includes its statement
			h.since = h.movedAt
		}
	case was != nil && was.Source.Waiting > 0: // at a busy master, every single probe finds some that wait
		h.since = wasAt
	case is.WritesHeldBy != "":
		h.since = at
	}
}

// duration returns how long commits have been hanging, or 0.
func (h *commitHangTracker) duration(now time.Time) time.Duration {
	if h.since.IsZero() {
		return 0
	}
	return now.Sub(h.since)
}
