package serve

import (
	"cmp"
	"fmt"
	"net"
	"time"

	"github.com/failoverd/failoverd/internal/cluster"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/owned"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// Recover makes this stopped watcher the only member of its Raft cluster, for use after the majority was lost. In the local journal it
// drops unfinished operations (such as failovers) and sets every product to observe mode. It returns the products' names.
func Recover(cfg config.Config) (products []string, err error) {
	machine := &recoveryMachine{}
	err = cluster.Recover(cluster.Config{ID: cfg.ID, Advertise: cfg.Raft.Advertise, Dir: cfg.Data, Peers: initialPeers(cfg)},
		formatGuard{machine, func(err error) { machine.refused = err }})
	owned.AdoptAll(cfg.Data)
	return machine.names, cmp.Or(machine.refused, err)
}

// ReachablePeers returns the other watchers that accept a connection on their Raft port, as "ID (address)".
func ReachablePeers(cfg config.Config) []string {
	var reachable []string
	for _, w := range cfg.Watchers {
		if w.ID == cfg.ID {
			continue
		}
		if conn, err := net.DialTimeout("tcp", w.Raft, 2*time.Second); err == nil {
			_ = conn.Close()
			reachable = append(reachable, fmt.Sprintf("%s (%s)", w.ID, w.Raft))
		}
	}
	return reachable
}

// recoveryMachine is the Raft state machine with which Recover loads the journal from disk and writes it back.
type recoveryMachine struct {
	state   *journal.State
	refused error    // why no snapshot may replace the journal
	names   []string // the products that were set to observe mode
}

// Apply applies one entry of the Raft log to the journal's state. It returns the command's result, or an error if it cannot be parsed.
func (r *recoveryMachine) Apply(index uint64, command []byte) any {
	c, err := journal.Parse(index, command)
	if err != nil {
		return err
	}
	if r.state == nil {
		r.state = journal.New()
	}
	return r.state.ApplyCommand(index, c)
}

// Restore replaces the journal's state with a Raft snapshot.
func (r *recoveryMachine) Restore(snapshot []byte) (err error) {
	r.state, err = journal.Decode(snapshot)
	return err
}

// Snapshot sets every product to observe mode and drops its unfinished operation, as the journal may be outdated. It returns the encoded
// journal.
func (r *recoveryMachine) Snapshot() ([]byte, error) {
	if r.refused != nil {
		return nil, r.refused
	}
	if r.state == nil {
		r.state = journal.New()
	}
	r.names = r.state.Names()
	for _, p := range r.state.Products {
		p.WasAuto = p.WasAuto || p.Chain.Mode == topology.Auto
		p.Chain.Mode = topology.Observe
		p.Open, p.OpenedAt = nil, time.Time{}      // an open plan goes on in any mode, and may be long over
		if p.Chain.HasRole(topology.SiteWriting) { // it may have handed over since
			p.Chain.Site.Unconfirmed = true
		}
	}
	return r.state.Encode()
}
