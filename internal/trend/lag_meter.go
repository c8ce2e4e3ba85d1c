package trend

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// LagMeter measures the lags of one chain for the rules, as Chain does for people. The zero value is ready.
type LagMeter struct{ commits gtidHistory }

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
