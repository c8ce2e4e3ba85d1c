package backup

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

const aWeek = 7 * 24 * time.Hour

func TestFirstDrillFollowsTheFirstSnapshot(t *testing.T) {
	for every, drills := range map[time.Duration]int{aWeek: 1, 0: 0} {
		synctest.Test(t, func(t *testing.T) {
			work, _ := running(t, func(c *ServiceConfig) { c.DrillEvery = every })
			time.Sleep(55 * time.Second)
			assert.Zero(t, work.look().drills, "the snapshot takes a minute")
			time.Sleep(20 * time.Second)
			assert.Equal(t, drills, work.look().drills)
			time.Sleep(2 * time.Hour)
			assert.Equal(t, drills, work.look().drills)
		})
	}
}

func TestFailedFirstDrillIsRepeatedOnTheSameDay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		work, leader := running(t, func(c *ServiceConfig) {
			c.DrillEvery = aWeek
			c.Work.(*fakeWork).drillNote = wire.DrillNote{Snapshot: "x", Why: "the disk is full"}
		})
		time.Sleep(50 * time.Minute)
		assert.Equal(t, 1, work.look().drills)
		work.set(func() { work.drillNote = wire.DrillNote{Snapshot: "x", Passed: true} })
		time.Sleep(20 * time.Minute)
		assert.True(t, leader.report().Drill.Passed)
	})
}

func TestFailedDrillIsRepeatedLessAndLessOftenAndOnlyUntilOneHasPassed(t *testing.T) {
	failed := LastDueTime("shop/drill", aWeek, time.Now()).Add(time.Minute)
	for name, c := range map[string]struct {
		days            []wire.Day
		snapshot, since time.Duration
		due             bool
	}{
		"an hour after the first":    {[]wire.Day{{Failed: 1}}, time.Minute, time.Hour, true},
		"without a newer snapshot":   {[]wire.Day{{Failed: 1}}, -time.Minute, time.Hour, false},
		"3 hours after the third":    {[]wire.Day{{Failed: 1}, {Failed: 2}}, time.Minute, 3 * time.Hour, false},
		"4 hours after the third":    {[]wire.Day{{Failed: 1}, {Failed: 2}}, time.Minute, 4 * time.Hour, true},
		"where one has passed":       {[]wire.Day{{Passed: 1}, {Failed: 1}}, time.Minute, 48 * time.Hour, false},
		"there in the next interval": {[]wire.Day{{Passed: 1}, {Failed: 1}}, time.Minute, aWeek, true},
	} {
		assert.Equal(t, c.due, DrillDue(DrillTiming{Product: "shop", Every: aWeek, Now: failed.Add(c.since), Newest: failed.Add(c.snapshot),
			Last: &wire.DrillNote{At: failed}, Days: c.days}), name)
	}
}

// unsavedDrills cannot store the report of a drill, so that the stores go on showing an old one.
type unsavedDrills struct {
	*fakeWork
	old wire.DrillNote
}

func (w unsavedDrills) Survey(ctx context.Context) Survey {
	s := w.fakeWork.Survey(ctx)
	s.Drill = &w.old
	return s
}

func (w unsavedDrills) Drill(ctx context.Context) (wire.DrillNote, error) {
	note, _ := w.fakeWork.Drill(ctx)
	return note, errors.New("save the report of the drill: access denied")
}

func TestDrillWithoutAStoredReportIsNeitherForgottenNorRepeatedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		work, leader := running(t, func(c *ServiceConfig) {
			c.DrillEvery, c.Work = aWeek, unsavedDrills{c.Work.(*fakeWork), wire.DrillNote{Passed: true, At: time.Now().Add(-2 * aWeek)}}
		})
		time.Sleep(10 * time.Minute)
		assert.Equal(t, 1, work.look().drills)
		assert.False(t, leader.report().Drill.Passed)
	})
}

// crampedDrills has no room for its first drill.
type crampedDrills struct{ *fakeWork }

func (w crampedDrills) Drill(ctx context.Context) (wire.DrillNote, error) {
	note, err := w.fakeWork.Drill(ctx)
	if w.look().drills == 1 {
		return wire.DrillNote{}, restore.ErrNoRoom
	}
	return note, err
}

func TestDrillThatIsLeftOutIsNoFailureAndIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		work, leader := running(t, func(c *ServiceConfig) { c.DrillEvery, c.Work = aWeek, crampedDrills{c.Work.(*fakeWork)} })
		time.Sleep(noRoomPause)
		assert.Equal(t, 1, work.look().drills)
		assert.Nil(t, leader.report().Drill)
		assert.Contains(t, leader.report().Restorable.NoDrill, "make room")
		time.Sleep(10 * time.Minute)
		assert.NotNil(t, leader.report().Drill)
		assert.Empty(t, leader.report().Restorable.NoDrill)
	})
}
