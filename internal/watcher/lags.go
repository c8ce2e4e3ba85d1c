package watcher

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// measuredLags are the lags of the replicas that were behind at one time.
type measuredLags struct {
	lags map[string]topology.Lag
	at   time.Time
	peer topology.Lag // of a standby's master
}

const (
	// lagEvery is how often the lags are measured while every reader is in use.
	lagEvery = time.Second
	// maxLagAge is how long a measurement counts, as while a step of a plan holds up the ticks.
	maxLagAge = 30 * time.Second
)

// measureLags measures how far each replica is behind the master, as status does. A replica that gets no reads is not judged without it.
func (m *Controller) measureLags(c *topology.Assessment) {
	if last := m.lags.Load(); last == nil || c.Now.Sub(last.at).Abs() >= lagEvery || len(c.Chain.Stale) > 0 {
		m.lags.Store(&measuredLags{m.lagMeter.Measure(c), c.Now, m.lagMeter.MeasurePeer(c)})
	}
}

func (m *Controller) addLags(c *topology.Case) {
	if last := m.lags.Load(); last != nil && c.Now.Sub(last.at).Abs() < maxLagAge {
		c.MeasuredLags, c.PeerLag = last.lags, last.peer
	}
}
