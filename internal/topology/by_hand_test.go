package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// TestManualReadOnlyAndStopReplicaAreDetected tells a statement from a restart, and a person from failoverd.
func TestManualReadOnlyAndStopReplicaAreDetected(t *testing.T) {
	const minute = Duration(time.Minute)
	open := Facts{UUID: "a", Uptime: minute}
	closed := Facts{UUID: "a", Uptime: minute + Duration(time.Second), SuperReadOnly: true, ReadOnly: true}
	restarted := closed
	restarted.Uptime = Duration(time.Second)
	assert.True(t, closed.ByHand(&open, Duration(time.Second), false))
	assert.False(t, restarted.ByHand(&open, Duration(time.Second), false), "it restarted")
	assert.False(t, closed.ByHand(&open, Duration(10*time.Second), false), "it restarted a while ago")
	assert.False(t, closed.ByHand(&closed, 0, false), "nobody saw it open")
	assert.True(t, closed.ByHand(&closed, 0, true))
	assert.False(t, closed.ByHand(nil, 0, false))
	assert.False(t, open.ByHand(&closed, 0, true), "it is open again")

	link := func(io, sql ThreadState, err string) *Facts {
		return &Facts{UUID: "b", Uptime: minute, SuperReadOnly: true, Link: &Link{IO: io, SQL: sql, SQLError: err}}
	}
	running := link(On, On, "")
	assert.True(t, link(Off, Off, "").ByHand(running, 0, false))
	assert.False(t, link(Off, On, "").ByHand(running, 0, false), "failoverd stops the receiver alone")
	assert.False(t, link(Off, Off, "error 1062").ByHand(running, 0, false), "it stopped by itself")
	assert.True(t, link(On, Off, "").ByHand(running, 0, false), "STOP REPLICA SQL_THREAD, or the end of START REPLICA UNTIL")
	assert.True(t, link(Off, Off, "").ByHand(link(Off, On, ""), 0, false), "one thread after the other")
	assert.True(t, link(On, Off, "").ByHand(link(On, Off, "error 1062"), 0, false), "it was repaired, and run up to a transaction")
	assert.False(t, link(On, Off, "").ByHand(link(Off, Off, ""), 0, false), "nobody saw it run")
	assert.False(t, running.ByHand(link(Off, Off, ""), 0, true))
}
