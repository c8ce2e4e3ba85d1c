package journal

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// applyAccept records that a plan starts. It fails if another plan is in progress or the epoch is wrong. No server is changed before this
// command is committed.
func (s *State) applyAccept(p *Product, _ uint64, c Command) error {
	plan := *c.Accept
	if p.Open != nil {
		return fmt.Errorf("product %s: plan %d (%s) is open: %w", plan.Product, p.Open.Plan.ID, p.Open.Plan.Kind, ErrStale)
	}
	if err := s.checkBrakeWithLimit(plan, c.At, failoverLimit(len(s.Products))); err != nil {
		return err
	}
	if err := cmp.Or(p.checkSiteUnchanged(plan), promote.CheckExercise(p.Chain, &plan), p.checkOpensDurable(plan)); err != nil {
		return err
	}
	want := p.Chain.Epoch
	if plan.Kind.Promotes() {
		want++
	}
	if plan.Epoch != want {
		return fmt.Errorf("product %s: the plan is for epoch %d, not %d: %w", plan.Product, plan.Epoch, want, ErrStale)
	}
	if len(plan.Steps) == 0 || plan.Commit > len(plan.Steps) ||
		(plan.Kind.Promotes() && (plan.After == nil || plan.Commit >= len(plan.Steps))) {
		return fmt.Errorf("product %s: the %s plan has %d steps and commits at %d", plan.Product, plan.Kind, len(plan.Steps), plan.Commit)
	}
	if plan.Rolling != 0 && (p.Rolling == nil || p.Rolling.Version != plan.Rolling) {
		return fmt.Errorf("product %s: the rolling restart has changed since the plan was made: %w", plan.Product, ErrStale)
	}
	if plan.Scheduled {
		if p.Scheduled == nil {
			return fmt.Errorf("product %s: no switchover is scheduled any more: %w", plan.Product, ErrStale)
		}
		p.Scheduled = nil
	}
	if plan.Kind == promote.Failover && plan.Rule == topology.RuleOperator { // a person no longer waits for a stopped master
		p.Chain.Stop = nil
	}
	s.Plans++
	plan.ID = s.Plans
	p.Open = &promote.Progress{Plan: plan}
	p.OpenedAt = c.At
	for _, step := range plan.Steps {
		if step.Goal == promote.Relaxed {
			p.recordRelaxed(step.Server, step.Process)
		}
		p.recordDoubt(step.Server, step.Doubt, c.At)
		if step.Goal == promote.Skipped {
			p.Chain.Errants().RecordSkipped(step.Server, step.Floor)
		}
	}
	return nil
}

// productWithOpenPlan returns the product if the plan with this ID is in progress for it. For any other plan it returns ErrStale.
func (s *State) productWithOpenPlan(product string, id uint64) (*Product, error) {
	p, err := s.product(product)
	if err != nil {
		return nil, err
	}
	if p.Open == nil || p.Open.Plan.ID != id {
		return nil, fmt.Errorf("product %s: plan %d is not open: %w", product, id, ErrStale)
	}
	return p, nil
}

// applyStepDone records a finished step of the plan in progress, and closes the plan after its last step. A repeat changes nothing.
func (s *State) applyStepDone(index uint64, c Command) error {
	d := *c.Done
	p, err := s.productWithOpenPlan(d.Product, d.Plan)
	if err != nil {
		return err
	}
	if p.Open.Undoing != d.Undoing || d.Index != p.Open.Next {
		return fmt.Errorf("product %s: step %d of plan %d is not the next (%d): %w", d.Product, d.Index, d.Plan, p.Open.Next, ErrStale)
	}
	open := *p.Open
	step := open.Steps()[open.Next]
	open.Notes = append(append([]promote.Note(nil), open.Notes...), d.Note)
	open.Next++
	p.Open = &open
	if !d.Note.Failed {
		p.applyStepEffect(step, d.Note, c.At)
		s.trackRollingStep(index, p, step)
	}
	if open.Finished() {
		end := Entry{Result: ResultDone, Outcome: "done"}
		if open.Undoing {
			end = Entry{Result: ResultRolledBack, Outcome: "taken back: " + open.AbortWhy}
		}
		s.closePlan(index, p, c.At, end)
	}
	return nil
}

