package cluster

import (
	"time"

	"github.com/hashicorp/raft"
)

// pooledConnections is how many idle connections Raft keeps to each peer.
const pooledConnections = 3

// insistentTransport repeats a request for a vote that has failed at once.
//
// A follower's idle connections are from its last election or its own term, and Raft does not notice that the peer has restarted since.
// It asks only once in an election, so such a connection would cost the vote. A peer answers a repeated request as it did the first.
type insistentTransport struct {
	*raft.NetworkTransport
	timeout time.Duration // of one request
}

// RequestVote implements raft.Transport.
func (t insistentTransport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse) error {
	return t.insist(func() error { return t.NetworkTransport.RequestVote(id, target, args, resp) })
}

// RequestPreVote implements raft.WithPreVote.
func (t insistentTransport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse) error {
	return t.insist(func() error { return t.NetworkTransport.RequestPreVote(id, target, args, resp) })
}

// insist asks on each idle connection and then on a new one, until one answers. A peer that lets a request time out is not asked again.
func (t insistentTransport) insist(ask func() error) error {
	began := time.Now()
	for range pooledConnections {
		err := ask()
		if err == nil || time.Since(began) >= t.timeout {
			return err
		}
	}
	return ask()
}
