package snapshot

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const aDay = 24 * time.Hour

// upTo is the first n transactions of one server.
func upTo(t *testing.T, n string) gtidset.Set {
	set, err := gtidset.Parse("3E11FA47-71CA-11E1-9E33-C80AA9429562:1-" + n)
	require.NoError(t, err)
	return set
}

func TestRetentionKeepsSnapshotsNeededForPointInTimeRestore(t *testing.T) {
	at := func(name string, age time.Duration, timeline uint64, executed string) Manifest {
		return Manifest{ID: name, Point: noon.Add(-age), Timeline: timeline, GTIDs: upTo(t, executed), Format: Format}
	}
	damaged := func(m Manifest) Manifest { m.Damage = "lost pieces"; return m }
	sealed := func(m Manifest, full bool) Manifest { m.Format, m.Encrypted, m.Full = 0, true, full; return m }
	for name, c := range map[string]struct {
		StoreContents
		expired []string
		logFrom time.Duration
	}{
		"the snapshot before the window": {StoreContents{Logged: true, Manifests: []Manifest{at("a", 50*aDay, 1, "2"), at("b", 40*aDay, 1, "3"),
			at("c", aDay, 1, "4")}}, []string{"a"}, 40 * aDay},
		"the last one before a doubt": {StoreContents{Timelines: Timelines{{Number: 1},
			{Number: 2, Parent: 1, Fork: upTo(t, "3"), Doubt: "filter"}},
			Manifests: []Manifest{at("a", 52*aDay, 1, "2"), at("b", 51*aDay, 1, "3"), at("late", 50*aDay, 1, "4"), at("c", 49*aDay, 2, "5"),
				at("d", 0, 2, "6")}}, []string{"a", "late", "c"}, 51 * aDay},
		"not once the doubt is over": {StoreContents{Timelines: Timelines{{Number: 1},
			{Number: 2, Parent: 1, Fork: upTo(t, "3"), Doubt: "filter"},
			{Number: 3, Parent: 1, Fork: upTo(t, "3")}}, Manifests: []Manifest{at("a", 51*aDay, 1, "3"), at("b", 0, 3, "6")}}, []string{"a"}, 0},
		"the sound one before damaged ones": {StoreContents{Manifests: []Manifest{at("a", 41*aDay, 1, "2"), at("b", 40*aDay, 1, "3"),
			damaged(at("old", 20*aDay, 1, "4")), damaged(at("c", 2*aDay, 1, "5")), at("d", 0, 1, "6")}}, []string{"a", "old"}, 40 * aDay},
		"a damaged one stands for no day": {StoreContents{Manifests: []Manifest{damaged(at("a", 10*aDay+time.Hour, 1, "2")),
			at("b", 10*aDay, 1, "3"),
			at("c", 0, 1, "4")}}, []string{"a"}, 0},
		"the full one before those that cannot be judged": {StoreContents{Manifests: []Manifest{sealed(at("a", 42*aDay, 1, "2"), true),
			sealed(at("b", 41*aDay, 1, "3"), true), sealed(at("c", 40*aDay, 1, "4"), false)}}, []string{"a"}, 41 * aDay},
		"the first after a gap": {StoreContents{Gaps: []LogGap{{1, upTo(t, "4")}}, Manifests: []Manifest{at("a", 2*aDay+50*time.Minute, 1, "2"),
			at("b", 2*aDay+40*time.Minute, 1, "3"), at("c", 2*aDay+30*time.Minute, 1, "4"), at("d", 2*aDay+20*time.Minute, 1, "5"),
			at("e", 0, 1, "6")}}, []string{"b", "d"}, 2*aDay + 30*time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			retained := ApplyRetention(DefaultRetention, c.StoreContents, noon)
			assert.Equal(t, c.expired, retained.Expired)
			assert.Equal(t, c.logFrom, noon.Sub(retained.LogFrom))
		})
	}
}
