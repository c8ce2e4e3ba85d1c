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
	// GuardFaults returns the servers whose guards cannot restart mysqld, with the reasons.
	GuardFaults(chain topology.Chain) promote.GuardFaults
	// Kill asks the server's guard to kill mysqld.
	Kill(ctx context.Context, s topology.Server, why string) error
}

// DumpServices gives access to what the dump services have reported to this watcher.
type DumpServices interface {
	// Backups returns whether the product can be restored from a backup now, and the progress of a restore.
	Backups(product string, now time.Time) topology.Backups
}

// Stops tells which servers have announced a shutdown of mysqld to this watcher.
type Stops interface {
	// Stopping returns the mysqld processes that are about to stop, by server.
	Stopping(product string) map[string]string
}

// Followers warns web servers of a switchover, or withdraws the warning.
type Followers interface {
	// AnnounceSwitchover waits briefly for the web servers to drain their connections, and returns a sentence for the history.
	AnnounceSwitchover(ctx context.Context, product string, epoch uint64) string
	WithdrawSwitchover(product string, epoch uint64)
}

// noAgents stands in for the guards, dump services, shutdown notices and web servers until SetAgents is called. It reports nothing.
type noAgents struct{}

// Guarded returns no servers: none has a guard that can kill mysqld.
func (noAgents) Guarded(topology.Chain) []string { return nil }

// RelayLogFull returns no servers: no guard reports a disk too full for the relay log.
func (noAgents) RelayLogFull(topology.Chain) []string { return nil }

// GuardFaults returns nil: no guard reports that it cannot restart mysqld.
func (noAgents) GuardFaults(topology.Chain) promote.GuardFaults { return nil }

// Kill always fails: there is no guard to kill mysqld.
func (noAgents) Kill(context.Context, topology.Server, string) error { return errors.ErrUnsupported }

// Backups reports that there is no backup to restore from.
func (noAgents) Backups(string, time.Time) topology.Backups { return topology.Backups{} }

// Stopping returns nil: no server has announced a shutdown of mysqld.
func (noAgents) Stopping(string) map[string]string { return nil }

// AnnounceSwitchover does nothing: there are no web servers to warn of a switchover.
func (noAgents) AnnounceSwitchover(context.Context, string, uint64) string { return "" }

// WithdrawSwitchover does nothing: no web server was warned of a switchover.
func (noAgents) WithdrawSwitchover(string, uint64) {}

// SetAgents connects the watcher to its guards, dump services, mysqld shutdown notices (stops) and followers. Call it before Run and Case.
func (w *Watcher) SetAgents(guards Guards, dumps DumpServices, stops Stops, followers Followers) {
	w.guards, w.dumps, w.stops, w.followers = guards, dumps, stops, followers
}

// Stopping returns the product's mysqld processes that have announced a shutdown, by server name.
func (a *leaderEnv) Stopping(product string) map[string]string { return a.w.stops.Stopping(product) }

// Guarded returns the names of the chain's servers that have a reachable guard.
func (a *leaderEnv) Guarded(chain topology.Chain) []string { return a.w.guards.Guarded(chain) }

// RelayLogFull returns the names of the chain's servers that have no disk space for their relay log.
func (a *leaderEnv) RelayLogFull(chain topology.Chain) []string {
	return a.w.guards.RelayLogFull(chain)
}

// GuardFaults returns the servers whose guards cannot restart mysqld, with the reasons.
func (a *leaderEnv) GuardFaults(chain topology.Chain) promote.GuardFaults {
	return a.w.guards.GuardFaults(chain)
}

// Backups returns whether the product can be restored from a backup now, and the progress of a restore.
func (a *leaderEnv) Backups(product string) topology.Backups {
	return a.w.dumps.Backups(product, a.Now())
}

// frozenCheckInterval is the controller's tick interval while a master may be frozen: it does not answer, and has a guard.
const frozenCheckInterval = 50 * time.Millisecond

// trackMasterSilence speeds up probes and ticks when a master with a guard stops answering, for at most Policy.DeadAfter. Detecting a
// frozen master needs current probe results from the replicas. v is the failover rules' verdict on c.
func (m *Controller) trackMasterSilence(c *topology.Assessment, v topology.Verdict) {
	master := c.Chain.Master()
	if !slices.Contains(c.Guarded, master) || v.Rule != topology.RuleMasterSuspect && !c.Missed(master) {
		m.silentSince, m.fastTicks = time.Time{}, false
		return
	}
	m.silentSince = cmp.Or(m.silentSince, c.Now)
	m.fastTicks = c.Now.Sub(m.silentSince).Abs() < c.Chain.Policy.DeadAfter.Std()
}

// NextTick returns the time until the control loop's next run (tick): the usual interval, or less while the master does not answer or is
// throttled. Only Tick's goroutine may call it.
func (m *Controller) NextTick(usual time.Duration) time.Duration {
	if m.fastTicks {
		return min(usual, frozenCheckInterval)
	}
	if m.flow.Delay > 0 {
		return min(usual, throttleTickInterval)
	}
	return usual
}

// PoolFilling reports whether the candidate's buffer pool is still being filled.
func (a *leaderEnv) PoolFilling(seen *topology.Assessment) bool {
	return a.w.cfg.PoolFilling != nil && a.w.cfg.PoolFilling(seen)
}
