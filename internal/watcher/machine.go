package watcher

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
)

// Machine is the Raft state machine: a thin, locked wrapper around journal.State.
type Machine struct {
	// published is called with every new signed config, in order.
	published func(journal.Head)
	// onApply is called after every command, and with an empty command after a snapshot is restored.
	onApply func(journal.Command)

	mu     sync.RWMutex
	state  *journal.State
	copied *journal.State // the cached result of stateCopy; nil after each command
}

// newMachine returns a Raft state machine with an empty journal. It calls published with each new signed config for web servers, and moved
// after each command.
func newMachine(published func(journal.Head), moved func(journal.Command)) *Machine {
	return &Machine{state: journal.New(), published: published, onApply: moved}
}

// Apply applies one Raft log entry to the journal. The result is an error if the journal refuses the entry, the plan's ID if the entry
// starts a plan, and otherwise nil.
func (m *Machine) Apply(index uint64, command []byte) any {
	c, err := journal.Parse(index, command)
	if err != nil {
		return err
	}
	m.mu.Lock()
	version := m.state.Head.Version
	err = m.state.ApplyCommand(index, c)
	m.copied = nil
	head, plan := m.state.Head, m.state.Plans
	m.mu.Unlock()
	if head.Version != version {
		m.published(head)
	}
	m.onApply(c)
	switch {
	case err != nil:
		return err
	case c.Accept != nil:
		return plan
	}
	return nil
}

// Snapshot serializes the journal's state for a Raft snapshot.
func (m *Machine) Snapshot() ([]byte, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Encode()
}

// Restore replaces the journal's state with a Raft snapshot, and notifies the watcher of the change.
func (m *Machine) Restore(snapshot []byte) error {
	state, err := journal.Decode(snapshot)
	if err != nil {
		return err
	}
	m.mu.Lock()
	m.state, m.copied = state, nil
	m.mu.Unlock()
	if state.Head.Version > 0 {
		m.published(state.Head)
	}
	m.onApply(journal.Command{})
	return nil
}

// product returns a copy of the named product. A shallow copy is safe, because the journal never changes nested data in place.
func (m *Machine) product(name string) (journal.Product, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	p, ok := m.state.Products[name]
	if !ok {
		return journal.Product{}, false
	}
	return *p, true
}

// checkBrake returns journal.ErrBraked if the fleet-wide brake on automatic failovers blocks the plan's failover.
func (m *Machine) checkBrake(plan promote.Plan, at time.Time) error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.CheckBrake(plan, at)
}

// head returns the newest published config.
func (m *Machine) head() journal.Head {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Head
}

// productNames returns the names of all products, unsorted.
func (m *Machine) productNames() []string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Collect(maps.Keys(m.state.Products))
}

// stateCopy returns a shallow copy of the whole state. All callers share it until the next command, and must not change it.
func (m *Machine) stateCopy() *journal.State {
	m.mu.RLock()
	copied := m.copied
	m.mu.RUnlock()
	if copied != nil {
		return copied
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.copied != nil {
		return m.copied
	}
	out := *m.state
	out.Products = make(map[string]*journal.Product, len(m.state.Products))
	for name, p := range m.state.Products {
		copied := *p
		out.Products[name] = &copied
	}
	m.copied = &out
	return &out
}
