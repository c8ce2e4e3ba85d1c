package promote

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestOutageLastsUntilASemiSyncReplicaIsAttached(t *testing.T) {
	step := func(name string) Note { return Note{Step: name, Ms: 1} }
	failed := func(name string) Note { return Note{Step: name, Ms: 1, Failed: true} }
	closed, open, awake, following := step("closed a with b"), step("writable b"), step("awake b"), step("following a ← b")
	unacked := Note{Step: "writable b", Ms: 1, Unacked: true}
	for fact, c := range map[string]struct {
		kind   Kind
		phases []Note
		ms     time.Duration
	}{
		"an acker was armed":          {Switchover, []Note{step("armed c with b"), closed, open, awake, following}, 2},
		"the old master acknowledges": {Switchover, []Note{closed, unacked, step("published"), following, awake}, 4},
		"it could not be attached":    {Switchover, []Note{closed, unacked, failed("following a ← b"), awake, step("following c ← b")}, 0},
		"no acker is left":            {Failover, []Note{step("drained b"), unacked, awake, step("following c ← b")}, 0},
		"arming failed":               {Failover, []Note{failed("armed c with b"), open, awake}, 0},
	} {
		assert.Equal(t, c.ms*time.Millisecond, Outage(c.kind, c.phases, nil), fact)
	}
}