// applyStepEffect updates the stored chain for a finished plan step, such as a new master, role or set of ackers. note is the step's
// result.
func (p *Product) applyStepEffect(step promote.Step, note promote.Note, at time.Time) {
	plan, errants := p.Open.Plan, p.Chain.Errants()
	p.recordDoubt(cmp.Or(note.Doubted, step.Server), note.Doubt, at)
	if plan.Purpose == promote.TakesInRestored && step.Goal == promote.Standing {
		p.recordRestore(step.Server)
	}
	if p.Chain.Site != nil {
		p.applySiteEffect(step, note, at)
	}
	switch step.Goal {
	case promote.Saved:
		errants.RecordSaved(step.Server, note.Errant)
		p.Chain.UpdateServers(func(s *topology.Server) {
			if s.Name == step.Server && note.Clone != "" {
				s.CloneMark = note.Clone
			}
		})
	case promote.Cloned:
		p.recordClone(step.Server, note.Donor, at)
		errants.RecordReplaced(step.Server, note.Burned)
	case promote.Durable:
		p.recordDurableSync(step.Server, note.Process, at)
	case promote.Detached:
		if step.Server == p.Chain.Attached {
			p.Chain.Attached = ""
		}
		p.clearArmed(step.Server)
	case promote.Following, promote.Disarmed: // from here on it offers what it should
		p.clearArmed(step.Server)
	case promote.Burned:
		errants.RecordBurned(step.Server, note.Burned)
	case promote.Harmless:
		errants.RecordRead(step.Server, note.Reading())
	case promote.NotHeldElsewhere:
		errants.RecordChecked(note.Burned, note.Absent)
		p.Chain.UpdateServers(func(s *topology.Server) {
			if slices.Contains(note.Absent, s.Name) {
				s.CloneMark = "" // a copy from before says nothing of what came after it
			}
		})
	case promote.Ackers:
		p.Chain.Ackers = step.Others
		if step.Need > 0 {
			p.Chain.Acks = step.Need
		}
	case promote.Seats:
		p.assignSeats(step.Servers)
	case promote.Standing:
		if step.Standing != topology.In && !plan.Disarms(step.Server) {
			p.markArmed(step.Server)
		}
		p.Chain.UpdateServers(func(s *topology.Server) {
			if s.Name != step.Server {
				return
			}
			s.Standing, s.Why, s.Until, s.Restoring = step.Standing, step.Why, step.Until, step.Restoring
			if step.Standing == topology.In || step.Standing == topology.Quarantined {
				s.CloneMark = ""
			}
		})
		if step.Standing == topology.In {
			errants.RecordInRotation(step.Server)
		}
	case promote.Fenced:
		p.Chain.Fencing = ""
	case promote.Writable:
		p.Chain.Fencing = ""
		if plan.After != nil && !p.Open.Undoing {
			p.recordPromotion(*plan.After, at)
			p.recordCut(note.Cut, at)
		}
	}
}

// recordCut records the GTID set at which a new master took over, which is where the previous master's history ends. It records nothing for
// an empty set, which a leader of an older release sends.
func (p *Product) recordCut(set gtidset.Set, at time.Time) {
	if set.Empty() {
		return
	}
	p.Chain.Opened = set
	if p.Chain.Standby() { // no history ends: the feed brings what this master lacks
		return
	}
	master, _ := p.Chain.Server(p.Open.Plan.Target)
	p.appendCut(topology.Cut{Server: p.Open.Plan.Target, UUID: master.UUID, GTIDs: set, At: at})
}

// appendCut stores c as the beginning of the present epoch.
func (p *Product) appendCut(c topology.Cut) {
	c.Epoch = p.Chain.Epoch
	for _, s := range p.Chain.Servers {
		if p.Chain.Site != nil && s.UUID != "" {
			c.Own = append(c.Own, s.UUID)
		}
	}
	p.Cuts = append(append([]topology.Cut(nil), p.Cuts...), c)
	p.Cuts = p.Cuts[max(0, len(p.Cuts)-maxCuts):]
}

// markArmed records that a server may still have semi-sync acknowledgements enabled, although it should not.
func (p *Product) markArmed(name string) {
	if !slices.Contains(p.Chain.Armed, name) {
		p.Chain.Armed = append(slices.Clone(p.Chain.Armed), name)
	}
}

// clearArmed records that a server no longer sends semi-sync acknowledgements that it should not.
func (p *Product) clearArmed(name string) {
	p.Chain.Armed = slices.DeleteFunc(slices.Clone(p.Chain.Armed), func(other string) bool { return other == name })
}

// assignSeats replaces the chain's servers and their roles with a plan's list. It keeps what probes have since found about each server.
func (p *Product) assignSeats(servers []topology.Server) {
	servers = slices.Clone(servers)
	for i, s := range servers {
		if now, known := p.Chain.Server(s.Name); known {
			servers[i] = s.WithFindingsOf(now)
			servers[i].Delay = now.Delay // the plan of a leader of an earlier release lacks it
		}
	}
	p.Chain.Servers = servers
}

