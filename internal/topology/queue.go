package topology

import "time"

// A commit delay slows down only clients that wait for their last answer. Requests that arrive anyway then queue at the master, first of
// all behind a hot row, whose lock each commit holds for the whole delay.

const (
	// queueSlack is by how many sessions a quiet master's number of running sessions may grow by chance, or with the write probes.
	queueSlack = 8
	// queueWindow is how long the highest number of running sessions without a delay counts: one probe may catch a gap between commits.
	queueWindow = 3 * time.Second
	// QueuePause is how long flow control delays no commit after sessions have backed up.
	QueuePause = time.Minute
)

// BacksUp reports whether sessions back up at a master whose commits are delayed. running is how many are at a statement now, and usual
// how many were before the delay.
func BacksUp(running, usual int) bool { return running > usual+max(usual, queueSlack) }

// Queue watches the running sessions of a master under flow control, by the leader's clock.
type Queue struct {
	usual               int // 0 until the master was seen without a delay
	usualAt, backedUpAt time.Time
}

// Observe records the master's latest facts, which may be nil. It reports whether sessions have backed up within QueuePause.
func (q *Queue) Observe(master *Facts, now time.Time) bool {
	switch {
	case master == nil:
	case master.CommitDelay.Throttle() > 0:
		if q.usual > 0 && BacksUp(master.Running, q.usual) {
			q.backedUpAt = now
		}
	case master.Running >= q.usual || now.Sub(q.usualAt).Abs() >= queueWindow:
		q.usual, q.usualAt = master.Running, now
	}
	return !q.backedUpAt.IsZero() && now.Sub(q.backedUpAt).Abs() < QueuePause
}
