package reach

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// saveErrant saves the server's errant transactions before its data is replaced. It computes the set again, because it may have grown since
// the plan was made. It returns a history message.
func saveErrant(ctx context.Context, s stepContext) (string, error) {
	if !s.step.Floor.Empty() { // the server does not run, and saved them itself
		s.note.Errant = s.step.Floor
		if s.step.Where != "" { // the plan of an earlier release does not say
			s.note.Saved = &promote.SavedTransactions{Server: s.step.Server, Count: s.step.Floor.Count(), Where: s.step.Where, Set: s.step.Floor}
		}
		return fmt.Sprintf("%s cuts %s off its binary log before it starts", s.step.Server, topology.Transactions(s.step.Floor.Count())), nil
	}
	info, server, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	facts, err := server.Status(ctx)
	if err != nil {
		return "", err
	}
	if facts.Clone != nil && facts.Clone.Emptied {
		if facts.Clone.State == topology.CloneFailed {
			s.note.Clone = facts.Clone.Begun
		} else if info.CloneMark == "" { // else a copy would never count
			s.note.Clone = "none"
		}
		// A half copy that booted open may have been written to. It would give these GTIDs again.
		left, err := errantAt(ctx, s, info, facts)
		s.note.Errant = left.OfServer(facts.UUID)
		return "what it held is gone already", err
	}
	errant, err := errantAt(ctx, s, info, facts)
	if err != nil {
		return "", err
	}
	if info.Replaced(facts) {
		errant = errant.Union(s.chain.Errants().GivenAgain(facts))
		if errant.Empty() {
			return "what it held is gone already", nil
		}
	}
	if err := doubtOwnTables(ctx, s, facts, errant); err != nil {
		return "", err
	}
	// What another server gave and is known to have changed nothing is not this one's to give again.
	s.note.Errant, s.note.Clone = errant.Minus(s.chain.Errants().Harmless().WithoutServer(facts.UUID)), "none"
	switch {
	case facts.Clone == nil:
	case facts.Clone.State != topology.CloneInProgress:
		s.note.Clone = facts.Clone.Begun
	case info.CloneMark != "": // its copy counts when it is complete; one whose process died shows as under way too
		s.note.Clone = info.CloneMark
	}
	if errant.Empty() {
		return "nothing to save", nil
	}
	where, err := s.Save(ctx, s.chain.Product, info, errant)
	var unsaved *topology.UnsavedError
	if errors.As(err, &unsaved) {
		// What a rewind cut off the binary log was saved before. Of the rest a person was told, and agreed.
		if lost := unsaved.Set.Minus(s.chain.Errants().SavedByRewind(facts)); lost.Empty() || s.plan.Loss != nil &&
			s.plan.Loss.Known.Contains(lost) {
			err = nil
		}
	}
	if err != nil {
		return "", fmt.Errorf("saving %s %s: %w", topology.ErrantTransactions(errant.Count()), errant, err)
	}
	count := errant.Count()
	if unsaved != nil {
		count = errant.Minus(unsaved.Set).Count()
	}
	if count > 0 {
		s.note.Saved = &promote.SavedTransactions{Server: info.Name, Count: count, Where: where, Set: errant}
	}
	return fmt.Sprintf("%s saved in %s", topology.ErrantTransactions(errant.Count()), where), nil
}

// errantAt returns the transactions of a read-only server that the master lacks or has with other content. info and facts are the server's
// journal entry and probe. The master is probed after the server.
func errantAt(ctx context.Context, s stepContext, info topology.Server, facts topology.Facts) (gtidset.Set, error) {
	if info.Seat == topology.Master && s.chain.Standby() {
		return surplusOfMaster(ctx, s, facts)
	}
	_, master, err := s.lookup(s.chain.Master())
	if err != nil {
		return gtidset.Set{}, err
	}
	truth, err := master.Status(ctx)
	if err != nil {
		return gtidset.Set{}, fmt.Errorf("asking master %s for proof: %w", s.chain.Master(), err)
	}
	if err := checkMasterData(ctx, s, s.chain.Master(), truth); err != nil {
		return gtidset.Set{}, err
	}
	return s.chain.Errants().At(info, facts, truth), nil
}

