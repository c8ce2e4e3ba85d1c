package probe

import (
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Observation is what one watcher knows of one server, derived from pings, status probes and heartbeats. It does no I/O and has no clock,
// so the prober and the simulator run the same code.
type Observation struct {
	contact           topology.Contact // how the server answered the latest ping
	err               string
	pinged            bool            // false if a status probe replaced the latest ping
	missedSince       time.Time       // when the first unanswered ping was sent; zero while the server answers
	facts             *topology.Facts // the latest status probe's result
	factsAt           time.Time
	failedProbes      int       // the number of consecutive status probes that failed
	probedAt          time.Time // when the latest status probe began or, if it failed, ended
	waitedSince       time.Time // when probes first saw the same commits wait for an acknowledgement; zero if none waits
	manualChangeSince time.Time // the last probe before an operator made the server read-only or stopped it; else zero
	readsHeldSince    time.Time // when a probe first saw reads wait for a table; zero once no session waits for one
	movedAt           time.Time // the latest probe that saw commits advance or wait for an acknowledgement
	hang              commitHangTracker
	queue             queueTracker
	flush             flushMeter
	ackWaits          ackWaitTracker
	sourceSilence     sourceSilenceMeter // how long the replica has heard nothing from its source
	inflow            receiveRateMeter
	answeredAt        time.Time            // when the latest ping ended
	timeouts          int                  // the number of consecutive status probes that timed out
	skips             skipDetector         // what the applier has passed over
	pace              topology.Pace        // how fast the server executes transactions
	beatEvery         time.Duration        // the heartbeat interval; 0 while heartbeats are off
	beatSince         time.Time            // when the oldest uncommitted heartbeat was sent; zero if there is none
	beatRefused       string               // the error text if the server cannot take heartbeat writes
	beatFailure       topology.BeatFailure // why the latest heartbeat was not committed
	beatCommitted     bool                 // the latest answered heartbeat was committed, and the server was not seen read-only since
	failedBeats       int                  // the number of consecutive heartbeats that the writable server answered with an error
}

// Contact returns how the server answered the latest ping, or "" before the first one has ended.
func (o *Observation) Contact() topology.Contact { return o.contact }

// RecordPing records the result of a ping, and reports whether the contact state changed. err is the ping's error text, and sent is when
// the ping was sent.
func (o *Observation) RecordPing(contact topology.Contact, err string, sent, now time.Time) (changed bool) {
	was := o.contact
	o.contact, o.err, o.pinged, o.answeredAt = contact, err, true, now
	switch {
	case !contact.Missed():
		o.missedSince = time.Time{}
		if was.Missed() && !o.beatSince.IsZero() { // what the network held back says nothing of the server
			o.beatSince = now
		}
	case o.missedSince.IsZero():
		o.missedSince = sent
	}
	if contact != topology.Answered {
		o.timeouts = 0
	}
	return was != contact
}

// ProbeDue reports whether the next status probe is due; every is the normal interval. The probe is due sooner while commits wait for an
// acknowledgement, seem not to wait at all, or a large transaction arrives.
func (o *Observation) ProbeDue(now time.Time, every time.Duration) bool {
	if f := o.facts; f != nil && (f.Source.Waiting > 0 || f.Link != nil && f.Link.Bytes > 0 && f.Link.Silence < topology.TransferPause) {
		every = stalledProbeInterval
	}
	if o.ackWaits.suspicious {
		every = stalledProbeInterval
	}
	return now.Sub(o.probedAt) >= every
}

// TrySkipPing reports whether a due status probe may replace the next ping, and records the attempt. A reply within QuickProbeTimeout shows
// that the server is alive; otherwise the ping is sent after all. So only pings change the reachability, and no two in a row are skipped.
func (o *Observation) TrySkipPing() bool {
	spare := o.pinged && o.contact == topology.Answered && o.failedProbes == 0
	o.pinged = false
	return spare
}

// RecordProbe records the result of a status probe that began at the given time.
func (o *Observation) RecordProbe(facts *topology.Facts, began time.Time) {
	committed := o.facts == nil || !o.facts.Executed.Equal(facts.Executed)
	o.flush.update(facts.LogWritten, facts.LogWriters, committed, began)
	facts = shareable(facts, o.ackWaits.update(facts))
	if !facts.Open() { // which explains the errors of the heartbeats
		o.failedBeats, o.beatCommitted = 0, false
	}
	facts = ignoreFalseHangs(o.facts, facts)
	o.hang.recordProbe(o.facts, facts, o.factsAt, began)
	switch {
	case facts.Source.Waiting == 0:
		o.waitedSince = time.Time{}
	case o.waitedSince.IsZero() || committed:
		o.waitedSince = began
	}
	switch {
	case facts.TableWaits.All == 0:
		o.readsHeldSince = time.Time{}
	case facts.TableWaits.Reads > 0 && o.readsHeldSince.IsZero():
		o.readsHeldSince = began
	}
	if committed || facts.Source.Waiting > 0 {
		o.movedAt = began
	}
	facts.Link = o.inflow.update(o.sourceSilence.corrected(facts.Link, began), began)
	facts.Link = o.skips.update(facts, began)
	facts = o.withRates(facts, began)
	switch apart := began.Sub(o.factsAt); {
	case !facts.ByHand(o.facts, topology.Duration(apart), !o.manualChangeSince.IsZero()):
		o.manualChangeSince = time.Time{}
	case o.manualChangeSince.IsZero():
		o.manualChangeSince = o.factsAt
	}
	o.facts, o.factsAt, o.probedAt, o.failedProbes, o.timeouts = facts, began, began, 0, 0
}

// shareable returns the facts with this semi-sync state, and without the counters. What changes at every probe would have the watchers
// send each other all facts every time.
func shareable(facts *topology.Facts, source topology.SourceSemiSync) *topology.Facts {
	if facts.LogWritten == 0 && facts.AckCounts == (topology.AckCounts{}) && facts.Source == source {
		return facts
	}
	shared := *facts
	shared.LogWritten = 0
	shared.LogWriters = 0
	shared.AckCounts = topology.AckCounts{}
	shared.Source = source
	return &shared
}

// withRates returns a copy of the facts with the commit rate and relay log drain time, which take several probes to measure.
func (o *Observation) withRates(facts *topology.Facts, at time.Time) *topology.Facts {
	rate, drain := o.pace.Observe(facts, at)
	if rate == 0 && drain == 0 {
		return facts
	}
	paced := *facts
	if paced.Rate = rate; drain > 0 {
		link := *facts.Link
		link.Drain, link.Standstill, paced.Link = drain, o.pace.Standstill(at), &link
	}
	return &paced
}

// RecordProbeFailure records that a status probe failed although the ping was answered. The next ping is then not followed by a probe,
// because a hanging probe delays the pings.
func (o *Observation) RecordProbeFailure(err string, now time.Time) {
	o.probedAt, o.err = now, err
	o.failedProbes++
	if o.timeouts++; now.Sub(o.answeredAt) < StatusProbeTimeout/2 { // the server refused it
		o.timeouts = 0
	}
}

// Unresponsive reports whether waiting for a fresh probe is pointless: the server is silent, or three probes in a row failed. Routine
// probes go on.
func (o *Observation) Unresponsive() bool { return o.contact == topology.Silent || o.failedProbes >= 3 }

// ResetHeartbeats restarts the tracking of heartbeat writes, which are sent at the interval every. An interval of 0 ends the tracking.
func (o *Observation) ResetHeartbeats(every time.Duration) {
	o.beatEvery, o.beatSince, o.beatRefused, o.failedBeats, o.beatCommitted = every, time.Time{}, "", 0, false
}

// BeatSent records that a heartbeat write was sent.
func (o *Observation) BeatSent(at time.Time) {
	if o.beatSince.IsZero() {
		o.beatSince, o.queue = at, queueTracker{}
	}
}

// BeatAnswered records that the server has answered all heartbeat writes. err is the result of the latest.
func (o *Observation) BeatAnswered(err error) {
	if o.beatSince, o.beatRefused = (time.Time{}), ""; errors.Is(err, topology.ErrWriteProbeUnusable) {
		o.beatRefused = err.Error()
	}
	if o.beatCommitted = err == nil; err == nil || o.facts == nil || !o.facts.Open() {
		o.failedBeats = 0
		return
	}
	o.failedBeats, o.beatFailure = o.failedBeats+1, topology.BeatFailure{Error: err.Error()}
	if wait, ok := errors.AsType[*topology.LockWaitError](err); ok {
		o.beatFailure.Locks = wait.Locks
	}
}

// BeatPending reports whether a heartbeat write is unanswered.
func (o *Observation) BeatPending() bool { return !o.beatSince.IsZero() }

// heartbeatHangTime returns how long the oldest unanswered heartbeat has hung, or 0 before the next is due. Time in which other commits
// advanced does not count.
func (o *Observation) heartbeatHangTime(now time.Time) time.Duration {
	if o.beatSince.IsZero() || now.Sub(o.beatSince) < o.beatEvery {
		return 0
	}
	age := now.Sub(o.beatSince)
	if !o.movedAt.IsZero() {
		age = min(age, now.Sub(o.movedAt))
	}
	return age
}

// Sighting returns the server's current state as this watcher sees it. Its Contact (reachability) is empty before the first ping ends. An
// unanswered ping changes Contact only after the ping's timeout.
func (o *Observation) Sighting(server string, now time.Time) topology.Sighting {
	out := topology.Sighting{Server: server, Contact: o.contact, Error: o.err, Facts: o.facts}
	out.Hanging, out.Overload = o.queue.classify(o.heartbeatHangTime(now), now)
	out.Uncommitted = topology.Duration(o.hang.duration(now))
	if out.Hanging > 0 || out.Uncommitted > 0 {
		out.Flush = o.flush.flush(now)
	}
	out.ProbesHang, out.BeatRefused = o.timeouts >= 3, o.beatRefused
	if o.beatCommitted {
		out.Beat = topology.Yes
	} else if o.beatEvery > 0 {
		out.Beat = topology.No
	}
	if o.failedBeats > 1 { // a single one may have met the server just before it was opened
		out.BeatFailure = o.beatFailure
	}
	if !o.missedSince.IsZero() {
		out.Unanswered = topology.Duration(now.Sub(o.missedSince))
	}
	if o.facts != nil {
		out.FactsAge = topology.Duration(now.Sub(o.factsAt))
	}
	if !o.waitedSince.IsZero() {
		out.Stalled = topology.Duration(o.factsAt.Sub(o.waitedSince))
	}
	if !o.readsHeldSince.IsZero() {
		out.ReadsHeld = topology.Duration(o.factsAt.Sub(o.readsHeldSince))
	}
	if !o.manualChangeSince.IsZero() {
		out.ByHand = topology.Duration(now.Sub(o.manualChangeSince))
	}
	return out
}
