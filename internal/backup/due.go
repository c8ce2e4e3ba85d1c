package backup

import (
	"hash/fnv"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Timing holds the facts that decide whether a snapshot is due.
type Timing struct {
	Product string
	Every   time.Duration // the interval between snapshots
	Spacing time.Duration // a multiple of Every, if snapshots take too long for that
	Now     time.Time
	// Newest is when the newest snapshot began, zero without one.
	Newest time.Time
	// Failures is the number of failed attempts since the last good snapshot. Failed is the time of the latest failure.
	Failures int
	Failed   time.Time
	// Needed is when the service noticed that a restore would be incomplete until a new snapshot is taken. It is zero otherwise.
	Needed time.Time
	// Requested is true if an operator asked for a snapshot.
	Requested bool
	// Wait is the leader's reason why no snapshot may be taken now, or "". Acks is true if the server is an acker now.
	Wait string
	Acks bool
}

// Due reports whether a snapshot should start now. If one is due but must wait, why gives the reason.
func Due(t Timing) (begin bool, why string) {
	switch {
	case !t.Requested && !t.lacksSnapshot() && !t.isUrgent():
		return false, ""
	case t.Wait != "":
		return false, t.Wait
	case !t.Requested && t.Now.Before(t.Failed.Add(backoffAfter(t.Failures, t.Every))):
		return false, "the last attempt failed, retrying in " + t.Failed.Add(backoffAfter(t.Failures, t.Every)).Sub(t.Now).
			Round(time.Second).String()
	case !t.Requested && !t.isUrgent() && t.Acks && !t.Newest.IsZero() && t.Now.Sub(t.Newest) < 2*t.Every:
		// An acker is spared, but not without limit: it may remain one for days.
		return false, "the server acknowledges commits"
	}
	return true, ""
}

// RestoreTiming holds the facts that decide whether an automatic restore starts now.
type RestoreTiming struct {
	Now time.Time
	// Request is the leader's request, or nil. Heard is when the leader last answered.
	Request *wire.Refill
	Heard   time.Time
	// Previous is the outcome of the previous request.
	Previous wire.Refilling
	// Failures is the number of consecutive failed restores into that server. Failed is the time of the latest failure.
	Failures int
	Failed   time.Time
}

// maxRestoreBackoff is the longest backoff after failed automatic restores.
const maxRestoreBackoff = 5 * time.Minute

// RestoreDue reports whether a restore into an empty server, which the leader has requested, should start now.
func RestoreDue(t RestoreTiming) bool {
	switch {
	case t.Request == nil || t.Now.Sub(t.Heard) >= restoreLeaderTimeout:
		return false
	case t.Request.UUID != t.Previous.UUID:
		return true // another server, or a new data directory
	case t.Previous.Restored != "":
		return false
	}
	return !t.Now.Before(t.Failed.Add(backoffAfter(t.Failures, maxRestoreBackoff)))
}

// DrillTiming holds the facts that decide whether a drill is due.
type DrillTiming struct {
	Product string
	Every   time.Duration // the interval between drills
	Now     time.Time
	// Newest is when the newest snapshot began. Last is the latest drill, or nil. Days counts the drills of the last weeks.
	Newest time.Time
	Last   *wire.DrillNote
	Days   []wire.Day
}

// DrillDue reports whether a drill should start now: after the first snapshot, and then in each interval. Until one has passed, nobody
// knows whether the site can be restored. So a failed one is then repeated on a newer snapshot, after an hour, two hours, and so on.
func DrillDue(t DrillTiming) bool {
	if t.Last == nil || t.Last.At.Before(LastDueTime(t.Product+"/drill", t.Every, t.Now)) {
		return true
	}
	passed, failed := t.Last.Passed, 0
	for _, day := range t.Days {
		passed, failed = passed || day.Passed > 0, failed+day.Failed
	}
	wait := retry.Backoff{First: time.Hour, Max: t.Every}.After(max(failed, 1))
	return !passed && t.Newest.After(t.Last.At) && t.Now.Sub(t.Last.At) >= wait
}

// isUrgent reports whether restores are incomplete without a new snapshot, and no snapshot has started since this was noticed.
func (t Timing) isUrgent() bool { return t.Newest.Before(t.Needed) }

// lacksSnapshot reports whether the current interval has no snapshot yet. A snapshot from the future does not count: a clock was wrong
// when it was taken.
func (t Timing) lacksSnapshot() bool {
	return t.Newest.Add(max(t.Spacing-t.Every, 0)).Before(LastDueTime(t.Product, t.Every, t.Now)) || t.Newest.Sub(t.Now) > t.Every
}

// Spacing returns the least multiple of every in which a snapshot that took so long leaves the server alone for a third of the time.
func Spacing(every, took time.Duration) time.Duration {
	took = max(took, 0)
	return max((took + took/2 + every - 1).Truncate(every), every)
}

// RereadSpacing returns the multiple of every, up to most, in which snapshots like m take a fifth of the time. That is only for one that
// had to read a tenth of all rows or more. The scheduled readings of all rows do not count.
func RereadSpacing(m snapshot.Manifest, every, most time.Duration) time.Duration {
	if m.Totals.ReadBytes < m.Totals.Bytes/10 || !m.Sealed() && !m.LastReading().Before(m.Started) {
		return every
	}
	return max(min(5*m.Finished.Sub(m.Started)+every-1, most).Truncate(every), every)
}

// LastDueTime returns the latest scheduled time at or before now. These times are multiples of every on the UTC clock, plus a jitter
// from the product's name, so that not all products start in the same second.
func LastDueTime(product string, every time.Duration, now time.Time) time.Time {
	late := jitter(product, every)
	return now.Add(-late).UTC().Truncate(every).Add(late)
}

// jitter returns a fixed delay for a product, of up to a fifth of every. It is in whole seconds if every is a minute or more.
func jitter(product string, every time.Duration) time.Duration {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(product)) // never fails (documentation of hash)
	most := uint64(every/5) + 1
	late := time.Duration(hash.Sum64() % most)
	if every >= time.Minute {
		late = late.Truncate(time.Second)
	}
	return late
}

// backoffAfter returns the wait after failed attempts. It starts at 5 s and doubles, but never exceeds the interval every.
func backoffAfter(failures int, every time.Duration) time.Duration {
	return retry.Backoff{First: 5 * time.Second, Max: min(every, 1280*time.Second)}.After(failures)
}
