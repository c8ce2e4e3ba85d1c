package probe

import "github.com/failoverd/failoverd/internal/topology"

// ackWaitTracker tells from a source's semi-sync counters whether its commits wait for acknowledgements.
type ackWaitTracker struct {
	counts  topology.AckCounts // at the latest probe
	process string             // the run of mysqld that has counted them
	wasOn   bool               // semi-sync was on at the latest probe
	unasked int64              // the commits since an acknowledgement was last requested or waited for
	lapsed  bool               // see topology.SourceSemiSync.Lapsed
	// suspicious is true if the latest probe saw more commits than requests, so that commits may have stopped waiting just before it.
	suspicious bool
}

// update takes the next probe, and returns its semi-sync state with the findings Bypassed and Lapsed.
func (t *ackWaitTracker) update(f *topology.Facts) topology.SourceSemiSync {
	before := t.counts
	now := f.AckCounts
	wasReset := now.Passed < before.Passed || now.Fallbacks < before.Fallbacks // as by RESET BINARY LOGS AND GTIDS
	comparable := t.wasOn && f.Process == t.process && !wasReset
	t.counts = now
	t.process = f.Process
	t.wasOn = f.Source.On
	t.suspicious = false
	switch {
	case !f.Source.On && !f.Open() && f.Link == nil:
		// A master that has restarted is still alone with the commits that did not wait, so the finding stands until it is opened.
	case !f.Source.On:
		t.unasked = 0
		t.lapsed = t.lapsed || f.Open()
	case !comparable:
		t.unasked = 0
	case now.Fallbacks > before.Fallbacks:
		t.unasked = 0
		t.lapsed = true
	default:
		t.compare(before, now)
	}
	source := f.Source
	source.Bypassed = t.bypassed()
	source.Lapsed = t.lapsed
	return source
}

// compare judges the commits between two probes, during which semi-sync was on.
func (t *ackWaitTracker) compare(before, now topology.AckCounts) {
	passed := now.Passed - before.Passed
	unasked, asked := now.Unasked(before)
	if asked {
		t.unasked = 0
		t.lapsed = t.lapsed && passed == 0 // whoever has acknowledged a commit has all earlier ones
		t.suspicious = passed-(now.Requests-before.Requests) >= topology.MaxUnaskedCommits
		return
	}
	t.unasked += unasked
	t.lapsed = t.lapsed || t.bypassed()
	t.suspicious = unasked > 0 && !t.bypassed()
}

func (t *ackWaitTracker) bypassed() bool { return t.unasked > topology.MaxUnaskedCommits }
