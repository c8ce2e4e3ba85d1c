package promote

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Rolling is a rolling restart: every server of a chain is restarted once, the master last. It is not a plan, because a
// restart takes minutes and an open plan holds up repairs. It makes short plans, and is replaced whole in the journal.
type Rolling struct {
	// ID is the journal index of its beginning, Version that of its latest change.
	ID      uint64       `json:"id"`
	Version uint64       `json:"version"`
	State   RollingState `json:"state"`
	// Problem says why it stopped.
	Problem string `json:"problem,omitempty"`
	// Actor, Via and Why are those of the request that began or resumed it.
	Actor string    `json:"actor"`
	Via   string    `json:"via,omitempty"`
	Why   string    `json:"why"`
	Began time.Time `json:"began"`
	// Timeout limits each wait, except that for a backup.
	Timeout topology.Duration `json:"timeout"`
	// Epoch is the chain's, as long as nobody else changes the master.
	Epoch uint64 `json:"epoch"`
	// Heir is the target of the switchover, empty when the master needs no restart.
	Heir string `json:"heir,omitempty"`
	// Servers are in the order of their restarts.
	Servers []Restart `json:"servers"`
	// Out is the server that it holds in maintenance, empty for none.
	Out string `json:"out,omitempty"`
}

// RollingState says whether a rolling restart goes on. The states are a wire format: append, never rename.
type RollingState string

// The states. Only a stopped one can be resumed.
const (
	RollingRunning   RollingState = "running"
	RollingStopped   RollingState = "stopped"
	RollingDone      RollingState = "done"
	RollingCancelled RollingState = "cancelled"
)

// Restart is one server's part of a rolling restart.
type Restart struct {
	Server string       `json:"server"`
	Stage  RestartStage `json:"stage"`
	// Process is the run of mysqld that is to end. Any other run proves the restart.
	Process string `json:"process"`
	// Order identifies the latest order to its guard, which carries out no order twice. Ordered is its time.
	Order   uint64    `json:"order,omitempty"`
	Ordered time.Time `json:"ordered,omitzero"`
	// Owes is what the master had executed when the server was back. The server has caught up when it has that.
	Owes topology.GTIDSet `json:"owes,omitzero"`
}

// RestartStage is how far a Restart is. The stages are a wire format: append, never rename.
type RestartStage string

// The stages, in their order.
const (
	RestartPending   RestartStage = "pending"
	RestartOrdered   RestartStage = "ordered"    // its guard may ask for a confirmation
	RestartConfirmed RestartStage = "restarting" // its guard may be restarting it
	RestartSeen      RestartStage = "restarted"  // another run of mysqld answers
	RestartDone      RestartStage = "done"       // it is in rotation and has caught up
)

// Unfinished reports whether the rolling restart is running or can be resumed. It is false for nil.
func (r *Rolling) Unfinished() bool {
	return r != nil && (r.State == RollingRunning || r.State == RollingStopped)
}

// Current returns the first restart that is not done.
func (r Rolling) Current() (Restart, bool) {
	at := slices.IndexFunc(r.Servers, func(s Restart) bool { return s.Stage != RestartDone })
	if at < 0 {
		return Restart{}, false
	}
	return r.Servers[at], true
}

// OrderFor returns the ID of the restart request that the named server's guard may carry out, or 0. The server must be in this rolling
// restart's maintenance, and no write may depend on it.
func (r *Rolling) OrderFor(chain topology.Chain, name string) uint64 {
	if r == nil || r.State != RollingRunning || r.Out != name || r.Epoch != chain.Epoch || chain.Master() == name || chain.IsAcker(name) {
		return 0
	}
	if s, _ := r.Current(); s.Server == name && (s.Stage == RestartOrdered || s.Stage == RestartConfirmed) {
		return s.Order
	}
	return 0
}

// WithStage returns a copy in which the current restart is at that stage.
func (r Rolling) WithStage(stage RestartStage) *Rolling {
	s, _ := r.Current()
	s.Stage = stage
	return r.withRestart(s)
}

// Stop returns a copy that has stopped for that reason.
func (r Rolling) Stop(problem string) *Rolling {
	r.State, r.Problem = RollingStopped, problem
	return &r
}

// withRestart returns a copy that has this restart in place of the server's earlier one.
func (r Rolling) withRestart(changed Restart) *Rolling {
	r.Servers = slices.Clone(r.Servers)
	for i, s := range r.Servers {
		if s.Server == changed.Server {
			r.Servers[i] = changed
		}
	}
	return &r
}
