package notify

import (
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/notify/incident"
)

// alertScheduler decides when PagerDuty or Alertmanager gets an incident's trigger and resolve. They notify only of alerts that are still
// firing, and a failover is over within a second. So the resolve is held back until the alert has had time to reach somebody. Alertmanager
// also forgets its alerts when it restarts, so the firing ones are resent regularly.
//
// The journal keeps an incident until its resolve is delivered, so the next leader continues. For other formats it does nothing.
type alertScheduler struct {
	Target
	firing map[uint64]firingAlert // by incident
	// nextRepeat is when Alertmanager gets all firing alerts again, and pausedUntil ends the pause after a failure.
	nextRepeat, pausedUntil time.Time
}

// firingAlert is the state of an incident's alert at the receiver.
type firingAlert struct {
	since time.Time // when the alert began to fire at the receiver
	// hasOutcome is true if the alert's text already describes how the incident ended.
	hasOutcome bool
}

const (
	// longFiringTime is more than Alertmanager's default group_interval of 5 minutes: an alert that joins a group waits that long.
	longFiringTime = 10 * time.Minute
	// shortFiringTime is more than Alertmanager's default group_wait of 30 seconds.
	shortFiringTime = time.Minute
	repeatEvery     = 30 * time.Second
	// outcomeWait is how long a promotion's trigger is held back for the result, because a PagerDuty incident keeps its first title.
	outcomeWait = 3 * time.Second
)

// newAlertScheduler returns a scheduler that decides when the receiver t is told to open and close its alerts.
func newAlertScheduler(t Target) *alertScheduler {
	return &alertScheduler{Target: t, firing: map[uint64]firingAlert{}}
}

// sendSchedule lists the notifications that can be sent now, and says when to check again.
type sendSchedule struct {
	// released are the incidents whose next message need not wait.
	released []journal.Incident
	// repeats are the firing alerts that are to be sent again, in one request.
	repeats []journal.Incident
	// wait is the time until the next check. 0 means to wait until the journal changes.
	wait time.Duration
}

// recheckWithin shortens the wait until the next check to d, unless d is 0.
func (a *sendSchedule) recheckWithin(d time.Duration) {
	if d > 0 && (a.wait == 0 || d < a.wait) {
		a.wait = d
	}
}

// schedule returns the incidents whose next notification may be sent now, the alerts to resend, and when to check again.
func (p *alertScheduler) schedule(incidents []journal.Incident, now time.Time) (a sendSchedule) {
	if !p.keepsAlerts() {
		return sendSchedule{released: incidents}
	}
	var firing []journal.Incident
	for _, i := range incidents {
		switch got, ours := p.deliveredCount(i); {
		case !ours || got > 1 && i.Ended != nil:
		case got == 0:
			left := i.Began.At.Add(outcomeWait).Sub(now)
			if p.Format == formatPagerDuty && isPromotion(i) && i.Ended == nil && left > 0 && left <= outcomeWait {
				a.recheckWithin(left)
			} else {
				a.released = append(a.released, i)
			}
		case i.Ended == nil:
			p.adopt(i, i.Began.At)
			firing = append(firing, i)
		default:
			p.adopt(i, now)
			if left := p.earliestResolve(i).Sub(now); left > 0 && now.Sub(i.Ended.At) < maxMessageAge {
				a.recheckWithin(left)
				firing = append(firing, i)
			} else {
				a.released = append(a.released, i)
			}
		}
	}
	maps.DeleteFunc(p.firing, func(id uint64, _ firingAlert) bool {
		return !slices.ContainsFunc(incidents, func(i journal.Incident) bool { return i.ID == id })
	})
	p.planRepeats(&a, firing, now)
	return a
}

