package notify

import (
	"cmp"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
)

// retryQueue tracks the delivery attempts and backoffs for one target. Completed deliveries are in the journal.
type retryQueue struct {
	name  string
	tries map[messageKey]retryState
	// until is the end of the pause that the receiver requested with Retry-After.
	until time.Time
}

// messageKey identifies a notification: an incident's trigger (n is 0) or its resolve.
type messageKey struct {
	incident uint64
	n        int
}

// retryState is the number of failed attempts to send one notification, and the time of the next.
type retryState struct {
	times int
	next  time.Time // the earliest time of the next attempt
	// sent is true if the receiver has the notification, but the journal has not recorded that yet.
	sent bool
	// mailed is Notice.mailed.
	mailed map[string]bool
}

const (
	firstBackoff = time.Second
	maxBackoff   = 5 * time.Minute
	// maxMessageAge is the age at which an undelivered message about an ended incident is dropped: it would confuse more than help.
	maxMessageAge = 6 * time.Hour
)

// next returns the notification to send now: the start (n is 0) or the end (1) of incident i. If there is none, wait says when to ask
// again; 0 means when the journal changes. An incident's notifications go in order. Those with fewer attempts go first, so that a rejected
// one blocks no other.
func (q *retryQueue) next(incidents []journal.Incident, now time.Time) (i *journal.Incident, n int, wait time.Duration) {
	type due struct {
		i *journal.Incident
		n int
		retryState
	}
	var all []due
	for k := range incidents {
		i := &incidents[k]
		t := slices.IndexFunc(i.Targets, func(t journal.NotifyTarget) bool { return t.Name == q.name })
		if t < 0 || i.Targets[t].Got > 1 || i.Targets[t].Got == 1 && i.Ended == nil {
			continue
		}
		n := i.Targets[t].Got
		all = append(all, due{i, n, q.tries[messageKey{i.ID, n}]})
	}
	slices.SortStableFunc(all, func(a, b due) int { return cmp.Compare(a.times, b.times) })
	for _, d := range all {
		left := max(d.next.Sub(now), q.until.Sub(now))
		if left <= 0 {
			return d.i, d.n, 0
		}
		if wait == 0 || left < wait {
			wait = left
		}
	}
	return nil, 0, wait
}

// markFailed records a failed attempt to send notification n (0 start, 1 end) of incident i, and increases its backoff. asked is the
// receiver's Retry-After, which delays all messages.
func (q *retryQueue) markFailed(i uint64, n int, asked time.Duration, now time.Time) {
	t := q.tries[messageKey{i, n}]
	pause := retry.Backoff{First: firstBackoff, Max: maxBackoff}.After(t.times + 1)
	q.setState(i, n, retryState{times: t.times + 1, next: now.Add(pause), mailed: t.mailed})
	q.until = now.Add(min(asked, maxBackoff))
}

// mailed returns Notice.mailed for notification n (0 start, 1 end) of incident i. It lasts until that is delivered.
func (q *retryQueue) mailed(i uint64, n int) map[string]bool {
	t := q.tries[messageKey{i, n}]
	if t.mailed == nil {
		t.mailed = map[string]bool{}
		q.setState(i, n, t)
	}
	return t.mailed
}

// markDelivered records that the receiver has notification n (0 start, 1 end) of incident i. It is not sent again, only recorded in the
// journal.
func (q *retryQueue) markDelivered(i uint64, n int) { q.setState(i, n, retryState{sent: true}) }

// isDelivered reports whether the receiver has notification n (0 start, 1 end) of incident i, which the journal has yet to record.
func (q *retryQueue) isDelivered(i uint64, n int) bool { return q.tries[messageKey{i, n}].sent }

// setState stores t as the retry state of notification n (0 start, 1 end) of incident i.
func (q *retryQueue) setState(i uint64, n int, t retryState) {
	if q.tries == nil {
		q.tries = map[messageKey]retryState{}
	}
	q.tries[messageKey{i, n}] = t
}

// forget drops the retry state of notification n (0 start, 1 end) of incident i, once the journal has recorded its delivery.
func (q *retryQueue) forget(i uint64, n int) { delete(q.tries, messageKey{i, n}) }
