package probe

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Conn is one watcher's connection to one MySQL server, for pings, status probes and heartbeat writes.
type Conn interface {
	// Ping connects if needed, runs a query, and returns how the server answered. The error is nil only with topology.Answered, and never
	// contains a secret.
	Ping(ctx context.Context) (topology.Contact, error)
	// Lost returns a channel that signals when the server closes the ping connection between two pings.
	Lost() <-chan struct{}
	// Status runs a status probe. With an error there are no facts. Each call returns a new pointer, which is how a new
	// result is told from the previous one.
	Status(ctx context.Context) (*topology.Facts, error)
	// Beat writes this watcher's row of the heartbeat table, on a separate connection. answered is true if the server replied, even with an
	// error. It is false if ctx ended or the connection was lost first.
	Beat(ctx context.Context, watcher string) (answered bool, err error)
	// Workload reads what the server is doing while a Beat waits.
	Workload(ctx context.Context) (topology.Workload, error)
	// Activity reads the sessions that have been at work for long.
	Activity(ctx context.Context, long time.Duration) (topology.Activity, error)
	// Counters reads what the server has counted of its clients, and with errors also who got which.
	Counters(ctx context.Context, withErrors bool) (topology.Counters, error)
	// Traffic reads what the server's clients have asked since the call before.
	Traffic(ctx context.Context) (topology.Traffic, error)
	// Lag returns the age of the newest row in the server's heartbeat table. Any error means that the lag is unknown.
	Lag(ctx context.Context) (time.Duration, error)
	// Close ends the connection.
	Close() error
}

// The timing of a prober. The simulator uses the same values.
const (
	// PingDeadline is how long one ping may take; the server is silent after that.
	PingDeadline = 800 * time.Millisecond
	// StatusProbeInterval is the time between two status probes of a server that answers.
	StatusProbeInterval = time.Second
	// StatusProbeTimeout limits one status probe.
	StatusProbeTimeout = 900 * time.Millisecond
	// QuickProbeTimeout limits a status probe that replaces a ping.
	QuickProbeTimeout = 50 * time.Millisecond
	// SlowPingThreshold is how long a ping may run before on-demand probes stop waiting for the server.
	SlowPingThreshold = 200 * time.Millisecond

	stalledProbeInterval = 200 * time.Millisecond // at a master whose commits wait for an acknowledgement
)

// serverProber monitors one server: a cheap ping at the policy's probe rate, and a full status probe every second or on demand.
type serverProber struct {
	watcher  string // this watcher's name
	server   topology.Server
	probe    Conn
	every    time.Duration // the ping interval
	after    time.Duration // the delay before the first ping
	pace     *Pacer        // slows probing under CPU overload
	pings    phase         // the offset of the pings within their interval
	schedule probeSchedule // which pings are followed by a status probe
	// changed is called when the server's reachability or state changes, so that the leader need not wait for its next tick.
	changed func()
	wanted  chan chan struct{} // requests an immediate status probe
	writers sync.WaitGroup     // the goroutines that write heartbeats
	// quick is true if the latest status probe took less than half of QuickProbeTimeout.
	quick bool

	mu       sync.Mutex
	seen     Observation
	pinging  time.Time // when the ping under way was sent, zero between pings
	showsLag bool      // true if this replica's lag is read from the heartbeat table
	beats    heartbeat
}

// newServerProber returns the named watcher's prober of one server. It pings through the connection probe at the interval every, and calls
// changed when the server's reachability or state changes.
func newServerProber(watcher string, server topology.Server, probe Conn, every time.Duration, changed func()) *serverProber {
	pings := randomPhase()
	return &serverProber{pings: pings, schedule: newProbeSchedule(pings, every), watcher: watcher, server: server, probe: probe, every: every,
		pace: &Pacer{}, changed: changed, wanted: make(chan chan struct{}, 16)}
}

// run probes the server until ctx ends, then closes the connection.
func (s *serverProber) run(ctx context.Context) {
	defer s.probe.Close()
	defer s.endHeartbeats()
	lost := s.probe.Lost()
	for wait := s.after; ; {
		var asked []chan struct{}
		select {
		case <-ctx.Done():
			return
		case <-s.pace.after(wait).Done():
			if wait = s.pace.RoutineDelay(); wait > 0 {
				continue
			}
			lost = s.probe.Lost()
			if s.probeInsteadOfPing(ctx) {
				wait = s.pace.nextDelay(s.pings.withJitter(), s.every)
				continue
			}
		case <-lost: // it may have died
			lost = nil // until the next ping that is due: some servers end every connection
		case done := <-s.wanted:
			asked = append(asked, done)
		}
		for more := true; more; {
			select {
			case done := <-s.wanted:
				asked = append(asked, done)
			default:
				more = false
			}
		}
		s.pingAndProbe(ctx, len(asked) > 0)
		for _, done := range asked {
			close(done)
		}
		wait = s.pace.nextDelay(s.pings.withJitter(), s.every)
	}
}

