package watcher

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
)

func TestDisabledEventsAreRecordedOnlyIfAnOperatorChangedThem(t *testing.T) {
	nightly := []string{"shop.nightly"}
	for name, c := range map[string]struct {
		stored, found []string
		asleep        int
		readOnly      bool
		recorded      bool
	}{
		"one was disabled":                  {found: nightly, recorded: true},
		"the last one was enabled":          {stored: nightly, found: []string{}, recorded: true},
		"nothing changed":                   {stored: nightly, found: nightly},
		"the probe did not read them":       {stored: nightly},
		"replication has left one disabled": {found: nightly, asleep: 1},
		"the master is read-only":           {found: nightly, readOnly: true},
	} {
		t.Run(name, func(t *testing.T) {
			around := &stillLife{c: caseOf(t, "healthy/all-well"), clock: time.Now()}
			around.c.Chain.DisabledEvents = c.stored
			for _, v := range around.c.Views {
				if f := v.Sightings[around.c.Chain.Master()].Facts; f != nil {
					f.DisabledEvents, f.AsleepEvents, f.ReadOnly, f.SuperReadOnly = c.found, c.asleep, c.readOnly, c.readOnly
				}
			}
			require.NoError(t, NewController("shop", around, func(Event) {}).recordDisabledEvents(t.Context(), around.c.Assess()))
			var want []string
			if c.recorded {
				events := &journal.SetDisabledEvents{Product: "shop", Epoch: around.c.Chain.Epoch, Disabled: c.found}
				want = []string{string(journal.Command{Events: events}.Encode())}
			}
			assert.Equal(t, want, around.proposed)
		})
	}
}
