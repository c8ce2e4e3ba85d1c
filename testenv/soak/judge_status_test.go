package soak

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
)

// saidFor returns claims in which c lasts from second 10 for so many seconds.
func saidFor(c claim, seconds int) claims {
	c.at = second(10)
	return claims{{at: second(1)}, c, {at: second(10 + seconds)}}
}

func TestFailoverMustBePossibleOnceAllServersAreBack(t *testing.T) {
	heldDown := claim{atWork: 4, obstacle: promote.ObstacleHoldDown}
	assert.Len(t, judgeReadiness(saidFor(heldDown, 10), second(0), 4), 1)
	assert.Empty(t, judgeReadiness(saidFor(heldDown, 9), second(0), 4), "status may take a moment")
	assert.Empty(t, judgeReadiness(saidFor(heldDown, 10), second(30), 4), "it was in an earlier round")
	assert.Empty(t, judgeReadiness(saidFor(claim{obstacle: promote.ObstacleServers}, 60), second(0), 4), "a server is away")
	assert.Empty(t, judgeReadiness(saidFor(heldDown, 60), second(0), 5), "a host was taken out")
	assert.Empty(t, judgeReadiness(saidFor(claim{atWork: 4}, 60), second(0), 4))
}

func TestDoubtNeedsAnEarlierCause(t *testing.T) {
	said := saidFor(claim{doubt: "db2 was doubted"}, 1)
	assert.Len(t, judgeDoubts(said, second(0), time.Time{}), 1)
	assert.Len(t, judgeDoubts(said, second(0), second(20)), 1)
	assert.Empty(t, judgeDoubts(said, second(0), second(5)))
}

func TestAlarmThatEndsByItselfIsAFinding(t *testing.T) {
	alarm := claim{needsYou: "db2 is quarantined"}
	assert.Len(t, judgeAlarms(saidFor(alarm, 8), second(0), []span{{second(2), second(9)}}), 1)
	assert.Empty(t, judgeAlarms(saidFor(alarm, 8), second(0), []span{{second(15), second(16)}}), "a person has acted")
	assert.Len(t, judgeAlarms(saidFor(alarm, 40), second(0), []span{{second(5), second(20)}}), 1, "the work that caused it does not end it")
	assert.Empty(t, judgeAlarms(saidFor(alarm, 4), second(0), nil), "status may take a moment")
	assert.Empty(t, judgeAlarms(saidFor(alarm, 8)[:2], second(0), nil), "it has not ended")
}