// probeInsteadOfPing runs a due status probe in place of the next ping, and reports whether that worked. With many servers this saves a
// fifth of the pings.
func (s *serverProber) probeInsteadOfPing(ctx context.Context) bool {
	if !s.quick || !s.pace.many.Load() {
		return false
	}
	s.mu.Lock()
	alone := s.seen.ProbeDue(time.Now(), s.schedule.maxProbeAge(s.pace)) && s.seen.TrySkipPing()
	s.mu.Unlock()
	if !alone || s.runStatusProbe(ctx, QuickProbeTimeout) != nil {
		return false
	}
	s.schedule.markProbed(s.pace)
	return true
}

// pingAndProbe pings the server, then runs a status probe if one is due, was requested (asked), or the server's reachability has changed.
func (s *serverProber) pingAndProbe(ctx context.Context, asked bool) {
	sent := time.Now()
	s.mu.Lock()
	s.pinging = sent
	s.mu.Unlock()
	ping, cancel := s.pace.withTimeout(ctx, PingDeadline)
	contact, err := s.probe.Ping(ping)
	cancel()
	if ctx.Err() != nil {
		return
	}
	text := ""
	if err != nil {
		text = err.Error()
	}
	s.mu.Lock()
	now := time.Now()
	s.pinging = time.Time{}
	back := s.seen.Contact().Missed() && !contact.Missed()
	changed := s.seen.RecordPing(contact, text, sent, now)
	if back && s.seen.BeatPending() {
		s.beats.again()
	}
	due := contact == topology.Answered && (asked || changed || s.seen.ProbeDue(now, s.schedule.maxProbeAge(s.pace)))
	s.mu.Unlock()
	if changed && contact.Missed() {
		s.pace.pauseRoutineWork()
	}
	if due {
		s.schedule.markProbed(s.pace)
		if err := s.runStatusProbe(ctx, StatusProbeTimeout); err != nil && ctx.Err() == nil {
			s.mu.Lock()
			s.seen.RecordProbeFailure(err.Error(), time.Now())
			s.mu.Unlock()
		}
	}
	if changed {
		s.changed()
	}
}

// runStatusProbe reads the server's status, with the timeout within, and records the result.
func (s *serverProber) runStatusProbe(ctx context.Context, within time.Duration) error {
	look, cancel := s.pace.withTimeout(ctx, within)
	defer cancel()
	began := time.Now()
	facts, err := s.probe.Status(look)
	if err == nil && s.measuresLag() {
		if lag, unknown := s.probe.Lag(look); unknown == nil {
			facts.HeartbeatLag = topology.Duration(lag)
		} else if within < StatusProbeTimeout { // if only the time was too short, the look after the ping has enough
			err = look.Err()
		}
	}
	s.quick = err == nil && time.Since(began) < QuickProbeTimeout/2
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	s.mu.Lock()
	before := s.seen.facts
	s.seen.RecordProbe(facts, began)
	facts = s.seen.facts
	s.mu.Unlock()
	if before != nil && needsImmediateTick(before, facts) {
		s.changed()
	}
	return nil
}

// needsImmediateTick reports whether a server has changed so that the leader should judge the chain at once: it became writable or
// read-only, its replication started or stopped, commits began to wait for an acknowledgement, or they bypass semi-sync.
func needsImmediateTick(was, now *topology.Facts) bool {
	link := func(f *topology.Facts) (l topology.Link) {
		if f.Link != nil {
			l.IO, l.SQL, l.SourceUUID = f.Link.IO, f.Link.SQL, f.Link.SourceUUID
		}
		return l
	}
	a, b := link(was), link(now)
	linkChanged := a.IO != b.IO || a.SQL != b.SQL || a.SourceUUID != b.SourceUUID
	beganToWait := was.Source.Waiting == 0 && now.Source.Waiting > 0
	return was.Open() != now.Open() || linkChanged || beganToWait || was.Source.Bypassed != now.Source.Bypassed
}

// setMeasuresLag sets whether this server's replication lag is read from the heartbeat table (shows) or not.
func (s *serverProber) setMeasuresLag(shows bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.showsLag = shows
}

// measuresLag reports whether this replica's lag is read from the heartbeat table.
func (s *serverProber) measuresLag() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.showsLag
}

// probeNow requests an immediate status probe and waits for it. It skips a server that does not answer. It does probe a server that refused
// the connection, because that fails fast and the server may be back.
func (s *serverProber) probeNow(ctx context.Context) {
	s.mu.Lock()
	hopeless := s.seen.Unresponsive() || (!s.pinging.IsZero() && time.Since(s.pinging) > SlowPingThreshold)
	s.mu.Unlock()
	if hopeless {
		return
	}
	done := make(chan struct{})
	select {
	case s.wanted <- done:
	default:
		return
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// isNew reports whether the server's first ping has not ended yet.
func (s *serverProber) isNew() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen.Contact() == ""
}

// sighting returns the server's current state as this watcher sees it: its reachability and latest probe result.
func (s *serverProber) sighting() topology.Sighting {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen.Sighting(s.server.Name, time.Now())
}
