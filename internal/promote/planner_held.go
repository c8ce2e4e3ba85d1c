package promote

import (
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// withDelayResets adds steps that put back each SOURCE_DELAY that a failover may remove for a while: at the other survivors once the target
// has fetched what it lacks, and at all of them if the plan is aborted.
func withDelayResets(p *topology.Assessment, plan Plan) Plan {
	for _, s := range p.Chain.Servers {
		facts, _ := p.Facts(s.Name)
		if s.Name == plan.From || !p.Up(s.Name) || facts == nil || facts.Link == nil || facts.Link.Delay == 0 {
			continue
		}
		back := delayStep(s.Name, facts.Link.Delay)
		back.Lenient = true
		if plan.Undo = append(plan.Undo, back); s.Name != plan.Target {
			plan.Steps = append(plan.Steps, back)
		}
	}
	return plan
}

// delayStep returns the step that sets the server's SOURCE_DELAY.
func delayStep(server string, delay topology.Duration) Step {
	return Step{Goal: Delayed, Server: server, Need: int(delay.Std() / time.Second)}
}

// overrideWarnings returns warnings about operator settings that a promotion may override: delays, stopped applier threads and locks.
func overrideWarnings(p *topology.Assessment, target string) (text string) {
	for _, s := range p.Chain.Servers {
		facts, _ := p.Facts(s.Name)
		if s.Name == p.Chain.Master() || !p.Up(s.Name) || facts == nil || facts.Link == nil {
			continue
		}
		if s.Name != target {
			text += moveDelayWarning(p, s.Name)
		}
		when := s.Name + " becomes the master"
		if s.Name != target {
			if !mayFeed(p, s.Name, target) {
				continue
			}
			when = fmt.Sprintf("If %s needs acknowledged writes from %s", target, s.Name)
		}
		switch delay := facts.Link.Delay; {
		case delay > 0 && s.Name == target:
			text += fmt.Sprintf(". %s: its delay of %s is removed", when, delay)
		case delay > 0:
			text += fmt.Sprintf(". %s: its delay of %s is lifted, and put back afterwards", when, delay)
		}
		if facts.Link.ApplierStopped() {
			text += fmt.Sprintf(". %s: its stopped applier is started", when)
		}
		if facts.WritesHeldBy != "" {
			text += fmt.Sprintf(". %s: %s, which holds a lock there, is ended", when, facts.WritesHeldBy)
		}
	}
	return text
}

// moveDelayWarning returns a warning if repointing the named acker removes its SOURCE_DELAY for a while, or "". Without auto-position, the
// replica must execute its relay log first.
func moveDelayWarning(p *topology.Assessment, name string) string {
	facts, _ := p.Facts(name)
	if facts == nil || facts.Link == nil || facts.Link.AutoPosition || facts.Link.Delay == 0 || !p.Chain.IsAcker(name) {
		return ""
	}
	return fmt.Sprintf(". Without auto-position, acker %s must execute its relay log before it moves: its delay of %s is lifted, "+
		"and put back afterwards", name, facts.Link.Delay)
}

// mayFeed reports whether a failover to target may have to fetch transactions from the named server.
func mayFeed(p *topology.Assessment, name, target string) bool {
	theirs, _ := p.Facts(name)
	ours, _ := p.Facts(target)
	return p.Chain.IsAcker(name) || slices.ContainsFunc(p.Chain.Ackers, p.Stuck) ||
		ours != nil && !requiredGTIDs(p.Chain).Minus(ours.Held()).Common(theirs.Held()).Empty()
}
