package webservers

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/journal"
)

func TestRolloutSummaryShowsHowFastWebServersSwitchedToNewMaster(t *testing.T) {
	at := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	p := promotion{"shop", 2, at}
	var switches []webServerSwitch
	for i := range 40 {
		switches = append(switches, webServerSwitch{fmt.Sprintf("web%02d", i), true, time.Duration(i+1) * 10 * time.Millisecond})
	}
	got, final := p.rollout(switches, at.Add(time.Second))
	assert.True(t, final)
	assert.Equal(t, journal.Moved{Product: "shop", Epoch: 2, Known: 40, Moved: 40, HalfMs: 200, MostMs: 380, AllMs: 400}, got)

	for i := range 30 {
		switches[i].switched = false
	}
	_, final = p.rollout(switches, at.Add(59*time.Second))
	assert.False(t, final, "they have a minute")
	got, final = p.rollout(switches, at.Add(time.Minute))
	assert.True(t, final)
	assert.Len(t, got.Missing, journal.MaxMissingNames)
	assert.Equal(t, "web00", got.Missing[0])
	assert.Equal(t, 10, got.Moved)
	assert.Zero(t, got.HalfMs)
}

func TestRolloutCountsOnlyWebServersAffectedByPromotion(t *testing.T) {
	at := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	w := NewTracker(requests.Runner{}, nil)
	tell := func(id string, epoch uint64, after time.Duration, movedMs int64) {
		r := wire.Report{ID: id, Machine: id, Epochs: map[string]uint64{"shop": epoch}}
		if movedMs >= 0 {
			r.MovedMs = map[string]int64{"shop": movedMs}
		}
		w.record(FollowerID{"web", "10.0.0.1", id}, r, at.Add(after))
	}
	tell("moved", 2, 3*time.Second, 2900)
	tell("sooner-than-this-watcher-knew", 2, 3*time.Second, 3100)
	tell("late", 1, 2*time.Second, -1)
	tell("gone-before", 1, -2*time.Minute, -1)
	tell("started-after", 2, 20*time.Second, -1)
	assert.ElementsMatch(t, []webServerSwitch{{"web (moved)", true, 100 * time.Millisecond}, {"web (sooner-than-this-watcher-knew)",
		true, 0}, {"web (late)", false, 0}},
		w.webServerSwitches(promotion{"shop", 2, at}))
}
