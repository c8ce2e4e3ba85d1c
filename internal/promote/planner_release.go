package promote

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology"
)

// Release is the kind of plan that switches semi-sync off at servers before they leave the inventory.
const Release Kind = "release"

// ForRelease plans switching semi-sync off at replicas that leave the inventory while their product stays. None of them is in the recorded
// set of ackers. They go into maintenance, so that no repair switches semi-sync on again meanwhile. The plan is nil if none of them
// answers.
func ForRelease(c topology.Case, leaving []string, actor string) *Plan {
	p := c.Assess()
	var steps []Step
	for _, s := range c.Chain.Servers {
		if !slices.Contains(leaving, s.Name) || !p.Up(s.Name) {
			continue
		}
		steps = append(steps, releaseReplica(p, s.Name, false)...)
		if s.Standing != topology.Quarantined {
			why := "is being removed from the inventory by " + actor
			steps = append(steps, Step{Goal: Standing, Server: s.Name, Standing: topology.Maintenance, Why: why})
		}
	}
	if len(steps) > 0 {
		steps = append(steps, Step{Goal: Published, Lenient: true})
	}
	return releasePlan(c.Chain, steps, strings.Join(leaving, ", "), actor)
}

// ForProductRelease plans switching semi-sync off at the named servers when their product, in mode observe, leaves the inventory. The
// master stops waiting for acknowledgements first. If that is not possible, its replicas keep semi-sync on, or its commits would wait for
// ever. The plan is nil when nothing can be done.
func ForProductRelease(c topology.Case, leaving []string, actor string) *Plan {
	p, chain, master := c.Assess(), c.Chain, c.Chain.Master()
	var steps []Step
	masterWaits := !slices.Contains(leaving, master) || !p.Up(master)
	if !masterWaits {
		if chain.AcksAtMaster() > 0 { // should the product stay after all, the journal knows that the master acknowledged alone
			steps = append(steps, Step{Goal: Ackers, Others: union(chain.Ackers, master), Need: chain.AcksNeeded()})
		}
		steps = append(steps, Step{Goal: Acks, Server: master})
	}
	for _, name := range leaving {
		if name != master && p.Up(name) {
			steps = append(steps, releaseReplica(p, name, masterWaits && chain.IsAcker(name))...)
		}
	}
	return releasePlan(chain, steps, "product "+chain.Product, actor)
}

// releaseReplica returns the steps that switch both sides of semi-sync off at a replica. There are no steps if needed is true, which says
// that the master depends on that replica.
func releaseReplica(p *topology.Assessment, name string, needed bool) []Step {
	facts, _ := p.Facts(name)
	if needed || isSecondWriter(p, name) {
		return nil
	}
	for _, source := range p.Chain.Servers {
		if facts != nil && facts.Link != nil && facts.Link.SourceAddr == source.Addr() && isSecondWriter(p, source.Name) {
			return nil
		}
	}
	steps := []Step{{Goal: Disarmed, Server: name, Lenient: true}}
	if server, _ := p.Chain.Server(name); server.Relaxed != "" {
		steps = append(steps, Step{Goal: Durable, Server: name, Lenient: true})
	}
	if facts != nil && facts.Source.Enabled {
		steps = append(steps, Step{Goal: Fenced, Server: name, Lenient: true})
	}
	return steps
}

// isSecondWriter reports whether a server is writable with semi-sync although it is not the master. Such a server is either a former
// master, whose commits must not get an OK, or a server that an operator promoted, which must not be fenced. Only an operator can tell.
func isSecondWriter(p *topology.Assessment, name string) bool {
	facts, _ := p.Facts(name)
	return name != p.Chain.Master() && p.Up(name) && facts != nil && facts.Open() && facts.Source.Enabled
}

// releasePlan wraps the steps in a plan for a removal from the inventory; what names the servers or the product. It returns nil if there
// are no steps.
func releasePlan(chain topology.Chain, steps []Step, what, actor string) *Plan {
	if len(steps) == 0 {
		return nil
	}
	return &Plan{Product: chain.Product, Kind: Release, Epoch: chain.Epoch, Rule: topology.RuleOperator, Actor: actor,
		Why: "removal of " + what + " from the inventory", Steps: steps, Commit: len(steps)}
}

// LeftAfterRelease lists what an operator must do by hand at the leaving servers where the plan did not switch semi-sync off, the master
// first. done has the results of the plan's finished steps. plan may be nil.
func LeftAfterRelease(c topology.Case, leaving []string, plan *Plan, done []Note) []string {
	p := c.Assess()
	var left []string
	for _, name := range leaving {
		why := whyNotReleased(p, name, plan, done)
		if why == "" {
			continue
		}
		s, _ := c.Chain.Server(name)
		text := fmt.Sprintf("%s of %s (%s) %s. ", name, c.Chain.Product, s.Addr(), why)
		sourceOff, replicaOff := p.Spell(name, sourceOffSQL)+p.SpellingHint(name), p.Spell(name, replicaOffSQL)+p.SpellingHint(name)
		switch {
		case s.Seat == topology.Master:
			left = slices.Insert(left, 0, text+"Unless mysqld restarts, run there, before you change its replicas: "+sourceOff)
		case isSecondWriter(p, name):
			left = slices.Insert(left, 0, text+"If it is a former master, kill mysqld (SIGKILL). If it is to take writes, run there: "+sourceOff)
		case s.Standing == topology.Out && c.Chain.Last != nil && c.Chain.Last.From == name:
			left = append(left, text+"It is a former master and may still be writable: kill mysqld there (SIGKILL)")
		default:
			left = append(left, text+"Unless mysqld restarts, run there: "+replicaOff)
		}
	}
	return left
}

// The statements with which an operator switches semi-sync off.
const (
	sourceOffSQL  = "SET GLOBAL rpl_semi_sync_source_enabled = OFF"
	replicaOffSQL = "SET GLOBAL rpl_semi_sync_replica_enabled = OFF; STOP REPLICA IO_THREAD; START REPLICA IO_THREAD"
)

// whyNotReleased returns why semi-sync may still be on at a server, empty when the plan switched it off.
func whyNotReleased(p *topology.Assessment, name string, plan *Plan, done []Note) string {
	switch {
	case !p.Up(name):
		return "does not answer, so semi-sync may still be on"
	case isSecondWriter(p, name):
		return "is writable and waits for acknowledgements"
	}
	why := "keeps semi-sync on, because its source may wait for it"
	if plan == nil {
		return why
	}
	for i, step := range plan.Steps {
		switch {
		case step.Server != name || step.Goal == Standing:
		case i >= len(done):
			return "may still have semi-sync on, because the plan was given up"
		case done[i].Failed:
			return "may still have semi-sync on (" + done[i].Text + ")"
		default:
			why = ""
		}
	}
	return why
}
