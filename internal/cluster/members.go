package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// Peers returns the members in the newest configuration that this node knows, itself included.
func (n *Node) Peers() []Peer {
	future := n.raft.GetConfiguration() // answered from memory, at once
	if future.Error() != nil {
		return nil
	}
	var peers []Peer
	for _, s := range future.Configuration().Servers {
		peers = append(peers, Peer{ID: string(s.ID), Addr: string(s.Address), Voter: s.Suffrage == raft.Voter})
	}
	return peers
}

// Join adds a running, empty watcher as a voter, or changes a member's address. It works only on the leader, and first checks that the
// address answers: an unreachable voter uses up a three-node cluster's fault tolerance. It is idempotent; ErrUnknownOutcome means that the
// change may still take effect.
func (n *Node) Join(ctx context.Context, id, addr string) error {
	if id == "" || addr == "" {
		return errors.New("join: an id and an address are needed")
	}
	if err := n.checkCanLead(ctx); err != nil {
		return err
	}
	for _, p := range n.Peers() {
		switch {
		case p.ID == id && p.Addr == addr && p.Voter:
			return nil
		case p.ID != id && p.Addr == addr:
			return fmt.Errorf("join %s: %s is the address of %s; remove that watcher first: \"failoverd watchers remove %s\"", id, addr, p.ID, p.ID)
		}
	}
	if n.stream != nil {
		reach, cancel := context.WithTimeout(ctx, n.timing.RPC)
		defer cancel()
		conn, err := n.stream.dial(reach, addr)
		if err != nil {
			return fmt.Errorf("join %s: start the watcher first: %w", id, err)
		}
		conn.Close()
	}
	_, err := awaitFuture(ctx, n, func(queue time.Duration) raft.IndexFuture {
		return n.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(addr), 0, queue)
	})
	if err != nil {
		return fmt.Errorf("join %s: %w", id, n.classifyWriteError(err))
	}
	n.log.Info("watcher joined", "id", id, "addr", addr)
	return nil
}

// Remove takes a member out of the cluster. It works only on the leader, and the leader cannot remove itself: it must first give the
// leadership away. ErrUnknownOutcome means that the change may still take effect.
func (n *Node) Remove(ctx context.Context, id string) error {
	if err := n.checkCanLead(ctx); err != nil {
		return err
	}
	if id == n.cfg.ID {
		return fmt.Errorf("remove %s: it is the leader; hand the leadership over first: \"failoverd watchers transfer\"", id)
	}
	if _, ok := n.peer(id); !ok {
		return fmt.Errorf("remove %s: there is no such watcher", id)
	}
	_, err := awaitFuture(ctx, n, func(queue time.Duration) raft.IndexFuture {
		return n.raft.RemoveServer(raft.ServerID(id), 0, queue)
	})
	if err != nil {
		return fmt.Errorf("remove %s: %w", id, n.classifyWriteError(err))
	}
	n.log.Info("watcher removed", "id", id)
	return nil
}

// Transfer gives the leadership to the named voter. When to is empty, it goes to the voter that was heard last. Transfer
// returns when this node no longer leads, and has heard from its successor or waited Timing.Election for that. It fails
// after Timing.Election when the other node does not stand for election; this node then continues to lead.
func (n *Node) Transfer(ctx context.Context, to string) error {
	if !n.isRaftLeader() {
		return n.notLeaderError()
	}
	if to == n.cfg.ID {
		return nil
	}
	target, ok := n.peer(to)
	if to == "" {
		// Raft's own choice goes by log position alone and may fall on a dead peer.
		if target, ok = n.chooseSuccessor(); !ok && n.Voters() > 1 {
			return fmt.Errorf("%s keeps the leadership: no other watcher can store entries; \"failoverd watchers\" says why", n.cfg.ID)
		}
	}
	if !ok || !target.Voter {
		return fmt.Errorf("%s keeps the leadership: only another watcher that is a voter can take it; \"failoverd watchers\" lists them",
			n.cfg.ID)
	}
	n.transfers.Add(1)
	_, err := awaitFuture(ctx, n, func(time.Duration) raft.Future {
		return n.raft.LeadershipTransferToServer(raft.ServerID(target.ID), raft.ServerAddress(target.Addr))
	})
	if err != nil {
		return fmt.Errorf("hand leadership to %s: %w", target.ID, err)
	}
	n.awaitSuccessor(ctx)
	return nil
}

// successorPoll is the time between two looks for a new leader.
const successorPoll = 2 * time.Millisecond

// awaitSuccessor waits until this node's term has ended and another node leads, for Timing.Election at most.
//
// Raft calls a transfer done as soon as the successor stands. If this node stopped then, its vote could be lost. The third watcher could
// also find its leader dead before it is asked for its vote, and stand too (vacancy.go). Neither of the two would win.
func (n *Node) awaitSuccessor(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.timing.Election)
	defer cancel()
	for {
		leader, _ := n.Leader()
		anotherLeads := leader != "" && leader != n.cfg.ID
		if anotherLeads && !n.IsLeader() {
			return
		}
		if !retry.Sleep(ctx, successorPoll) {
			return
		}
	}
}

func (n *Node) peer(id string) (Peer, bool) {
	for _, p := range n.Peers() {
		if p.ID == id {
			return p, true
		}
	}
	return Peer{}, false
}

// chooseSuccessor returns the voter to transfer the leadership to: the most recently heard of those that can store entries.
func (n *Node) chooseSuccessor() (best Peer, ok bool) {
	var heard time.Time
	for _, p := range n.Peers() {
		if p.ID == n.cfg.ID || !p.Voter || n.rejectsAppends(p.ID) || n.cfg.CannotStore != nil && n.cfg.CannotStore(p.ID) {
			continue
		}
		if at := n.lastContact(p.Addr); !ok || at.After(heard) {
			best, heard, ok = p, at, true
		}
	}
	return best, ok
}

// lastContact returns when the watcher at the Raft address addr was last heard from, or zero if that is unknown.
func (n *Node) lastContact(addr string) time.Time {
	if n.stream == nil {
		return time.Time{}
	}
	return n.stream.lastContact(addr)
}

// Voters returns the number of voting members.
func (n *Node) Voters() (count int) {
	for _, p := range n.Peers() {
		if p.Voter {
			count++
		}
	}
	return count
}
