package cluster

import (
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
)

// lastAppend keeps the error of this node's latest append to its log. A leader repeats a failed append until it works.
type lastAppend struct {
	mu  sync.Mutex
	err error
}

// note stores err as the result of the latest log append, and returns it.
func (a *lastAppend) note(err error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err = nil; err != nil {
		a.err = fmt.Errorf("append to the log: %w", err)
	}
	return err
}

func (a *lastAppend) last() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}

// refusals tracks the log appends that followers have rejected and not yet stored. It reveals a full disk even at an older watcher
// that does not report one.
type refusals struct {
	mu sync.Mutex
	by map[raft.ServerID]refusal
}

// refusal names the first entry that a follower did not store, and the term of the leader that sent it.
type refusal struct{ term, index uint64 }

// AppendEntries implements raft.Transport. Raft leaves its pipeline at the first refusal, and repeats the append here.
func (g *guard) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) error {
	err := g.Transport.AppendEntries(id, target, args, resp)
	if err == nil {
		g.refusals.note(id, args, resp)
	}
	return err
}

func (r *refusals) note(id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case resp.Success && args.PrevLogEntry+uint64(len(args.Entries)) >= r.by[id].index:
		delete(r.by, id)
	case !resp.Success && !resp.NoRetryBackoff && resp.Term == args.Term && len(args.Entries) > 0: // its log fits, and its term
		if r.by == nil {
			r.by = map[raft.ServerID]refusal{}
		}
		r.by[id] = refusal{term: args.Term, index: min(resp.LastLog+1, args.Entries[len(args.Entries)-1].Index)}
	}
}

// refusedBy reports whether the member fails to store the entries that this node sends in its current term.
func (n *Node) refusedBy(id string) bool {
	r := &n.transport.refusals
	r.mu.Lock()
	defer r.mu.Unlock()
	refused, ok := r.by[raft.ServerID(id)]
	return ok && refused.term == n.raft.CurrentTerm()
}
