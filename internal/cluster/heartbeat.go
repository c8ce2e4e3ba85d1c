package cluster

import "github.com/hashicorp/raft"

// SetHeartbeatHandler ignores Raft's fast-path heartbeat handler. That handler changes the term outside the main loop, so that an old
// leader can log an entry in its successor's term (hashicorp/raft, issue 695).
func (g *guardedTransport) SetHeartbeatHandler(func(raft.RPC)) {
	g.Transport.SetHeartbeatHandler(g.handleHeartbeat)
}

// handleHeartbeat answers a heartbeat of this follower's current term at once, and leaves all state changes to Raft's main loop. That loop
// may be waiting for the disk, and a leader that gets no answers steps down. The early answer is safe, because Raft raises its term before
// it votes.
func (g *guardedTransport) handleHeartbeat(rpc raft.RPC) {
	beat, ok := rpc.Command.(*raft.AppendEntriesRequest)
	r := g.raft.Load()
	if !ok || r == nil || r.State() != raft.Follower || r.CurrentTerm() != beat.Term {
		g.deliver(rpc)
		return
	}
	select {
	case g.answered <- raft.RPC{Command: beat, RespChan: make(chan raft.RPCResponse, 1)}:
	default: // the one that waits says the same
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: beat.Term, LastLog: r.LastIndex(), Success: true}, nil)
}
