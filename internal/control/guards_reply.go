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

// cancelKill cancels the pending request to kill a server. The waiting call of Kill fails with why.
func (g *Guards) cancelKill(s topology.Server, why string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if guard := g.byAddr[s.Addr()]; guard.pending != nil {
		guard.pending.failed = why
		guard.setPending(nil)
	}
}