// planRepeats adds to a the firing alerts to resend: all when the repeat interval is over, else those whose incident has ended meanwhile.
func (p *alertScheduler) planRepeats(a *sendSchedule, firing []journal.Incident, now time.Time) {
	if len(firing) == 0 {
		return
	}
	if now.Before(p.pausedUntil) {
		a.recheckWithin(p.pausedUntil.Sub(now))
		return
	}
	if p.Format == formatAlertmanager {
		if !now.Before(p.nextRepeat) {
			a.repeats = firing
			return
		}
		a.recheckWithin(p.nextRepeat.Sub(now))
	}
	a.repeats = slices.DeleteFunc(firing, func(i journal.Incident) bool { return i.Ended == nil || p.firing[i.ID].hasOutcome })
	if p.Format == formatPagerDuty { // it takes one event a request
		a.repeats = a.repeats[:min(1, len(a.repeats))]
	}
}

// adopt starts tracking an alert that an earlier leader sent, as firing from the time since. If the incident has ended, it assumes that the
// outcome was sent too, because another trigger would reopen a PagerDuty incident that somebody has closed.
func (p *alertScheduler) adopt(i journal.Incident, since time.Time) {
	if _, known := p.firing[i.ID]; !known {
		p.firing[i.ID] = firingAlert{since: since, hasOutcome: i.Ended != nil}
	}
}

// earliestResolve returns the time at which an incident's alert has fired for long enough to be resolved.
func (p *alertScheduler) earliestResolve(i journal.Incident) time.Time {
	return p.firing[i.ID].since.Add(p.minFiringTime(i))
}

// minFiringTime returns how long an incident's alert must fire before it may be resolved.
func (p *alertScheduler) minFiringTime(i journal.Incident) time.Duration {
	switch {
	case isPromotion(i):
		return longFiringTime
	case p.Format == formatPagerDuty: // it notifies at once, and nobody need wake for a fault that has passed
		return 0
	case i.Severity == "critical":
		return longFiringTime
	}
	return shortFiringTime
}

// isPromotion reports whether the incident is a failover or a switchover.
func isPromotion(i journal.Incident) bool {
	return incident.Kind(i.Kind) == incident.Failover || incident.Kind(i.Kind) == incident.Switchover
}

// notice returns the notification that an incident has begun (nth is 0) or ended, with the panel URL link. For PagerDuty and Alertmanager,
// the first has the incident's newest text, because people read it later.
func (p *alertScheduler) notice(i journal.Incident, nth int, link string, now time.Time) Notice {
	if !p.keepsAlerts() || nth > 0 {
		return newNotice(i, nth, link)
	}
	if i.Ended == nil {
		n := newNotice(i, 0, link)
		n.expires = now.Add(openAlertTTL)
		return n
	}
	n := newNotice(i, 1, link)
	n.Action, n.expires = trigger, now.Add(p.minFiringTime(i)+repeatEvery)
	return n
}

// markTriggered records that the receiver has accepted an incident's trigger.
func (p *alertScheduler) markTriggered(i journal.Incident, now time.Time) {
	if p.keepsAlerts() {
		p.firing[i.ID] = firingAlert{since: now, hasOutcome: i.Ended != nil}
	}
}

// markResent records that the receiver has accepted the resent alerts, which were scheduled at the time planned.
func (p *alertScheduler) markResent(incidents []journal.Incident, planned time.Time) {
	for _, i := range incidents {
		p.firing[i.ID] = firingAlert{since: p.firing[i.ID].since, hasOutcome: i.Ended != nil}
	}
	if !planned.Before(p.nextRepeat) {
		p.nextRepeat = planned.Add(repeatEvery)
	}
}

// markResendFailed records that the receiver is unreachable. Alertmanager may have lost its alerts, so those that may not have reached
// anybody yet restart their firing time.
func (p *alertScheduler) markResendFailed(incidents []journal.Incident, now time.Time) {
	p.pausedUntil = now.Add(repeatEvery)
	for _, i := range incidents {
		if a := p.firing[i.ID]; p.Format == formatAlertmanager && now.Before(p.earliestResolve(i)) {
			a.since = p.pausedUntil
			p.firing[i.ID] = a
		}
	}
}
