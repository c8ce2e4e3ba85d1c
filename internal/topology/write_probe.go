package topology

import (
	"cmp"
	"errors"
)

// ErrWriteProbeUnusable says that the table of the write probes is missing, or that the probe account may not write it.
var ErrWriteProbeUnusable = errors.New("the write probes cannot use their table")

// BeatFailure says why a writable master answers a watcher's write probes with an error.
type BeatFailure struct {
	// Error is the text of the latest error.
	Error string `json:"error,omitempty"`
	Locks
}

// Locks names the sessions for which a write probe has waited in vain. A field is empty if there is no such session.
type Locks struct {
	// Global holds or requests the global read lock, and itself waits for the statement of Awaited.
	Global  string `json:"global,omitempty"`
	Awaited string `json:"awaited,omitempty"`
	// Table has locked the table of the write probes, which stops no other write.
	Table string `json:"table,omitempty"`
}

// LockWaitError is the error of a write probe that has waited too long for a lock.
type LockWaitError struct {
	Locks
	Err error
}

// Error returns MySQL's text.
func (e *LockWaitError) Error() string { return e.Err.Error() }

// Unwrap returns MySQL's error.
func (e *LockWaitError) Unwrap() error { return e.Err }

// beatFailure returns why the write probes fail, if they do for a majority or for all watchers that reach the master. One alone may wait
// for the row of its own lost write.
func (p *Assessment) beatFailure() (f BeatFailure) {
	failing := 0
	for _, v := range p.fresh {
		if s := v.Sightings[p.master.Name]; s.Contact == Answered && s.BeatFailure.Error != "" {
			f, failing = cmp.Or(f, s.BeatFailure), failing+1
		}
	}
	if p.Chain.InForce().WriteProbe == 0 || failing < min(p.quorum(), p.seen[p.master.Name].answered) {
		return BeatFailure{}
	}
	return f
}

// noBeatCommitted reports whether watchers write probes at the master, and the latest of none has committed.
func (p *Assessment) noBeatCommitted() (none bool) {
	for _, v := range p.fresh {
		s := v.Sightings[p.master.Name]
		if s.Contact == Answered && s.Beat == Yes {
			return false
		}
		none = none || s.Beat == No
	}
	return none && p.Chain.InForce().WriteProbe > 0
}

// withAwaited names the session of the global read lock together with the one for which that waits.
func (l Locks) withAwaited(holder string) string {
	if l.Awaited == "" {
		return holder
	}
	return holder + ", which waits for " + l.Awaited
}
