package backup

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/wire"
)

func TestAutomaticRestoreStartsOnlyOnLeaderRequestAndAfterBackoff(t *testing.T) {
	now := time.Date(2026, 11, 28, 19, 20, 0, 0, time.UTC)
	order := &wire.Refill{Server: "db3", UUID: "new"}
	for fact, c := range map[string]struct {
		timing RestoreTiming
		begin  bool
	}{
		"no order":                     {RestoreTiming{Heard: now}, false},
		"the first order":              {RestoreTiming{Request: order, Heard: now}, true},
		"the leader is silent":         {RestoreTiming{Request: order, Heard: now.Add(-restoreLeaderTimeout)}, false},
		"it is whole":                  {RestoreTiming{Request: order, Heard: now, Previous: wire.Refilling{UUID: "new", Restored: "x"}}, false},
		"it has a new disk again":      {RestoreTiming{Request: order, Heard: now, Previous: wire.Refilling{UUID: "old", Restored: "x"}}, true},
		"the last try was interrupted": {RestoreTiming{Request: order, Heard: now, Previous: wire.Refilling{UUID: "new"}}, true},
		"a try failed just now": {RestoreTiming{Request: order, Heard: now, Previous: wire.Refilling{UUID: "new"}, Failures: 1,
			Failed: now.Add(-4 * time.Second)}, false},
		"a try failed a while ago": {RestoreTiming{Request: order, Heard: now, Previous: wire.Refilling{UUID: "new"}, Failures: 1,
			Failed: now.Add(-5 * time.Second)}, true},
		"many failed, the last a while ago": {RestoreTiming{Request: order, Heard: now, Previous: wire.Refilling{UUID: "new"}, Failures: 99,
			Failed: now.Add(-maxRestoreBackoff)}, true},
		"many failed, the last a moment ago": {RestoreTiming{Request: order, Heard: now, Previous: wire.Refilling{UUID: "new"}, Failures: 99,
			Failed: now.Add(-time.Minute)}, false},
	} {
		t.Run(fact, func(t *testing.T) {
			c.timing.Now = now
			assert.Equal(t, c.begin, RestoreDue(c.timing))
		})
	}
}

func TestServiceRestoresServerOnlyWhileLeaderRequestsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		work, leader := running(t, nil)
		time.Sleep(3 * time.Second)
		assert.Empty(t, leader.told(), "a leader that does not know of this is told nothing")
		order := &wire.Refill{Server: "db3", Addr: "10.0.0.3:3306", UUID: "new"}
		leader.order(func(o *wire.Orders) { o.Refill = order })
		time.Sleep(10 * time.Second)
		assert.Equal(t, "load", leader.told().Phase)
		assert.Greater(t, leader.told().ForMs, int64(5000))

		leader.order(func(o *wire.Orders) { o.Refill = nil })
		time.Sleep(3 * time.Second)
		assert.Equal(t, wire.Refilling{Instance: leader.told().Instance, Server: "db3", UUID: "new"}, leader.told(), "it ended that")
		require.Len(t, work.look().refills, 1)

		leader.order(func(o *wire.Orders) { o.Refill = order })
		time.Sleep(10 * time.Second)
		leader.order(func(*wire.Orders) { leader.err = errors.New("away") })
		time.Sleep(restoreLeaderTimeout + 3*time.Second)
		leader.order(func(*wire.Orders) { leader.err = nil })
		require.Len(t, work.look().refills, 2)
		time.Sleep(3 * time.Second)
		require.Len(t, work.look().refills, 3, "it goes on when a leader is heard again")

		time.Sleep(time.Minute)
		assert.Equal(t, "20261122T204500Z-e1-aabbcc", leader.told().Restored)
		assert.Empty(t, leader.told().Phase)
		assert.Equal(t, []string{"restore done"}, leader.outcomes())
		leader.order(func(*wire.Orders) { assert.Equal(t, "db3", leader.events[0].Server) })
		time.Sleep(10 * time.Minute)
		assert.Len(t, work.look().refills, 3, "once is enough")
	})
}

func TestServiceRetriesFailedAutomaticRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		work, leader := running(t, nil)
		time.Sleep(2 * time.Minute) // a snapshot is there
		work.set(func() { work.lasts, work.fails = time.Second, errors.New("it is not empty") })
		leader.order(func(o *wire.Orders) { o.Refill = &wire.Refill{Server: "db3", UUID: "new"} })
		time.Sleep(time.Minute)
		assert.Equal(t, "it is not empty", leader.told().Failing)
		assert.InDelta(t, 4, len(work.look().refills), 1)
		assert.Equal(t, []string{"restore failed: it is not empty"}, leader.outcomes())
		work.set(func() { work.fails = ErrNothingToResume })
		leader.order(func(o *wire.Orders) { o.Refill = &wire.Refill{Server: "db3", UUID: "other", Resume: true} })
		time.Sleep(20 * time.Second)
		assert.Empty(t, leader.told().Failing, "the leader says why")
		assert.Len(t, leader.outcomes(), 1)
	})
}
