package trend

import (
	"math"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Lag is the age of the oldest transaction of the master that a replica has not executed. Unlike Seconds_Behind_Source, it also grows while
// a replication thread is stopped.
type Lag struct {
	Age time.Duration
	// AtLeast is true if Age is only a lower bound, because the replica lacks transactions from before the recording began.
	AtLeast bool
}

// gtidHistory holds the master's GTID set at the times when it was seen to grow, the oldest first.
type gtidHistory []gtidSample

// gtidSample is the master's executed GTID set at one time.
type gtidSample struct {
	at       time.Time
	executed gtidset.Set
}

// maxGTIDSamples limits the number of samples kept of the master's GTID set.
const maxGTIDSamples = 64

// add appends a sample of the master's GTID set. view shows which older samples the replicas still need.
func (l *gtidHistory) add(master probe, view topology.View) {
	marks := *l
	for len(marks) > 0 && !master.Executed.Contains(marks[len(marks)-1].executed) { // a failover or a restore took them back
		marks = marks[:len(marks)-1]
	}
	if len(marks) == 0 || !marks[len(marks)-1].executed.Contains(master.Executed) {
		marks = append(marks, gtidSample{master.at, master.Executed})
	}
	var needed []int
	for _, s := range view.Sightings {
		if s.Facts != nil {
			needed = append(needed, marks.firstMissing(s.Facts.Executed))
		}
	}
	if everywhere := slices.Min(needed); everywhere > 1 { // of those that all servers have, the newest is enough
		marks = slices.Delete(marks, 0, everywhere-1)
	} else if len(marks) > maxGTIDSamples {
		i := marks.sampleToEvict(needed)
		marks = slices.Delete(marks, i, i+1)
	}
	*l = marks
}

// firstMissing returns the index of the oldest sample that executed does not contain, or the number of samples.
func (l gtidHistory) firstMissing(executed gtidset.Set) int {
	i := len(l)
	for i > 0 && !executed.Contains(l[i-1].executed) {
		i--
	}
	return i
}

// sampleToEvict returns the index of the sample whose removal causes the smallest relative error in a lag. Old samples may thus be further
// apart than new ones. The indexes in needed are never chosen, so that the lag of a stopped replica stays exact.
func (l gtidHistory) sampleToEvict(needed []int) int {
	found, least := 1, math.Inf(1)
	newest := l[len(l)-1].at
	for i := 1; i < len(l)-1; i++ {
		loss := l[i+1].at.Sub(l[i-1].at).Seconds() / (newest.Sub(l[i].at).Seconds() + 1)
		if loss < least && !slices.Contains(needed, i) {
			found, least = i, loss
		}
	}
	return found
}

// lagOf returns the lag of a replica when it was probed, nil when that is unknown.
func (l gtidHistory) lagOf(replica probe) *Lag {
	if replica.Clone != nil && replica.Clone.Emptied {
		return nil
	}
	i := l.firstMissing(replica.Executed)
	if i == len(l) {
		return &Lag{}
	}
	lag := Lag{Age: max(replica.at.Sub(l[i].at), 0), AtLeast: i == 0}
	if replica.Link != nil { // the applier knows of older commits, and knows their time more exactly
		lag.Age = max(lag.Age, replica.Link.Behind.Std())
	}
	if lag.AtLeast && lag.Age < time.Second {
		return nil
	}
	return &lag
}
