package watcher

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Guards gives access to the guards that poll this watcher. A guard is the agent beside mysqld that can kill or restart it.
type Guards interface {
	// Guarded names the servers of a chain whose guards are reachable and can kill mysqld.
	Guarded(chain topology.Chain) []string
	// RelayLogFull names the servers that have no disk space for their relay log.
	RelayLogFull(chain topology.Chain) []string
	// GuardFaults says which servers their guards cannot restart, and why.
	GuardFaults(chain topology.Chain) promote.GuardFaults
	// Kill asks the server's guard to kill mysqld.
	Kill(ctx context.Context, s topology.Server, why string) error
}

// DumpServices gives access to what the dump services (backup daemons) have reported to this watcher.
type DumpServices interface {
	// Backups is what is known of a product's dump service at this time.
	Backups(product string, now time.Time) topology.Backups
}

// Stops tells which servers have announced a shutdown of mysqld to this watcher.
type Stops interface {
	// Stopping returns the mysqld processes that are about to stop, by server.
	Stopping(product string) map[string]string
}

// Followers warns web servers of a switchover, or withdraws the warning. See promote.World.
type Followers interface {
	AnnounceSwitchover(ctx context.Context, product string, epoch uint64) string
	WithdrawSwitchover(product string, epoch uint64)
}

// noAgents is the no-op Guards, DumpServices, Stops and Followers that a watcher uses until SetAgents is called.
type noAgents struct{}

func (noAgents) Guarded(topology.Chain) []string { return nil }

func (noAgents) RelayLogFull(topology.Chain) []string { return nil }

func (noAgents) GuardFaults(topology.Chain) promote.GuardFaults { return nil }

func (noAgents) Kill(context.Context, topology.Server, string) error { return errors.ErrUnsupported }

func (noAgents) Backups(string, time.Time) topology.Backups { return topology.Backups{} }

func (noAgents) Stopping(string) map[string]string { return nil }

func (noAgents) AnnounceSwitchover(context.Context, string, uint64) string { return "" }

func (noAgents) WithdrawSwitchover(string, uint64) {}

// SetAgents connects the watcher to its guards, dump services, stop notices and web servers. Call it before Run and Case.
func (w *Watcher) SetAgents(guards Guards, dumps DumpServices, stops Stops, followers Followers) {
	w.guards, w.dumps, w.stops, w.followers = guards, dumps, stops, followers
}

func (a *leaderEnv) Stopping(product string) map[string]string { return a.w.stops.Stopping(product) }

func (a *leaderEnv) Guarded(chain topology.Chain) []string { return a.w.guards.Guarded(chain) }

func (a *leaderEnv) RelayLogFull(chain topology.Chain) []string {
	return a.w.guards.RelayLogFull(chain)
}

func (a *leaderEnv) GuardFaults(chain topology.Chain) promote.GuardFaults {
	return a.w.guards.GuardFaults(chain)
}

func (a *leaderEnv) Backups(product string) topology.Backups {
	return a.w.dumps.Backups(product, a.Now())
}

// frozenCheckInterval is the controller's tick interval while a master that has a guard is silent, and may be frozen.
const frozenCheckInterval = 50 * time.Millisecond

// trackMasterSilence speeds up probes and ticks when a master that has a guard stops answering, until the policy's DeadAfter. The rule
// master-frozen needs current facts from the replicas.
func (m *Controller) trackMasterSilence(c *topology.Assessment, v topology.Verdict) {
	master := c.Chain.Master()
	if !slices.Contains(c.Guarded, master) || v.Rule != topology.RuleMasterSuspect && !c.Missed(master) {
		m.silentSince, m.hurries = time.Time{}, false
		return
	}
	m.silentSince = cmp.Or(m.silentSince, c.Now)
	m.hurries = c.Now.Sub(m.silentSince).Abs() < c.Chain.Policy.DeadAfter.Std()
}

// NextTick returns the time until the next tick: usual, or less while the master is silent or throttled. Only Tick's goroutine may call
// it.
func (m *Controller) NextTick(usual time.Duration) time.Duration {
	if m.hurries {
		return min(usual, frozenCheckInterval)
	}
	if m.flow.Delay > 0 {
		return min(usual, throttleTickInterval)
	}
	return usual
}
