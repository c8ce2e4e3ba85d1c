package cluster

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

// watchLeader starts an election at once when the leader's process has provably died.
//
// Raft waits for a heartbeat timeout, because silence proves nothing. A dead process is proved by its host, which closes all its
// connections and refuses new ones. A slow, frozen or partitioned leader refuses nothing, and gets the usual timeout.
//
// One watcher's proof is not enough, because a firewall can refuse connections too. So a watcher first asks for pre-votes, and stands only
// if a majority has the same proof. A refused pre-vote changes nothing. Each watcher yields only to those that rank ahead of it, so two
// never stand at once.
func (n *Node) watchLeader() {
	for {
		select {
		case <-n.done:
			return
		case <-n.stream.parted:
		}
		for n.succeed() {
			select {
			case <-n.done:
				return
			case <-time.After(vacancyEvery):
			}
		}
		n.setGone("")
	}
}

// vacancyEvery is the time between two tries to replace a disconnected leader. Raft's own timeout ends them at the latest.
const vacancyEvery = 20 * time.Millisecond

// succeed starts an election if the leader's process is provably dead and a majority agrees. It reports whether to try again.
func (n *Node) succeed() (again bool) {
	leader, addr := n.Leader()
	if leader == "" || leader == n.cfg.ID || !n.stream.lost(leader) || n.closing.Load() || n.stuckAt() != "" || n.transport.isSilent() {
		return false
	}
	timeout, cancel := context.WithTimeout(context.Background(), n.timing.Heartbeat/4)
	defer cancel()
	if !refuses(timeout, addr) {
		return true
	}
	if n.setGone(leader) {
		n.log.Warn("the leader's process has ended", "leader", leader, "addr", addr)
	}
	if n.backed(timeout, leader) && n.takes(leader) {
		n.transport.stand()
	}
	return true
}

// takes reports whether this node may stand to replace the dead leader: it has yielded to no other, and no new leader was elected
// meanwhile.
func (n *Node) takes(leader string) bool {
	if now, _ := n.Leader(); now != leader || n.raft.State() != raft.Follower {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.settle(leader, n.cfg.ID)
}

// settle records by as the one candidate to replace the dead leader. It returns false if another is recorded already. The caller
// holds n.mu.
func (n *Node) settle(leader, by string) bool {
	if n.gone != leader || (n.stands != "" && n.stands != by) {
		return false
	}
	n.stands = by
	return true
}

// refuses reports whether every IP address of addr refuses a TCP connection, which shows that no process listens there.
func refuses(ctx context.Context, addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return false
	}
	for _, ip := range ips {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(ip, port))
		if err == nil {
			conn.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return false
		}
	}
	return len(ips) > 0
}

// setGone records the leader whose process is proved dead, or "" for none, and reports whether that is a change.
func (n *Node) setGone(leader string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.gone == leader {
		return false
	}
	n.gone, n.stands = leader, ""
	return true
}

// backed asks the other voters for a pre-vote, and reports whether a majority grants it and none refuses.
func (n *Node) backed(ctx context.Context, leader string) bool {
	own := n.claim()
	request := &raft.RequestPreVoteRequest{
		RPCHeader:    raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.cfg.ID), Addr: []byte(n.transport.LocalAddr())},
		Term:         n.raft.CurrentTerm() + 1,
		LastLogIndex: own.index,
		LastLogTerm:  own.term,
	}
	voters, asked := 0, 0
	peers := n.Peers()
	answers := make(chan (*raft.RequestPreVoteResponse), len(peers))
	for _, p := range peers {
		if !p.Voter {
			continue
		}
		if voters++; p.ID == n.cfg.ID || p.ID == leader {
			continue
		}
		asked++
		n.workers.Go(func() {
			answer := &raft.RequestPreVoteResponse{}
			if err := n.transport.RequestPreVote(raft.ServerID(p.ID), raft.ServerAddress(p.Addr), request, answer); err != nil {
				answer = nil
			}
			answers <- answer
		})
	}
	votes := 1
	for range asked {
		select {
		case answer := <-answers:
			if answer != nil && !answer.Granted {
				return false
			}
			if answer != nil {
				votes++
			}
		case <-ctx.Done():
			return false
		}
	}
	return votes > voters/2
}

// yields reports whether to grant a pre-vote although Raft still knows a leader: this node has proof of its death too, and the requester
// ranks ahead. This node then does not stand.
func (n *Node) yields(to *raft.RequestPreVoteRequest) bool {
	leader, _ := n.Leader()
	other, known := n.peer(string(to.ID))
	if leader == "" || !n.stream.lost(leader) || to.Term <= n.raft.CurrentTerm() || !known || !other.Voter ||
		!(claim{to.LastLogTerm, to.LastLogIndex, other.ID}).ahead(n.claim()) {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.settle(leader, other.ID)
}

// claim decides which of several watchers stands for election: by last log entry, then by ID.
type claim struct {
	term, index uint64 // of the last entry in its log
	id          string
}

// ahead reports whether c should stand for election before of. The more complete log wins, then the lower ID.
func (c claim) ahead(of claim) bool {
	return cmp.Or(-cmp.Compare(c.term, of.term), -cmp.Compare(c.index, of.index), cmp.Compare(c.id, of.id)) < 0
}

// claim returns this node's last log position and ID, which rank it in an early election.
func (n *Node) claim() claim {
	stats := n.raft.Stats() // the term of the last entry is told nowhere else
	number := func(key string) uint64 {
		v, _ := strconv.ParseUint(stats[key], 10, 64)
		return v
	}
	own := claim{number("last_log_term"), number("last_log_index"), n.cfg.ID}
	if snapshot := number("last_snapshot_index"); snapshot > own.index { // the log may be empty behind one
		own.term, own.index = number("last_snapshot_term"), snapshot
	}
	return own
}
