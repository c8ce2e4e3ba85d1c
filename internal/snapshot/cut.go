package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Cut records a promotion: the GTID set at which the history of earlier epochs ends.
type Cut = topology.Cut

// cutPrefix returns the key prefix of a product's promotion and timeline records.
func cutPrefix(product string) string { return Prefix(product) + "cuts/" }

// cutKey returns the key of the record of the promotion that began an epoch.
func cutKey(product string, timeline, epoch uint64) string {
	return fmt.Sprintf("%s%s%010d.json", cutPrefix(product), TimelinePrefix(timeline), epoch)
}

// MergeCuts returns the union of two lists of promotion records, ordered by epoch. If both have an epoch, the record in cuts wins.
func MergeCuts(cuts, others []Cut) []Cut {
	all := slices.Concat(cuts, others)
	slices.SortStableFunc(all, func(a, b Cut) int { return cmp.Compare(a.Epoch, b.Epoch) })
	return slices.CompactFunc(all, func(a, b Cut) bool { return a.Epoch == b.Epoch })
}

// Sighting says where and when transactions were seen: in a snapshot, or in a server's binary log.
type Sighting struct {
	// Epoch is as the dump service knew it then. The service learns of a promotion late, and not at all while no watcher answers.
	Epoch uint64
	At    time.Time
	// UUID identifies the server that held the transactions.
	UUID string
}

// Diverged returns the transactions of set that were lost in the promotions that cuts records. seen says where and when set was seen.
//
// A promotion after the sighting loses what its new master lacked, unless that may have been committed after the promotion. The promotion
// that began seen.Epoch loses only later commits of former masters and of the server itself. A transaction of any other origin, such as a
// source outside the chain, came through the present master.
func Diverged(cuts []Cut, seen Sighting, set gtidset.Set) (diverged gtidset.Set) {
	for i := len(cuts) - 1; i >= 0 && !set.Empty(); i-- {
		c, earlier := cuts[i], cuts[:i]
		lacking := set.Minus(c.GTIDs)
		set = set.Minus(lacking)
		lacking = ofOwnSite(c, lacking)
		for _, e := range earlier { // it was committed before that one, so not since this one
			diverged = diverged.Union(lacking.Common(e.GTIDs))
		}
		if c.Epoch <= seen.Epoch {
			return diverged.Union(formerMasterGTIDs(cuts[:i+1], lacking).Union(lacking.OfServer(seen.UUID)).WithoutServer(c.UUID))
		}
		for _, next := range cuts[i:] {
			// With a peer, epochs also begin without a promotion, so the sighting may be several behind.
			if next.Epoch == seen.Epoch+1 || seen.At.After(next.At) || next.Epoch == c.Epoch && len(c.Own) > 0 {
				lacking = lacking.WithoutServer(next.UUID)
			}
		}
		diverged = diverged.Union(lacking)
	}
	return diverged
}

// ofOwnSite returns the transactions of set that c can lose. At a product with a peer, those are not the peer's, and no batons.
func ofOwnSite(c Cut, set gtidset.Set) (own gtidset.Set) {
	if len(c.Own) == 0 {
		return set
	}
	for _, uuid := range c.Own {
		own = own.Union(set.OfServer(uuid))
	}
	return own
}

// formerMasterGTIDs returns the transactions of set that originated on an old or new master of the promotions in cuts. If the first
// promotion does not name its old master, every origin in its GTID set counts as that master.
func formerMasterGTIDs(cuts []Cut, set gtidset.Set) (found gtidset.Set) {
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

// divergedSince returns the transactions of a snapshot that later promotions lost. Those lost earlier are in Manifest.Diverged.
func (ts Timelines) divergedSince(m Manifest) gtidset.Set {
	t, _ := ts.Get(m.Timeline)
	later := slices.DeleteFunc(slices.Clone(t.Cuts), func(c Cut) bool { return c.Epoch <= m.Epoch })
	return Diverged(later, Sighting{Epoch: m.Epoch, At: m.Point, UUID: m.UUID}, m.GTIDs)
}
