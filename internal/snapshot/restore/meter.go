package restore

import (
	"sync"
	"time"
)

// The phases that only the restore of a new server has.
const (
	PhaseUnpack   = "unpack"
	PhaseStartNew = "start"
	PhaseStop     = "stop"
)

// Meter returns a progress callback (report) that adds the time left of the whole restore, and calls tell at each new phase and once a
// second. Call stop at the end; tell is not called afterwards.
func (c Choice) Meter(tell func(Progress)) (report func(Progress), stop func()) {
	m := etaMeter{load: c.Estimate().Load, replay: c.Estimate().Replay, began: time.Now()}
	var mu sync.Mutex
	var ticking sync.WaitGroup
	stopped := make(chan struct{})
	ticking.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case <-time.After(time.Second):
			}
			mu.Lock()
			if m.last.Phase != "" {
				tell(m.progressAt(time.Now()))
			}
			mu.Unlock()
		}
	})
	report = func(p Progress) {
		mu.Lock()
		defer mu.Unlock()
		if now := time.Now(); m.update(p, now) {
			tell(m.progressAt(now))
		}
	}
	return report, func() { close(stopped); ticking.Wait() }
}

// etaMeter computes the time left of a restore: from the estimate at first, and then from the rate that a phase reports.
type etaMeter struct {
	load, replay time.Duration // the estimate
	began        time.Time     // when the load began, and later when the replay began
	last         Progress
	// ends is when the load or the replay will end at the rate that was last reported; zero before that.
	ends time.Time
}

// update records a progress report, and reports whether it starts a new phase.
func (m *etaMeter) update(p Progress, now time.Time) (begins bool) {
	begins, m.last = p.Phase != m.last.Phase, p
	if begins && p.Phase == PhaseReplay {
		m.began, m.ends = now, time.Time{}
	}
	if p.Left > 0 {
		m.ends = now.Add(p.Left)
	}
	return begins
}

// progressAt returns the last progress report, with the time left as of now.
func (m *etaMeter) progressAt(now time.Time) Progress {
	p, takes, later := m.last, m.load, m.replay
	switch p.Phase {
	case PhaseReplay:
		takes, later = m.replay, 0
	case PhaseStop:
		p.Left = 0 // nothing is known of how long mysqld flushes
		return p
	}
	ends := m.ends
	if ends.IsZero() {
		ends = m.began.Add(takes)
	}
	p.Left = (max(ends.Sub(now), 0) + later).Round(time.Second)
	return p
}
