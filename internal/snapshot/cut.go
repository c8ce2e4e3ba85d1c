package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Cut records a promotion: the GTID set at which the history of earlier epochs ends.
type Cut = topology.Cut

func cutPrefix(product string) string { return Prefix(product) + "cuts/" }

func cutKey(product string, timeline, epoch uint64) string {
	return fmt.Sprintf("%s%s%010d.json", cutPrefix(product), TimelinePrefix(timeline), epoch)
}

// MergeCuts returns the cuts of either list by epoch. Of two with the same epoch it keeps the first list's.
func MergeCuts(cuts, others []Cut) []Cut {
	all := slices.Concat(cuts, others)
	slices.SortStableFunc(all, func(a, b Cut) int { return cmp.Compare(a.Epoch, b.Epoch) })
	return slices.CompactFunc(all, func(a, b Cut) bool { return a.Epoch == b.Epoch })
}

// Sighting says where and when transactions were seen: in a snapshot, or in a server's binary log.
type Sighting struct {
	// Epoch is the one that the dump service knew of. It hears of a promotion a moment late, or not at all while no watcher answers.
	Epoch uint64
	At    time.Time
	// UUID is that of the server that held them.
	UUID string
}

// Diverged returns the transactions of a set that did not survive the promotions.
//
// A later promotion loses what its new master lacked, unless that may have been committed after it. The promotion that began the epoch
// loses only what former masters or the server itself committed beyond it: a transaction of any other origin, such as a source outside
// the chain, came through the present master.
func Diverged(cuts []Cut, seen Sighting, set topology.GTIDSet) (diverged topology.GTIDSet) {
	for i := len(cuts) - 1; i >= 0 && !set.Empty(); i-- {
		c, earlier := cuts[i], cuts[:i]
		lacking := set.Minus(c.GTIDs)
		set = set.Minus(lacking)
		for _, e := range earlier { // it was committed before that one, so not since this one
			diverged = diverged.Union(lacking.Common(e.GTIDs))
		}
		if c.Epoch <= seen.Epoch {
			return diverged.Union(formerMasterGTIDs(cuts[:i+1], lacking).Union(lacking.OfServer(seen.UUID)).WithoutServer(c.UUID))
		}
		for _, next := range cuts[i:] {
			if next.Epoch == seen.Epoch+1 || seen.At.After(next.At) {
				lacking = lacking.WithoutServer(next.UUID)
			}
		}
		diverged = diverged.Union(lacking)
	}
	return diverged
}

// formerMasterGTIDs returns the transactions of a set whose origin was the master before or at one of the cuts. Where the first cut
// does not name the master before it, every origin in it may be that one.
func formerMasterGTIDs(cuts []Cut, set topology.GTIDSet) (found topology.GTIDSet) {
	for _, c := range cuts {
		found = found.Union(set.OfServer(c.UUID)).Union(set.OfServer(c.From))
	}
	if cuts[0].From == "" {
		for _, uuid := range cuts[0].GTIDs.Servers() {
			found = found.Union(set.OfServer(uuid))
		}
	}
	return found
}

// divergedSince returns the transactions of a snapshot that later promotions lost. Manifest.Diverged covers earlier promotions.
func (ts Timelines) divergedSince(m Manifest) topology.GTIDSet {
	t, _ := ts.Get(m.Timeline)
	later := slices.DeleteFunc(slices.Clone(t.Cuts), func(c Cut) bool { return c.Epoch <= m.Epoch })
	return Diverged(later, Sighting{Epoch: m.Epoch, At: m.Point, UUID: m.UUID}, m.GTIDs)
}
