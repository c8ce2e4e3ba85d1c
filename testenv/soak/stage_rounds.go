package soak

import (
	"math/rand/v2"
	"slices"
	"time"
)

// visible is how long a change lasts before anything hides it. No watcher can know of a setting that was changed between
// its last look and the server's death.
const visible = 3 * time.Second

// draw makes a round of a Stage. Two in five try the status. Of the rest, one in five is about an errant UPDATE, one in five begins a
// new chain, and two in five begin with something that happens to the backups.
func draw(seed uint64, round int) Script {
	if chance := rand.New(rand.NewPCG(^seed, uint64(round))); chance.IntN(5) < 2 {
		return drawTrial(chance)
	}
	chance := rand.New(rand.NewPCG(seed, uint64(round)))
	script := drawFaults(chance)
	switch lot := chance.IntN(5); {
	case lot == 0:
		return Script{drawStep(chance, rebirth)}
	case lot == 4:
		return drawErrant(chance)
	case lot <= 2 && script[0].kind() != disaster:
		return append(Script{drawStep(chance, backup), {Wait: oneOf(chance, visible, noticed+time.Second)}}, script...)
	}
	return script
}

// drawTrial makes up to two states, and loses a host once status can know of them.
func drawTrial(chance *rand.Rand) (script Script) {
	for range oneOf(chance, 0, 1, 1, 1, 1, 2, 2) {
		script = append(script, drawStep(chance, lasting))
	}
	return append(script, Step{Wait: factsAge + time.Duration(chance.IntN(60))*100*time.Millisecond}, drawStep(chance, trial))
}

func (s Script) triesStatus() bool { return len(s) > 0 && s[len(s)-1].kind() == trial }

func (s Step) kind() kind {
	op, _ := stageOperations.named(s.Operation)
	return op.kind
}

// drawFaults makes up to two changes, then one or two faults or moves of the master.
func drawFaults(chance *rand.Rand) Script {
	var script Script
	for range oneOf(chance, 0, 1, 1, 1, 2, 2) {
		step := drawStep(chance, oneOf(chance, breaks, chore))
		script = append(script, step, Step{Wait: oneOf(chance, visible, noticed+time.Second)})
	}
	if len(script) == 0 && chance.IntN(5) == 0 {
		return Script{drawStep(chance, disaster)}
	}
	first := drawStep(chance, oneOf(chance, fault, fault, move))
	if chance.IntN(3) == 0 {
		wait := Step{Wait: oneOf(chance, 0, 300*time.Millisecond, visible, noticed+time.Second)}
		return append(script, first, wait, drawStep(chance, oneOf(chance, fault, move)))
	}
	// A replica can still be asked when the master is gone, so its change needs no time to be seen.
	if n := len(script); n > 0 && first.Seat == master && slices.Contains(replicas, script[n-2].Seat) && chance.IntN(3) == 0 {
		script[n-1].Wait = 300 * time.Millisecond
	}
	return append(script, first)
}

func drawStep(chance *rand.Rand, of kind) Step {
	return stageOperations.draw(chance, func(op operation) bool { return op.kind == of })
}
