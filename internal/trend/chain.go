// Package trend derives replication lag and commit rate from one watcher's status probes, and keeps the last hour of both. All times are
// those of that watcher, so the servers' clocks need not agree. The package must not probe a server itself.
package trend

import (
	"maps"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// maxProbeAge is the age at which a status probe no longer counts as current. Servers are probed every second.
const maxProbeAge = 5 * time.Second

// Chain records the lag and the commit rate of one product and its servers over the last hour. The zero value is empty.
type Chain struct {
	commits gtidHistory // the master's GTID set over time, from which lags are computed
	servers map[string]*serverTrend
	whole   Trend // the series of the product as a whole
}

// Trend holds the last hour's time series of a server or a product: the lag in seconds, and the transactions per second.
type Trend struct{ Lag, Commits Series }

// serverTrend holds one server's time series, and the state that measures its commit rate.
type serverTrend struct {
	Trend
	meter rateMeter
	lag   *Lag // the lag at the latest call of Record; nil if unknown
}

// probe is the result of a status probe, and when it began.
type probe struct {
	*topology.Facts
	at time.Time
}

// Record adds the watcher's current probe results to the time series. Call it about once a second.
func (c *Chain) Record(chain topology.Chain, view topology.View, now time.Time) {
	probes := currentProbes(view, now)
	master, masterAnswers := probes[chain.Master()]
	if masterAnswers {
		c.commits.add(master, view)
	}
	c.syncServers(chain)
	var highest, commits reading
	for _, member := range chain.Servers {
		s := c.servers[member.Name]
		p, answers := probes[member.Name]
		var lag, rate reading
		s.lag = nil
		if answers {
			rate = s.meter.measure(member, p)
		}
		if member.Seat == topology.Master {
			commits = rate
		} else if answers && masterAnswers {
			s.lag = c.commits.lagOf(p)
		}
		if s.lag != nil {
			lag = reading{s.lag.Age.Seconds(), true}
			delayed := p.Link != nil && p.Link.Delay > 0
			if member.Standing == topology.In && !delayed {
				highest = reading{max(highest.value, lag.value), true}
			}
		}
		s.Lag.add(lag, now)
		s.Commits.add(rate, now)
	}
	c.whole.Lag.add(highest, now)
	c.whole.Commits.add(commits, now)
}

// currentProbes returns the latest probe of each server that answers, by name.
func currentProbes(view topology.View, now time.Time) map[string]probe {
	probes := make(map[string]probe, len(view.Sightings))
	for name, s := range view.Sightings {
		if age := (s.FactsAge + view.Age).Std(); s.Contact == topology.Answered && s.Facts != nil && age <= maxProbeAge {
			probes[name] = probe{s.Facts, now.Add(-age)}
		}
	}
	return probes
}

// syncServers adds and drops per-server records, so that they match the servers of the chain.
func (c *Chain) syncServers(chain topology.Chain) {
	if c.servers == nil {
		c.servers = map[string]*serverTrend{}
	}
	maps.DeleteFunc(c.servers, func(name string, _ *serverTrend) bool {
		_, stays := chain.Server(name)
		return !stays
	})
	for _, member := range chain.Servers {
		if c.servers[member.Name] == nil {
			c.servers[member.Name] = &serverTrend{}
		}
	}
}

// Product returns the product's time series: the commit rate of whichever server was the master, and the highest lag of the replicas in
// rotation. Replicas with SOURCE_DELAY are left out, because their lag would hide that of the others.
func (c *Chain) Product() Trend { return c.whole }

// Server returns the time series of the named server. They are empty for a server that was never recorded.
func (c *Chain) Server(name string) Trend {
	if s := c.servers[name]; s != nil {
		return s.Trend
	}
	return Trend{}
}

// Lag returns the present lag of the named replica, nil when it is unknown.
func (c *Chain) Lag(name string, now time.Time) *Lag {
	if s := c.servers[name]; s != nil && s.Lag.Current(now) != nil {
		return s.lag
	}
	return nil
}