// recordPromotion copies the new master, roles, ackers and epoch from after, the chain as the plan leaves it, to the stored chain. It keeps
// what operators have changed meanwhile.
func (p *Product) recordPromotion(after topology.Chain, at time.Time) {
	pardon := slices.ContainsFunc(after.Servers, func(s topology.Server) bool {
		now, _ := p.Chain.Server(s.Name)
		return now.Standing == topology.Quarantined && s.Standing != topology.Quarantined ||
			s.Seat == topology.Master && !now.Errants().WithRows().Empty()
	})
	heir, _ := p.Chain.Server(after.Master()) // with what was known of it as a replica
	p.assignSeats(after.Servers)
	p.Chain.UnknownAckers = nil
	p.Chain.Stop = nil
	p.Chain.GivenUp = nil
	if p.Open.Plan.Unproved != "" {
		p.markUncompared(p.Open.Plan.From)
	}
	p.moveDoubtToReplicas(at)
	p.Chain.Errants().RecordAdopted(after.Errants().Adopted())
	p.Chain.Errants().RecordPromoted(pardon)
	// a silent acker still follows the old master, and may acknowledge for it when that is promoted again
	for _, acker := range p.Chain.Ackers {
		if !slices.Contains(after.Ackers, acker) && acker != after.Master() {
			p.markArmed(acker)
		}
	}
	p.Chain.Ackers, p.Chain.Acks = after.Ackers, after.Acks
	if p.Chain.Site != nil { // a new far writer may have begun an epoch meanwhile
		after.Epoch = p.Chain.Epoch + 1
		p.endOpening()
		p.Chain.UpdateSite(func(site *topology.Site) { site.Exercise = false }) // only the former master has test data
	}
	p.Chain.Epoch = after.Epoch
	p.carryDifferenceOver(p.Open.Plan.From, heir)
	if p.Open.Plan.Loss != nil { // what is lost is no measure for the next master
		p.Chain.HighWater = gtidset.Set{}
	} else {
		p.Chain.HighWater = p.Chain.HighWater.Union(after.HighWater)
	}
	p.Chain.Opened = gtidset.Set{} // that was the master before
	for _, note := range p.Open.Notes {
		p.Chain.HighWater = p.Chain.HighWater.Union(note.HighWater)
	}
	p.Chain.Attached = p.Open.Plan.Target
	if after.Last != nil {
		last := *after.Last
		last.At = at
		p.Chain.Last = &last
	}
}

// closePlan ends the plan in progress and writes its history entry, with the Raft log index as ID. Only the result fields of end are used.
func (s *State) closePlan(index uint64, p *Product, at time.Time, end Entry) {
	e := p.OpenEntry()
	e.ID, e.At, e.Result, e.Outcome, e.GaveWay = index, at, end.Result, end.Outcome, end.GaveWay
	e.Ms = max(0, at.Sub(p.OpenedAt).Milliseconds())
	if p.Open.Plan.Kind == promote.Quarantine {
		e.Rule = p.Open.Plan.Rule
	}
	s.appendHistory(*e)
	s.rollingPlanEnded(index, p, at, end)
	s.prolongTokens(at, p.Chain.Product)
	p.Open, p.OpenedAt, p.Hooks = nil, time.Time{}, nil
}

// applyAbort aborts the plan in progress, or starts its undo steps. It is refused once the new master may be writable.
func (s *State) applyAbort(index uint64, c Command) error {
	p, err := s.productWithOpenPlan(c.Abort.Product, c.Abort.Plan)
	if err != nil {
		return err
	}
	if p.Open.Undoing && !c.Abort.Outright {
		return fmt.Errorf("product %s: plan %d is being taken back already: %w", c.Abort.Product, c.Abort.Plan, ErrStale)
	}
	if p.Open.Plan.Kind.Promotes() && p.Open.MayHaveOpened() {
		return fmt.Errorf("product %s: plan %d may have opened %s: it only goes forward: %w", c.Abort.Product, c.Abort.Plan,
			p.Open.Plan.Target, ErrStale)
	}
	if p.Open.Plan.Kind.Promotes() || p.Open.Plan.Kind == promote.SiteChange {
		for _, step := range p.Open.Plan.Steps[:p.Open.Plan.Commit] {
			if step.Goal == promote.Armed { // for the target; nobody may know whether it was done
				p.markArmed(step.Server)
			}
		}
	}
	if next := p.Open.Steps()[p.Open.Next]; next.Goal == promote.Fenced && next.Server == p.Chain.Master() {
		p.Chain.Fencing = next.Server
	}
	if len(p.Open.Plan.Undo) == 0 || c.Abort.Outright || p.Open.Plan.Kind == promote.SiteChange && p.Open.MayHaveOpened() {
		s.closePlan(index, p, c.At, Entry{Result: ResultAborted, Outcome: "given up: " + c.Abort.Why, GaveWay: c.Abort.GivesWay})
		return nil
	}
	open := *p.Open
	open.Undoing, open.Next, open.AbortWhy = true, 0, c.Abort.Why
	p.Open = &open
	return nil
}

// applySupersede closes an unfinished promotion whose new master may be writable, and treats that server as the master.
func (s *State) applySupersede(index uint64, c Command) error {
	p, err := s.productWithOpenPlan(c.Supersede.Product, c.Supersede.Plan)
	if err != nil {
		return err
	}
	if !p.Open.Plan.Kind.Promotes() || !p.Open.MayHaveOpened() {
		return fmt.Errorf("product %s: plan %d has opened nothing: %w", c.Supersede.Product, c.Supersede.Plan, ErrStale)
	}
	if !p.Open.Opened() {
		p.recordPromotion(*p.Open.Plan.After, c.At)
	}
	s.closePlan(index, p, c.At, Entry{Result: ResultSuperseded, Outcome: "overtaken: " + c.Supersede.Why})
	return nil
}
