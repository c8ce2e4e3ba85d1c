package cluster

import "github.com/hashicorp/raft"

// SetHeartbeatHandler implements raft.Transport. Raft's own handler is not used. It changes the term beside the main loop, so
// that an old leader can log an entry in its successor's term (hashicorp/raft, issue 695).
func (g *guardedTransport) SetHeartbeatHandler(func(raft.RPC)) {
	g.Transport.SetHeartbeatHandler(g.handleHeartbeat)
}

// handleHeartbeat answers a heartbeat of the follower's own term at once, and leaves every state change to Raft's main loop. That loop may
// wait for the disk, and a leader without answers steps down. The answer is true, because Raft raises its term before it votes.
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
