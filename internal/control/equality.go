package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// firstComparisonWait is how long a planned change waits for a comparison that has just begun. That of a small database ends meanwhile.
const firstComparisonWait = 10 * time.Second

// markUncompared marks the replicas of an inventory as not yet compared with their master, unless the policy wants no comparisons. The
// journal takes that mark only for a server that is new.
func markUncompared(chains []topology.Chain) {
	for i := range chains {
		compares := chains[i].Policy.VerifyEvery > 0
		chains[i].UpdateServers(func(s *topology.Server) { s.Uncompared = compares && s.Seat != topology.Master })
	}
}

// compareBeforeSwitch brings what is known of the next master up to date, as far as seconds allow. to names that server, or is empty for
// the candidate. It returns a refusal only for what the planner cannot know.
func (s *Service) compareBeforeSwitch(ctx context.Context, product, to string) error {
	if s.verifier == nil {
		return nil
	}
	s.awaitFirstComparison(ctx, product)
	live, err := s.watcher.Live(ctx, product, false)
	if err != nil { // the request fails with that too
		return nil
	}
	seen := live.Case.Assess()
	candidate, _ := seen.Chain.At(topology.Candidate)
	heir, _ := seen.Chain.Server(cmp.Or(to, candidate.Name))
	if heir.Standing != topology.In || heir.Seat == topology.Master || !seen.Up(heir.Name) || !seen.Up(seen.Chain.Master()) ||
		heir.Doubt != nil || seen.WhyUnproved(heir.Name) != "" || seen.CommitsHang() != "" || seen.Overloaded() != "" {
		return nil
	}
	if err := s.verifier.CompareDefinitions(ctx, seen, heir.Name); err != nil {
		return requests.RefusedError([]string{fmt.Sprintf("%s is not known to have the definitions and accounts of %s: %s", heir.Name,
			seen.Chain.Master(), err)}).WithHelp("\"failoverd verify %s --definitions\" compares them, and prints the repair. If the difference "+
			"does no harm, %s goes on, unless only this replica has it", product, promote.AcceptDifferencesFlag)
	}
	return nil
}

// awaitFirstComparison waits for a moment if the product's candidate is about to be compared for the first time.
func (s *Service) awaitFirstComparison(ctx context.Context, product string) {
	s.runner.PollUntil(ctx, firstComparisonWait, func() bool {
		p, err := s.Product(product)
		if err != nil {
			return true
		}
		candidate, _ := p.Chain.At(topology.Candidate)
		running := s.verifier.Running(product)
		return !candidate.Uncompared || running != nil && s.clock.Now().Sub(running.Began) > firstComparisonWait
	})
}

// withPresentSettings returns live with each server's variables read anew, if some are known to give other results than the master's. A
// person may have mended them since the last survey.
func (s *Service) withPresentSettings(ctx context.Context, live topology.Case) topology.Case {
	if !differsInResults(live.Assess()) {
		return live
	}
	_, examined := s.doctor.Examine(ctx, live.Chain)
	return withExamined(live, examined)
}

// differsInResults reports whether some server is known to give other results than the master.
func differsInResults(seen *topology.Assessment) bool {
	return slices.ContainsFunc(seen.Chain.Servers, func(s topology.Server) bool { return len(seen.UnlikeInResults(s.Name)) > 0 })
}

// withPeerSettings returns live with the variables of the peer's master. The planner refuses a peer without one.
func (s *Service) withPeerSettings(ctx context.Context, live topology.Case) (_ topology.Case, err error) {
	site := live.Chain.Site
	if site == nil || s.sites.Variables == nil || !site.MasterOf(live.Peer).Answers() {
		return live, nil
	}
	addr := site.MasterOf(live.Peer).Addr
	if live.PeerVariables, err = s.sites.Variables(ctx, live.Chain, addr); err != nil {
		return live, requests.RefusedError([]string{fmt.Sprintf("it is not known whether %s gives the same results: %s", addr, err)}).
			WithHelp("if you know that it does, add %s", promote.AcceptDifferencesFlag)
	}
	return s.withPresentSettings(ctx, live), nil
}
