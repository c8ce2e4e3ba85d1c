package witness

import "slices"

// usual is what the master has counted in a second lately, while the application was well. It tells an outage from a quiet night, and new
// errors from those that a site always has.
type usual struct {
	intervals                                        int // how many it was learned from
	commits, reads                                   rate
	failedStatements, refusedLogins, abortedSessions float64
	lateFailures                                     float64 // at the proxies
	commitSeconds                                    float64 // of one commit
}

// rate is how much work the application usually gets done. An import or a crawler raises the recent mean, but not the median of the last
// hour in which it did anything.
type rate struct {
	mean, median float64
	hour         []float32
}

func (r rate) usual() float64 { return min(r.mean, r.median) }

func (r *rate) remember(present float64) {
	const hour = 720
	if present == 0 { // after a silent night, an outage must be seen at once
		return
	}
	r.hour = append(slices.Clone(r.hour[max(0, len(r.hour)+1-hour):]), float32(present))
	r.median = float64(slices.Sorted(slices.Values(r.hour))[len(r.hour)/2])
}

const (
	// The usual follows a rise within some intervals, and a fall within minutes: so it outlasts a deployment.
	riseIntervals, fallIntervals = 4, 36
	// leastCommits a second are needed to tell that they have fallen.
	leastCommits = 0.5
)

func (u usual) with(now interval) usual {
	u.intervals++
	follow := func(usual *float64, present float64, rise, fall int) {
		if present < *usual {
			rise = fall
		}
		*usual += (present - *usual) / float64(min(u.intervals, rise))
	}
	for r, count := range map[*rate]int64{&u.commits: now.commits(), &u.reads: now.master.Reads} {
		follow(&r.mean, float64(count)/now.seconds, riseIntervals, fallIntervals)
		r.remember(float64(count) / now.seconds)
	}
	follow(&u.failedStatements, float64(now.master.FailedStatements)/now.seconds, riseIntervals, fallIntervals)
	follow(&u.refusedLogins, float64(now.master.RefusedLogins)/now.seconds, riseIntervals, fallIntervals)
	// Times abortFactor, the sessions of one killed pool would hide an outage for minutes. With it, a slow rise is fast enough.
	follow(&u.abortedSessions, float64(now.master.AbortedSessions)/now.seconds, fallIntervals, fallIntervals)
	follow(&u.lateFailures, float64(now.lateFailures())/now.seconds, riseIntervals, fallIntervals)
	follow(&u.commitSeconds, commitTime(*now.master).Seconds(), fallIntervals, riseIntervals)
	return u
}

// commits returns the application's commits at the master, or 0 if they are not known.
func (now interval) commits() int64 {
	if now.master == nil {
		return 0
	}
	return commitsOf(*now.master)
}

// fell reports whether the application is known to commit less than half as much as usual.
func (now interval) fell() bool {
	return now.master != nil && now.usual.commits.mean >= leastCommits && now.isUnderHalf(now.commits(), now.usual.commits)
}

// readsFell is fell for the reads at the master.
func (now interval) readsFell() bool {
	return now.master != nil && now.isUnderHalf(now.master.Reads, now.usual.reads)
}

func (now interval) isUnderHalf(count int64, of rate) bool {
	return float64(count) < of.usual()*now.seconds/2
}

// mayHaveStopped is fell, and is also true while the usual is not known, as for a new leader.
func (now interval) mayHaveStopped() bool {
	return now.fell() || now.master != nil && now.usual.intervals == 0
}

// rose reports whether so many errors in this interval are clearly more than their usual rate.
func (now interval) rose(errors int64, usual float64) bool {
	return float64(errors) >= 2*usual*now.seconds+leastErrors
}

// outweigh reports whether so many sessions that wait throughout the interval make a second of waiting for each commit.
func (now interval) outweigh(sessions int64) bool {
	return float64(sessions)*now.seconds > float64(now.commits())
}
