package sim

import (
	"cmp"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

const (
	heartbeatEvery = 500 * time.Millisecond
	// netTimeout is replica_net_timeout: a link that is silent for longer is opened again.
	netTimeout   = 4 * time.Second
	connectRetry = time.Second
	never        = 24 * time.Hour
)

// link is the replica side of a replication link. The relay log may hold the only
// copy of an acknowledged write.
type link struct {
	replica, source *server
	ioOn, sqlOn     bool
	ioErr, sqlErr   string
	torn            bool            // half an event, which this MySQL does not cut off
	conn            *conn           // nil unless connected
	tries           int             // counts the tries to connect, so that an old one ends
	threads         int             // counts the starts of the IO thread
	hanging         bool            // the present try waits for an answer
	relay           []txn           // all that was received, in order
	arrivals        []time.Duration // of relay, by the clock on the wall, where the applier holds it back
	applied         int             // how many of relay are executed
	applying        bool
	awaits          bool          // the applier waits for the acknowledgement of its own commit
	base            vec           // what the server had when the link was made
	received        vec           // all of relay, and base
	sourceOrigin    int           // the source's UUID when they were connected last
	heard           time.Duration // when the source was last heard, -1 for never
	applies         func(int)     // made once; the number is the start of the process
}

func newLink(replica, source *server) *link {
	l := &link{replica: replica, source: source, sourceOrigin: source.origin, ioOn: true, sqlOn: true, heard: -1}
	l.applies = l.applierRuns
	return l
}

// forget ends replication and drops the relay log.
func (s *server) forget() {
	if l := s.link; l != nil {
		s.w.rarer(s, l.unapplied(), "the relay log of "+s.info.Name+" was dropped")
		l.disconnect()
		s.link = nil
	}
}

// follow makes a new link and forgets the old one, relay log and all.
func (s *server) follow(source *server) {
	s.forget()
	s.link = newLink(s, source)
	s.link.base, s.link.received = s.executed, s.executed
	s.link.connect(s.w.latency())
}

// move gives the link another source, and keeps its relay log.
func (l *link) move(source *server) {
	l.stopIO()
	l.source, l.sourceOrigin, l.heard = source, source.origin, -1
	l.startIO()
}

// undrained says whether the relay log holds what is not executed.
func (l *link) undrained() bool { return l.applied < len(l.relay) }

func (l *link) startIO() {
	if l.ioOn {
		return
	}
	l.ioOn, l.ioErr = true, ""
	l.threads++
	l.connect(l.replica.w.latency())
}

func (l *link) stopIO() {
	l.ioOn = false
	l.disconnect()
}

func (l *link) disconnect() {
	l.tries++
	l.hanging = false
	if c := l.conn; c != nil {
		l.heard = c.lastHeard()
		c.open = false
		l.conn = nil
		w, boot := l.replica.w, c.source.boot
		w.after(w.latency(), func() {
			if c.source.boot == boot && !w.isCut(l.replica.node(), c.source.node()) {
				c.source.receive(c.drop)
			}
		})
	}
}

// connect tries after a while, and again until the link is stopped.
func (l *link) connect(wait time.Duration) {
	l.tries++
	try, w := l.tries, l.replica.w
	w.serverAfter(l.replica, wait, func() {
		if l.tries != try || !l.ioOn || !l.current() {
			return
		}
		src := l.source
		there, back := w.isCut(l.replica.node(), src.node()), w.isCut(src.node(), l.replica.node())
		l.hanging = there || back || src.gone || src.frozen || src.loginsWait()
		if l.hanging || !src.alive || src.offline || src.full() {
			l.connect(connectRetry)
			return
		}
		l.established()
	})
}

func (l *link) established() {
	s, src := l.replica, l.source
	l.tries++
	held := s.executed.union(l.received)
	if !held.contains(src.purged) {
		l.ioOn, l.ioErr = false, "error 13114: the source purged the required binary logs"
		s.w.explain("%s cannot follow %s: %s", s.info.Name, src.info.Name, l.ioErr)
		return
	}
	if held[src.origin] > src.logged[src.origin] {
		l.ioOn, l.ioErr = false, "error 13114: the replica has more transactions of the source's UUID than the source"
		s.w.explain("%s cannot follow %s: %s", s.info.Name, src.info.Name, l.ioErr)
		return
	}
	for _, other := range src.conns { // a zombie dump thread of the same replica ends
		if other.replica == s {
			other.drop()
			break
		}
	}
	c := &conn{link: l, source: src, replica: s, armed: s.replicaSync, skip: held, open: true, served: true, boot: src.boot,
		since: s.w.now, stalled: -1}
	c.next, c.acks = c.arrived, c.ackArrives
	l.conn, l.heard, l.sourceOrigin = c, s.w.now, src.origin
	src.conns = append(src.conns, c)
	s.w.connected(c)
	c.send()
}

// forgetTail is a power cut at a server that does not sync its relay log: what
// came last is gone.
func (l *link) forgetTail() {
	w := l.replica.w
	keep := max(l.applied, len(l.relay)-w.rng.IntN(20))
	l.relay, l.arrivals = l.relay[:keep], l.arrivals[:min(keep, len(l.arrivals))]
	l.received = l.base.union(l.replica.logged)
	for _, t := range l.relay {
		l.received.add(t)
	}
}

// kick lets the applier go on.
func (l *link) kick() {
	s := l.replica
	if l.applying || !l.sqlOn || l.sqlErr != "" || !l.undrained() || !s.up() || s.disk.stuck || s.locked {
		return
	}
	l.applying = true
	wait := max(s.w.latency()/2, s.applyTakes)
	if s.heldBack() {
		wait = max(wait, l.arrivals[l.applied]+s.delay-s.w.wall())
	}
	if s.slowUntil > s.w.now {
		wait = s.slowUntil - s.w.now
	}
	s.w.afterNumber(wait, l.applies, s.boot)
}

func (l *link) applierRuns(boot int) {
	s := l.replica
	switch {
	case s.boot != boot || !l.current():
	case s.frozen:
		s.receive(func() { l.applierRuns(boot) })
	default:
		l.applying = false
		l.apply()
	}
}

func (l *link) apply() {
	s := l.replica
	if s.slowUntil > s.w.now || s.disk.stuck || s.locked || s.heldBack() {
		l.kick()
		return
	}
	for l.sqlOn && l.undrained() {
		if s.heldBack() {
			l.kick()
			return
		}
		t := s.filtered(l.relay[l.applied])
		l.applied++
		if s.logged.has(t) {
			continue
		}
		if l.torn {
			l.applied--
			l.sqlOn, l.sqlErr = false, "error 13121: relay log read failure"
			return
		}
		if s.older && s.w.newSyntax[t.write] {
			l.applied--
			l.sqlOn, l.sqlErr = false, "error 1064: syntax error"
			return
		}
		if s.badRow != "" {
			l.applied--
			l.sqlOn, l.sqlErr, s.badRowMet = false, s.badRow, cmp.Or(s.badRowMet, s.w.now)
			return
		}
		if l == s.link && s == s.w.oracle.master && t.write > 0 && s.w.masterNow() == s {
			s.w.oracle.doubtedMaster = true
		}
		s.log(t, nil)
		if len(s.waiting) > 0 {
			l.applying, l.awaits = true, true
			return
		}
		if s.applyTakes > 0 {
			l.kick()
			return
		}
	}
}

func (l *link) facts() *topology.Link {
	f := &topology.Link{
		SourceAddr: l.source.addr, IO: topology.Off, SQL: topology.Off, AutoPosition: true, Heartbeat: topology.Duration(heartbeatEvery),
		IOError: l.ioErr, SQLError: l.sqlErr, Torn: l.torn && l.sqlErr != "", Silence: topology.Duration(never),
		SourceUUID: uuids[l.sourceOrigin],
	}
	heard := l.heard
	switch {
	case l.conn != nil:
		f.IO = topology.On
		heard = l.conn.lastHeard()
	case l.ioOn:
		f.IO = topology.Connecting
	}
	if l.replica.disk.receives() {
		heard, f.Writing = min(heard, l.replica.disk.since), f.IO == topology.On
	}
	if heard >= 0 {
		f.Silence, f.Signs = topology.Duration(l.replica.ago(heard)), strconv.FormatInt(int64(heard), 36)
	}
	f.Behind = topology.Duration(min(time.Duration(len(l.relay)-l.applied)*50*time.Millisecond, 10*time.Second)) // as clients write
	f.Delay = topology.Duration(l.replica.delay)
	if l.sqlOn && l.sqlErr == "" {
		f.SQL = topology.On
	}
	return f
}
