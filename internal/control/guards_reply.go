package control

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

// completeMasterReply completes the reply to a poll from the guard of the server name, if that server is the master. It adds the master's
// configured group commit delay. It cancels a pending kill if the master answers again: the network fault that caused the kill request may
// be over.
func (s *Service) completeMasterReply(ctx context.Context, chain topology.Chain, name string, ask api.GuardRequest, reply *api.GuardReply) {
	master, _ := chain.At(topology.Master)
	if master.Name != name {
		return
	}
	reply.CommitDelay = &master.CommitDelay
	if !reply.End || !ask.Confirm {
		return
	}
	reply.IfFrozen = true
	live, err := s.watcher.Live(ctx, chain.Product, false)
	if err != nil {
		return
	}
	seen := live.Case.Assess()
	reply.IfFrozen = seen.MayBeBack()
	if sign := seen.SignOfLife(); sign != "" {
		reply.End = false
		s.Guards.cancelKill(master, sign)
	}
}

// mayBeRelaxed reports whether the server is relaxed, or may become so before its guard's next poll. It is false where a person has
// switched the syncs off.
func (s *Service) mayBeRelaxed(ctx context.Context, chain topology.Chain, name string) bool {
	server, _ := chain.Server(name)
	if server.Relaxed != "" || server.Seat != topology.Candidate || chain.Mode != topology.Auto {
		return server.Relaxed != ""
	}
	live, err := s.watcher.Live(ctx, chain.Product, false)
	if err != nil {
		return false
	}
	facts, _ := live.Case.Assess().Facts(name)
	return facts != nil && facts.SyncsCommits()
}

// cancelKill cancels the pending request to kill a server. The waiting call of Kill fails with why.
func (g *Guards) cancelKill(s topology.Server, why string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if guard := g.byAddr[s.Addr()]; guard.pending != nil {
		guard.pending.failed = why
		guard.setPending(nil)
	}
}