// cloneFromDonor replaces the server's data by a clone. It returns ErrUnderway until that is done, and other repairs may go first
// meanwhile. The string is a history message.
func cloneFromDonor(ctx context.Context, s stepContext) (string, error) {
	if s.step.Server == s.chain.Master() {
		return "", fmt.Errorf("%s is the master of epoch %d", s.step.Server, s.chain.Epoch)
	}
	donor, _, err := s.lookup(s.step.Source)
	if err != nil {
		return "", err
	}
	info, server, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	facts, err := server.Status(ctx)
	switch {
	case err != nil:
		return "", err
	case info.Replaced(facts):
		if facts.Link != nil { // the donor's, with its delay and all else
			err = server.ForgetSource(ctx)
		}
		if errors.Is(err, topology.ErrNotYet) { // it replicates since it restarted, and is behind
			return "", fmt.Errorf("%s executes what it received since it was cloned: %w (%w)", info.Name, topology.ErrUnderway, err)
		}
		if s.note.Donor = facts.Clone.Source; err == nil {
			s.note.Burned, err = s.undoneBurn(ctx, facts)
		}
		return "cloned from " + facts.Clone.Source, err
	case facts.Clone != nil && facts.Clone.State == topology.CloneInProgress:
		if err := server.Clone(ctx, donor); err != nil { // the adapter closes a server that was emptied
			return "", err
		}
		return "", fmt.Errorf("%s clones from %s, %s: %w", s.step.Server, facts.Clone.Source, facts.Clone.Stage, topology.ErrUnderway)
	case info.CloneFailure(facts) != "":
		return "", errors.New(info.CloneFailure(facts)) // the next plan begins again
	case facts.Open():
		return "", fmt.Errorf("%s is writable: it has to be fenced first", s.step.Server)
	}
	if err := prepareRecipient(ctx, s, server); err != nil {
		return "", err
	}
	if err := server.Clone(ctx, donor); err != nil {
		return "", err
	}
	return "", fmt.Errorf("%s begins to clone from %s: %w", s.step.Server, donor.Name, topology.ErrUnderway)
}

// undoneBurn returns the burned GTIDs that a standby's cloned replica would give again: it burned them as master, and the next master never
// received them.
func (s stepContext) undoneBurn(ctx context.Context, cloned topology.Facts) (gtidset.Set, error) {
	lacking := s.chain.Errants().Burned().OfServer(cloned.UUID).Minus(cloned.Executed)
	if !s.chain.Standby() || lacking.Empty() {
		return gtidset.Set{}, nil
	}
	master, err := s.referenceFacts(ctx)
	return lacking.Minus(master.Executed), err
}

// whileCloneRestarts turns the error of a step into ErrUnderway if its server may be restarting with the data of a clone. A clone goes
// on while its plan gives way, so that can happen in each step up to Cloned of the plan that resumes it.
func whileCloneRestarts(chain topology.Chain, plan promote.Plan, step promote.Step, err error) error {
	info, _ := chain.Server(step.Server)
	upToClone := plan.Kind == promote.Rebuild && step.Server == plan.Target &&
		slices.Contains([]promote.Goal{promote.Disarmed, promote.Revoked, promote.Drained, promote.Saved, promote.Cloned}, step.Goal)
	cloning := upToClone && info.CloneMark != "" || step.Goal == promote.PeerCloned
	if !cloning || !errors.Is(err, topology.ErrUnreachable) {
		return err
	}
	return fmt.Errorf("%s may be restarting with its new data: %w (%w)", info.Name, topology.ErrUnderway, err)
}

