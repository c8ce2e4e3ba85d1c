package watcher

import (
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Observation is what one watcher concludes from the answers of one server. It sends no requests and has no clock: the
// prober sends them, and the simulator runs this same code.
type Observation struct {
	contact     topology.Contact
	err         string
	pinged      bool      // the latest round had a ping of its own
	missedSince time.Time // when the first unanswered ping was sent, zero while it answers
	facts       *topology.Facts
	factsAt     time.Time
	lookless    int       // looks in a row that ended without facts
	lookedAt    time.Time // when the latest look began, or ended without any facts
	waitedSince time.Time // the first of the looks in a row that saw the same commits wait, zero when the latest did not
	handSince   time.Time // the last look before a person closed or stopped it, zero when none did
	movedAt     time.Time // of the latest look that saw commits get on, or wait for an acknowledgement
	hang        commitHang
	hearing     sourceSilence
	inflow      inflow
	answeredAt  time.Time // when the latest ping ended
	timeouts    int       // looks in a row that ran out of time
	pace        topology.Pace
	beatEvery   time.Duration // 0 while there are no heartbeats
	beatSince   time.Time     // when the oldest heartbeat that is not committed was sent, zero when there is none
	beatRefused string        // see topology.Sighting
}

// Contact is how the server answered last, "" before the first ping is over.
func (o *Observation) Contact() topology.Contact { return o.contact }

// Pinged takes the result of a ping. It says whether the contact changed.
func (o *Observation) Pinged(contact topology.Contact, err string, sent, now time.Time) (changed bool) {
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

// LookDue says whether it is time for the next full look. Whether commits get the
// acknowledgement that they wait for has to be known soon, and so has whether a large transaction gets on.
func (o *Observation) LookDue(now time.Time, every time.Duration) bool {
	if f := o.facts; f != nil && (f.Source.Waiting > 0 || f.Link != nil && f.Link.Bytes > 0 && f.Link.Silence < topology.TransferPause) {
		every = lookEveryStalled
	}
	return now.Sub(o.lookedAt) >= every
}

// SparePing says whether a look that is due may be sent without a ping before it, and notes that. Facts that come within
// QuickLook show that the server still answers. When none come, that says nothing, and the ping is sent after all. So only
// pings change the contact, and no two in a row are spared.
func (o *Observation) SparePing() bool {
	spare := o.pinged && o.contact == topology.Answered && o.lookless == 0
	o.pinged = false
	return spare
}

// Looked takes the facts of a look that began at the given time.
func (o *Observation) Looked(facts *topology.Facts, began time.Time) {
	facts = withoutPassingCommits(o.facts, facts)
	o.hang.looked(o.facts, facts, o.factsAt, began)
	switch {
	case facts.Source.Waiting == 0:
		o.waitedSince = time.Time{}
	case o.waitedSince.IsZero() || !o.facts.Executed.Equal(facts.Executed):
		o.waitedSince = began
	}
	if o.facts == nil || facts.Source.Waiting > 0 || !o.facts.Executed.Equal(facts.Executed) {
		o.movedAt = began
	}
	facts.Link = o.inflow.measured(o.hearing.corrected(facts.Link, began), began)
	facts = o.paced(facts, began)
	switch apart := began.Sub(o.factsAt); {
	case !facts.ByHand(o.facts, topology.Duration(apart), !o.handSince.IsZero()):
		o.handSince = time.Time{}
	case o.handSince.IsZero():
		o.handSince = o.factsAt
	}
	o.facts, o.factsAt, o.lookedAt, o.lookless, o.timeouts = facts, began, began, 0, 0
}

// paced returns the facts with what only several looks can tell. Facts may be shared, and are not changed.
func (o *Observation) paced(facts *topology.Facts, at time.Time) *topology.Facts {
	rate, drain := o.pace.Heed(facts, at)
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

// LookFailed notes that a look ended without facts: the server is alive, for the ping
// answered, but nothing new is known of it. A look that hangs holds up the pings, so the
// next one is not due with the next ping.
func (o *Observation) LookFailed(err string, now time.Time) {
	o.lookedAt, o.err = now, err
	o.lookless++
	if o.timeouts++; now.Sub(o.answeredAt) < LookDeadline/2 { // the server refused it
		o.timeouts = 0
	}
}

// Hopeless says that nobody should wait for a look at this server: it is silent, or three looks in a row brought nothing.
// Looks go on at their own pace.
func (o *Observation) Hopeless() bool { return o.contact == topology.Silent || o.lookless >= 3 }

// Beats starts the count of heartbeats again, with this time between them; 0 ends it.
func (o *Observation) Beats(every time.Duration) {
	o.beatEvery, o.beatSince, o.beatRefused = every, time.Time{}, ""
}

// BeatSent notes that a heartbeat is on its way.
func (o *Observation) BeatSent(at time.Time) {
	if o.beatSince.IsZero() {
		o.beatSince = at
	}
}

// BeatAnswered notes that the server answered every heartbeat that was sent, the latest with this error or none.
func (o *Observation) BeatAnswered(err error) {
	if o.beatSince, o.beatRefused = (time.Time{}), ""; errors.Is(err, topology.ErrWriteProbeUnusable) {
		o.beatRefused = err.Error()
	}
}

// BeatPending says whether a heartbeat has no answer.
func (o *Observation) BeatPending() bool { return !o.beatSince.IsZero() }

// hanging is the age of the oldest heartbeat without an answer, once the next is due. One
// that is only slow, behind commits that get on, does not hang.
func (o *Observation) hanging(now time.Time) time.Duration {
	if o.beatSince.IsZero() || now.Sub(o.beatSince) < o.beatEvery {
		return 0
	}
	age := now.Sub(o.beatSince)
	if !o.movedAt.IsZero() {
		age = min(age, now.Sub(o.movedAt))
	}
	return age
}

// Sighting is what is known now, without a contact before the first ping is over. A ping
// that has gone unanswered for longer than the interval does not change the contact yet;
// it does when it times out.
func (o *Observation) Sighting(server string, now time.Time) topology.Sighting {
	out := topology.Sighting{Server: server, Contact: o.contact, Error: o.err, Facts: o.facts, Hanging: topology.Duration(o.hanging(now))}
	out.Uncommitted = topology.Duration(o.hang.lasted(now))
	out.ProbesHang, out.BeatRefused = o.timeouts >= 3, o.beatRefused
	if !o.missedSince.IsZero() {
		out.Unanswered = topology.Duration(now.Sub(o.missedSince))
	}
	if o.facts != nil {
		out.FactsAge = topology.Duration(now.Sub(o.factsAt))
	}
	if !o.waitedSince.IsZero() {
		out.Stalled = topology.Duration(o.factsAt.Sub(o.waitedSince))
	}
	if !o.handSince.IsZero() {
		out.ByHand = topology.Duration(now.Sub(o.handSince))
	}
	return out
}
