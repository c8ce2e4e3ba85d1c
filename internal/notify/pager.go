package notify

import (
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/notify/incident"
)

// pager decides when PagerDuty or Alertmanager gets an incident's trigger and resolve. They notify only of alerts that are still
// firing, and a failover is over within a second. So the resolve is held back until the alert has had time to reach somebody. Alertmanager
// also forgets its alerts when it restarts, so the firing ones are resent regularly.
//
// The journal keeps an incident until its resolve is delivered, so the next leader continues. For other formats it does nothing.
type pager struct {
	Target
	firing map[uint64]alert // by incident
	// nextRepeat is when Alertmanager gets all firing alerts again, and pausedUntil ends the pause after a failure.
	nextRepeat, pausedUntil time.Time
}

// alert is the state of an incident's alert at the receiver.
type alert struct {
	since time.Time // when it began to fire there
	// hasOutcome says that it has the words of the incident's end.
	hasOutcome bool
}

const (
	// firesLong is more than Alertmanager's default group_interval of 5 minutes: an alert that joins a group waits that long.
	firesLong = 10 * time.Minute
	// firesShort is more than its default group_wait of 30 seconds.
	firesShort  = time.Minute
	repeatEvery = 30 * time.Second
	// outcomeWait is how long the trigger of a promotion waits for its end. A PagerDuty incident keeps its first title.
	outcomeWait = 3 * time.Second
)

func newPager(t Target) *pager { return &pager{Target: t, firing: map[uint64]alert{}} }

// agenda lists the notifications that can be sent now, and says when to check again.
type agenda struct {
	// released are the incidents whose next message need not wait.
	released []journal.Incident
	// repeats are the firing alerts that are to be sent again, in one request.
	repeats []journal.Incident
	// wait is when to ask again, 0 for when the journal changes.
	wait time.Duration
}

// within shortens the wait until the next check to d, unless d is 0.
func (a *agenda) within(d time.Duration) {
	if d > 0 && (a.wait == 0 || d < a.wait) {
		a.wait = d
	}
}

func (p *pager) agenda(incidents []journal.Incident, now time.Time) (a agenda) {
	if !p.keepsAlerts() {
		return agenda{released: incidents}
	}
	var firing []journal.Incident
	for _, i := range incidents {
		switch got, ours := p.got(i); {
		case !ours || got > 1 && i.Ended != nil:
		case got == 0:
			left := i.Began.At.Add(outcomeWait).Sub(now)
			if p.Format == formatPagerDuty && isPromotion(i) && i.Ended == nil && left > 0 && left <= outcomeWait {
				a.within(left)
			} else {
				a.released = append(a.released, i)
			}
		case i.Ended == nil:
			p.adopt(i, i.Began.At)
			firing = append(firing, i)
		default:
			p.adopt(i, now)
			if left := p.heldUntil(i).Sub(now); left > 0 && now.Sub(i.Ended.At) < tooOld {
				a.within(left)
				firing = append(firing, i)
			} else {
				a.released = append(a.released, i)
			}
		}
	}
	maps.DeleteFunc(p.firing, func(id uint64, _ alert) bool {
		return !slices.ContainsFunc(incidents, func(i journal.Incident) bool { return i.ID == id })
	})
	p.planRepeats(&a, firing, now)
	return a
}

// planRepeats chooses the firing alerts to resend: all when the interval is over, else those whose incident has ended meanwhile.
func (p *pager) planRepeats(a *agenda, firing []journal.Incident, now time.Time) {
	if len(firing) == 0 {
		return
	}
	if now.Before(p.pausedUntil) {
		a.within(p.pausedUntil.Sub(now))
		return
	}
	if p.Format == formatAlertmanager {
		if !now.Before(p.nextRepeat) {
			a.repeats = firing
			return
		}
		a.within(p.nextRepeat.Sub(now))
	}
	a.repeats = slices.DeleteFunc(firing, func(i journal.Incident) bool { return i.Ended == nil || p.firing[i.ID].hasOutcome })
	if p.Format == formatPagerDuty { // it takes one event a request
		a.repeats = a.repeats[:min(1, len(a.repeats))]
	}
}

// adopt starts tracking an alert that an earlier leader sent. It assumes that the outcome was sent too, because another trigger would
// reopen a PagerDuty incident that somebody has closed.
func (p *pager) adopt(i journal.Incident, since time.Time) {
	if _, known := p.firing[i.ID]; !known {
		p.firing[i.ID] = alert{since: since, hasOutcome: i.Ended != nil}
	}
}

// heldUntil returns the time at which an incident's alert has fired for long enough to be resolved.
func (p *pager) heldUntil(i journal.Incident) time.Time {
	return p.firing[i.ID].since.Add(p.firesFor(i))
}

// firesFor returns how long an incident's alert must fire before it may be resolved.
func (p *pager) firesFor(i journal.Incident) time.Duration {
	switch {
	case isPromotion(i):
		return firesLong
	case p.Format == formatPagerDuty: // it notifies at once, and nobody need wake for a fault that has passed
		return 0
	case i.Severity == "critical":
		return firesLong
	}
	return firesShort
}

func isPromotion(i journal.Incident) bool {
	return incident.Kind(i.Kind) == incident.Failover || incident.Kind(i.Kind) == incident.Switchover
}

// notice returns an incident's trigger (nth is 0) or resolve. An alert's trigger has the newest text, because people read it later.
func (p *pager) notice(i journal.Incident, nth int, link string, now time.Time) Notice {
	if !p.keepsAlerts() || nth > 0 {
		return noticeOf(i, nth, link)
	}
	if i.Ended == nil {
		n := noticeOf(i, 0, link)
		n.expires = now.Add(alertLasts)
		return n
	}
	n := noticeOf(i, 1, link)
	n.Action, n.expires = trigger, now.Add(p.firesFor(i)+repeatEvery)
	return n
}

// triggered records that the receiver has accepted an incident's trigger.
func (p *pager) triggered(i journal.Incident, now time.Time) {
	if p.keepsAlerts() {
		p.firing[i.ID] = alert{since: now, hasOutcome: i.Ended != nil}
	}
}

// repeated records that the receiver has accepted the resent alerts, which were scheduled at the time planned.
func (p *pager) repeated(incidents []journal.Incident, planned time.Time) {
	for _, i := range incidents {
		p.firing[i.ID] = alert{since: p.firing[i.ID].since, hasOutcome: i.Ended != nil}
	}
	if !planned.Before(p.nextRepeat) {
		p.nextRepeat = planned.Add(repeatEvery)
	}
}

// notRepeated records that the receiver is unreachable. Alertmanager may have lost its alerts, so those that may not have reached
// anybody yet restart their firing time.
func (p *pager) notRepeated(incidents []journal.Incident, now time.Time) {
	p.pausedUntil = now.Add(repeatEvery)
	for _, i := range incidents {
		if a := p.firing[i.ID]; p.Format == formatAlertmanager && now.Before(p.heldUntil(i)) {
			a.since = p.pausedUntil
			p.firing[i.ID] = a
		}
	}
}