// checkNotHeldElsewhere checks that no other server has a rebuilt server's errant transactions. It runs before the master commits empty
// transactions under their GTIDs, which would hide the difference. An unreachable server is checked when it returns. It returns a history
// message.
func checkNotHeldElsewhere(ctx context.Context, s stepContext) (string, error) {
	set, executed, err := s.retiredGTIDs(ctx, s.step.Server)
	if !s.step.Floor.Empty() {
		set = s.step.Floor
	}
	set = set.Minus(executed) // it does not give them again, as topology.Assessment.Reusable says
	if err != nil || s.chain.Errants().Burnable().Contains(set) {
		return "", err
	}
	judge := s.referenceServer()
	_, master, err := s.lookup(judge)
	if err != nil {
		return "", err
	}
	truth, err := master.Status(ctx)
	if err != nil {
		return "", err
	}
	// Transactions that the master did get belong to the chain and will not be given again. Those that are being taken
	// out of use were read, and others may hold them.
	left := set.Minus(truth.Executed).Minus(s.chain.Errants().Burnable())
	for _, other := range s.chain.Servers {
		if other.Name == s.step.Server || other.Name == judge {
			continue
		}
		theirs, err := s.Server(other).Status(ctx)
		switch {
		case errors.Is(err, topology.ErrUnreachable):
			s.note.Absent = append(s.note.Absent, other.Name)
		case err != nil:
			return "", err
		case theirs.Clone != nil && theirs.Clone.Emptied: // it holds nothing, and a copy will have what the chain has
		case (s.plan.Kind == promote.Failover || s.chain.Standby()) && !theirs.Held().Common(left).Empty():
			s.note.Absent = append(s.note.Absent, other.Name) // there is no master to rebuild it from; it is doubted
		case !theirs.Held().Common(left).Empty():
			return "", fmt.Errorf("%s holds some of %s too: it is to be rebuilt first", other.Name, left)
		}
	}
	s.note.Burned = set
	return fmt.Sprintf("%d GTIDs will be taken out of use", left.Count()), nil
}

// retiredGTIDs returns the GTIDs of the errant transactions that the server created before it was rebuilt, and what it has executed now.
func (s stepContext) retiredGTIDs(ctx context.Context, name string) (set, executed gtidset.Set, err error) {
	_, server, err := s.lookup(name)
	if err != nil {
		return set, executed, err
	}
	facts, err := server.Status(ctx)
	return s.chain.Errants().FormerOf(facts.UUID), facts.Executed, err
}

// burnGTIDs makes the master commit empty transactions under the GTIDs of the rebuilt server's errant transactions. As a later master that
// server would use these GTIDs again, and a server that still has the old transactions would skip the new ones. It returns a history
// message.
func burnGTIDs(ctx context.Context, s stepContext) (string, error) {
	set := s.step.Floor
	if set.Empty() {
		retired, _, err := s.retiredGTIDs(ctx, s.step.Source)
		if set = retired.Common(s.chain.Errants().Burnable()); err != nil || set.Empty() {
			return "", err
		}
	}
	if !s.chain.Errants().Burnable().Contains(set) {
		return "", fmt.Errorf("%s was not asked for", set.Minus(s.chain.Errants().Burnable()))
	}
	master, truth, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	burn := master.Burn
	if s.chain.Standby() {
		burn = master.BurnAtStandby
	}
	if left := set.Minus(truth.Executed); !left.Empty() {
		if err := burn(ctx, left); errors.Is(err, topology.ErrNotYet) && s.chain.Standby() { // no acker holds it up
			return "", fmt.Errorf("%s takes %d GTIDs out of use: %w", s.step.Server, left.Count(), topology.ErrUnderway)
		} else if err != nil {
			return "", fmt.Errorf("taking %d GTIDs out of use: %w", left.Count(), err)
		}
	}
	// A write at a standby's master takes the first of these GTIDs, and would then pass for an empty transaction.
	if s.chain.Standby() && s.plan.Purpose != promote.ForcesSite {
		if err := checkHarmless(ctx, master, s.step.Server, set); err != nil {
			return "", err
		}
	}
	s.note.Burned = set
	return fmt.Sprintf("%d GTIDs are out of use", set.Count()), nil
}

// relayLogHasNothingToSave reports whether the master is proved to have all that the step's server has yet to execute. A rebuild then need
// not wait for a slow applier.
func relayLogHasNothingToSave(ctx context.Context, s stepContext) bool {
	info, server, err := s.lookup(s.step.Server)
	if err != nil {
		return false
	}
	facts, err := server.Status(ctx)
	if err != nil {
		return false
	}
	executed := facts.Executed
	facts.Executed = facts.Held() // as it would be after the wait
	errant, err := errantAt(ctx, s, info, facts)
	return err == nil && executed.Contains(errant)
}
