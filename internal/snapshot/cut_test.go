package snapshot

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestOnlyGTIDsThatNewMasterLackedCountAsDiverged(t *testing.T) {
	const a, b = "aaaaaaaa-0000-0000-0000-000000000001", "bbbbbbbb-0000-0000-0000-000000000002"
	const dump, outside = "dddddddd-0000-0000-0000-000000000004", "eeeeeeee-0000-0000-0000-000000000005"
	noon := time.Date(2026, 11, 28, 12, 0, 0, 0, time.UTC)
	cuts := []Cut{{Epoch: 2, From: a, UUID: b, At: noon, GTIDs: gtidset.Must(a + ":1-10," + outside + ":1-3")},
		{Epoch: 3, UUID: a, At: noon.Add(time.Hour), GTIDs: gtidset.Must(a + ":1-10," + b + ":1-5," + outside + ":1-4")}}
	for name, c := range map[string]struct {
		epoch     uint64
		at        time.Time
		seen, not string
	}{
		"lost by two promotions":                 {1, noon, a + ":8-12," + b + ":1-7", a + ":11-12," + b + ":6-7"},
		"what the present master committed":      {3, noon, a + ":8-12," + b + ":1-7", b + ":6-7"},
		"a promotion is heard of a moment late":  {2, noon, a + ":8-12," + b + ":1-5", ""},
		"no watcher answered for two promotions": {1, noon.Add(2 * time.Hour), a + ":1-12," + b + ":1-5", ""},
		"a source outside the chain":             {3, noon, outside + ":1-9", ""},
		"a write at the dump slave":              {3, noon, dump + ":1", dump + ":1"},
	} {
		seen := Sighting{Epoch: c.epoch, At: c.at, UUID: dump}
		assert.Equal(t, c.not, Diverged(cuts, seen, gtidset.Must(c.seen)).String(), name)
	}
}

func TestSiteLosesItsSurplusAndNothingOfItsPeer(t *testing.T) {
	const a, peer = "aaaaaaaa-0000-0000-0000-000000000001", "eeeeeeee-0000-0000-0000-000000000005"
	const baton = "fa110fe2-ba70-8000-0000-000000000000"
	own := []string{a}
	cuts := []Cut{ // it takes over, rejoins without a:11-12, and takes over again
		{Epoch: 3, UUID: a, Own: own, GTIDs: gtidset.Must(peer + ":1-5," + baton + ":1")},
		{Epoch: 5, From: a, Own: own, GTIDs: gtidset.Must(a + ":1-10," + peer + ":1-8," + baton + ":1")},
		{Epoch: 7, UUID: a, Own: own, GTIDs: gtidset.Must(a + ":1-12," + peer + ":1-9," + baton + ":1:3")}}
	for name, c := range map[string]struct {
		cuts      int
		epoch     uint64
		seen, not string
	}{
		"the peer writes again":                      {1, 4, peer + ":1-7," + baton + ":1:3", ""},
		"switches are heard of late":                 {1, 1, a + ":1-3," + peer + ":1-7", ""},
		"the surplus":                                {2, 3, a + ":1-12", a + ":11-12"},
		"the surplus, seen while fenced":             {2, 4, a + ":1-12," + peer + ":1-9", a + ":11-12"},
		"a dump slave that is not rebuilt yet":       {2, 5, a + ":1-12", a + ":11-12"},
		"the surplus, after its GTIDs were burned":   {3, 3, a + ":1-12", a + ":11-12"},
		"what the site writes after the switch back": {3, 7, a + ":1-20," + peer + ":1-9", ""},
	} {
		assert.Equal(t, c.not, Diverged(cuts[:c.cuts], Sighting{Epoch: c.epoch}, gtidset.Must(c.seen)).String(), name)
	}
}
