package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Feed implements reach.Server.
func (c *control) Feed(ctx context.Context, source topology.Server, _ topology.Peer) error {
	return c.change(ctx, "feed", func(r *request) {
		s, from := c.s, c.w.byAddr(source.Addr())
		if s.feed == nil {
			s.feed = newLink(s, from)
			s.feed.base, s.feed.received = s.executed, s.executed
		}
		s.feed.move(from)
		s.feed.sqlOn, s.feed.sqlErr = true, ""
		s.feed.kick()
		r.reply(nil)
	})
}

// StopFeed implements reach.Server.
func (c *control) StopFeed(ctx context.Context) error {
	return c.onFeed(ctx, "stop feed", (*link).stopIO)
}

// DropFeed implements reach.Server.
func (c *control) DropFeed(ctx context.Context) error {
	return c.onFeed(ctx, "drop feed", func(l *link) {
		l.stopIO()
		c.s.feed = nil
	})
}

// StartFeedApplier implements reach.Server.
func (c *control) StartFeedApplier(ctx context.Context) error {
	return c.onFeed(ctx, "start the feed's applier", func(l *link) {
		l.sqlOn, l.sqlErr = true, ""
		l.kick()
	})
}

func (c *control) onFeed(ctx context.Context, op string, do func(*link)) error {
	return c.change(ctx, op, func(r *request) {
		if c.s.feed != nil {
			do(c.s.feed)
		}
		r.reply(nil)
	})
}

// CloneOfPeer implements reach.Server.
func (c *control) CloneOfPeer(ctx context.Context, donor topology.Server, _ topology.Peer) error {
	if err := c.change(ctx, "hold links", func(r *request) { c.s.holdsLinks = true; r.reply(nil) }); err != nil {
		return err
	}
	return c.Clone(ctx, c.w.byAddr(donor.Addr()).info)
}

// DropLinkOfPeer implements reach.Server.
func (c *control) DropLinkOfPeer(ctx context.Context) error {
	if err := c.DropRelayLog(ctx); err != nil {
		return err
	}
	return c.change(ctx, "let links start", func(r *request) { c.s.holdsLinks = false; r.reply(nil) })
}

// CheckDonorAtPeer implements reach.Server. Simulated sites have only InnoDB, and all privileges.
func (c *control) CheckDonorAtPeer(context.Context, topology.Server, topology.Peer) error { return nil }

// SiteRecord implements reach.Server. Simulated sites keep their hosts, and disable no event.
func (c *control) SiteRecord(context.Context, string) (topology.SiteRecord, error) {
	return topology.SiteRecord{}, errors.New("no such table")
}

// WriteAtPeer implements reach.Server.
func (c *control) WriteAtPeer(ctx context.Context, host topology.PeerHost, _ topology.Peer, set gtidset.Set) (string, error) {
	for _, t := range c.w.byAddr(host.Addr).binlog {
		if gtid := gtidset.Span(uuids[t.origin], int64(t.n), int64(t.n)); t.write > 0 && set.Contains(gtid) {
			return gtid.String(), nil
		}
	}
	return "", ctx.Err()
}

// PreparedXA implements reach.Server. Simulated clients use no XA.
func (c *control) PreparedXA(context.Context) (int, error) { return 0, nil }

// links returns the server's default channel and its feed. Either may be nil.
func (s *server) links() [2]*link { return [2]*link{s.link, s.feed} }

// current says that the replica still has this channel.
func (l *link) current() bool { return l.replica.link == l || l.replica.feed == l }

// peerProbe is what one leader knows of the peer, and tells it: the part of probe.Peers.
type peerProbe struct {
	hosts    topology.PeerView
	answered [maxServers]time.Duration
	signal   topology.Signal
	at       *server
	given    time.Duration
}

// heldSignal is a named lock of one watcher at a server.
type heldSignal struct {
	signal topology.Signal
	until  time.Duration
}

// wayToPeer is the latency between the sites.
const wayToPeer = 15 * time.Millisecond

// probePeer asks the peer and keeps the signal up, for as long as the term lasts.
func (x *simWatcher) probePeer(t *term) {
	if x.term != t {
		return
	}
	if x.keepSignal(); x.readPeer() {
		x.wakeController()
	}
	x.w.after(probeEvery, func() { x.run(func() { x.probePeer(t) }) })
}

func (x *simWatcher) reaches(s *server) bool {
	return s.up() && !s.offline && !x.w.isCut(x.node(), s.node()) && !x.w.isCut(s.node(), x.node())
}

// readPeer reads all hosts of the peer, and reports whether the controller should look at once.
func (x *simWatcher) readPeer() (changed bool) {
	for i, s := range x.w.far.servers {
		h := &x.peer.hosts[i]
		was := *h
		if h.Addr, h.Error = s.addr, "no answer"; !x.reaches(s) {
			continue
		}
		h.Error, x.peer.answered[i] = "", x.w.now
		h.PeerFacts = topology.PeerFacts{UUID: uuids[s.origin], ServerID: uint32(s.id + 1), Version: s.version(), Writable: !s.closed,
			SourceSemiSync: s.sourceSync, ReplicaSemiSync: s.replicaSync, Executed: s.executedSet.gtids(s.executed, vec{}).Union(s.burnedAhead),
			Purged: s.purged.gtids(vec{})}
		for _, signal := range slices.Backward(topology.Signals) {
			if slices.ContainsFunc(s.signals[:], func(held heldSignal) bool { return held.signal == signal && held.until > x.w.now }) {
				h.Signal = signal
			}
		}
		changed = changed || was.Error != "" || was.Writable != h.Writable || was.Signal != h.Signal
	}
	return changed
}

func (x *simWatcher) keepSignal() {
	if p := x.peer; p.at != nil && x.w.now-p.given < 15*time.Second && x.reaches(p.at) {
		p.at.signals[x.id] = heldSignal{p.signal, x.w.now + 3*time.Second}
	}
}

// Peer implements watcher.Environment.
func (x *simWatcher) Peer(topology.Chain) topology.PeerView {
	view := slices.Clone(x.peer.hosts)
	for i := range view {
		view[i].Age = topology.Duration(x.w.now - x.peer.answered[i] + wayToPeer)
	}
	return view
}

// AskPeer implements reach.World. The step's next call fails when ctx has ended.
func (v simWorld) AskPeer(ctx context.Context, chain topology.Chain) topology.PeerView {
	x, back := v.x, wayToPeer
	_ = v.Pause(ctx, wayToPeer)
	for i, s := range x.w.far.servers {
		if x.peer.hosts[i].Error == "" && !x.reaches(s) {
			back = 500 * time.Millisecond
		}
	}
	x.readPeer()
	_ = v.Pause(ctx, back)
	return x.Peer(chain)
}

// TellPeer implements reach.World.
func (v simWorld) TellPeer(chain topology.Chain, signal topology.Signal) {
	x, master := v.x, v.x.w.byName(chain.Master())
	if old := x.peer.at; old != nil && old != master && x.reaches(old) {
		old.signals[x.id] = heldSignal{}
	}
	x.peer.at, x.peer.signal, x.peer.given = master, signal, x.w.now
	x.keepSignal()
}
