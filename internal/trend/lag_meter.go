package trend

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// LagMeter measures the lags of one chain for the rules, as Chain does for people. The zero value is ready.
type LagMeter struct{ commits, peerCommits gtidHistory }

// MeasurePeer notes what the peer's writer has committed, and returns how far the master of a standby is behind it.
func (m *LagMeter) MeasurePeer(seen *topology.Assessment) topology.Lag {
	if !seen.Chain.HasRole(topology.SiteStandby) {
		m.peerCommits = nil
		return topology.Lag{}
	}
	facts, age := seen.Facts(seen.Chain.Master())
	if facts == nil {
		return topology.Lag{AtLeast: true}
	}
	if writer, writes := seen.Chain.Site.Writer(seen.Peer); writes {
		m.peerCommits.add(probe{&topology.Facts{Executed: writer.Executed}, seen.Now.Add(-writer.Age.Std())},
			topology.View{Sightings: map[string]topology.Sighting{seen.Chain.Master(): {Facts: facts}}})
	}
	lag := m.peerCommits.lagOf(probe{facts, seen.Now.Add(-age.Std())})
	if lag == nil {
		return topology.Lag{AtLeast: true}
	}
	return topology.Lag{Age: topology.Duration(lag.Age), AtLeast: lag.AtLeast}
}

// Measure notes what the master has committed, and returns the lags of the replicas that are behind it.
func (m *LagMeter) Measure(seen *topology.Assessment) (lags map[string]topology.Lag) {
	probeOf := func(name string) probe {
		facts, age := seen.Facts(name)
		return probe{facts, seen.Now.Add(-age.Std())}
	}
	master := probeOf(seen.Chain.Master())
	if master.Facts == nil {
		return nil
	}
	view := topology.View{Sightings: make(map[string]topology.Sighting, len(seen.Chain.Servers))}
	for _, s := range seen.Chain.Servers {
		view.Sightings[s.Name] = topology.Sighting{Facts: probeOf(s.Name).Facts}
	}
	m.commits.add(master, view)
	for _, s := range seen.Chain.Servers {
		replica := probeOf(s.Name)
		if replica.Facts == nil || s.Seat == topology.Master {
			continue
		}
		lag := m.commits.lagOf(replica)
		if lag == nil {
			lag = &Lag{AtLeast: true}
		}
		if !lag.AtLeast && lag.Age < time.Second {
			continue
		}
		if lags == nil {
			lags = map[string]topology.Lag{}
		}
		lags[s.Name] = topology.Lag{Age: topology.Duration(lag.Age), AtLeast: lag.AtLeast}
	}
	return lags
}
