package sim

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// server is a fake MySQL server: what failoverd can see and change of one, with
// the behaviour that was measured on real ones.
type server struct {
	drift
	ackWaits
	lastProbes
	holdsLinks bool // skip_replica_start is persisted

	badRowMet             time.Duration // when its applier first stopped at badRow, 0 before
	guarded               bool
	older, upgraded       bool // it runs the series before, and has the newer one installed for its next start
	restarted, restarting bool // by its guard

	w    *World
	id   int
	info topology.Server
	addr string

	alive  bool
	frozen bool
	// doomed means that what is wrong with it stays wrong, certain that this shows at once.
	doomed, certain bool
	// gone means that not even the kernel of its host answers.
	gone bool
	// denied means that the probe account is refused.
	denied bool
	boot   int // counts the starts; what belongs to an earlier one is void
	origin int // of its own transactions: which of uuids it has
	// startedAt is by the clock on the wall.
	startedAt time.Duration
	outSince  time.Duration // when it died or froze last
	// rewinds says that "failoverd rewind" runs before each start; rewinding is the present run, and tries counts them and
	// the deaths.
	rewinds   bool
	rewinding *rewinding
	tries     int
	// engine is what was committed in the engine when the process died: recovery adds what the binary log has.
	engine vec
	// file is where the last file of the binary log begins. cutOff is what the engine has and the log does not any more,
	// kept what was saved beside the data directory, and rewound says that something was ever cut off.
	file         int
	cutOff, kept gtidset.Set
	rewound      bool
	// clockSetAt is when the server's clock was set, by clockSetBy.
	clockSetAt, clockSetBy time.Duration

	// binlog is every transaction in the order of this server's binary log, and
	// logged the same as a set. executed is what sessions see: it lacks the
	// commits that wait for an acknowledgement.
	binlog   []txn
	logged   vec
	executed vec
	data     data
	waiting  []commit // the last of binlog
	// burnedAhead are burned GTIDs behind a gap, which a vec cannot hold. Probes show them at once; they are logged when the gap closes.
	burnedAhead gtidset.Set

	closed      bool // super_read_only
	tests       bool // it was last opened for an exercise
	stopping    bool // the drop-in has marked this process
	offline     bool
	sourceSync  bool            // rpl_semi_sync_source_enabled
	acks        int             // rpl_semi_sync_source_wait_for_replica_count
	receipts    [maxServers]int // the latest place that each replica acknowledged
	replicaSync bool            // rpl_semi_sync_replica_enabled
	closing     *closing
	blocked     []*write      // writes behind a pending close
	link        *link         // its source
	feed        *link         // its source at the peer
	signals     [3]heldSignal // by watcher
	conns       []*conn       // dump threads: its replicas
	inbox       []func()      // what a frozen process has not read yet
	waits       []*executedWait
	sessions    []*session
	requests    []*request
	slowUntil   time.Duration // the applier does nothing until then
	slowWire    time.Duration // how long each transaction takes to get here
	byHand      bool          // a person opened it: what it acknowledges was never promised
	unchecked   bool          // it is the master because a person opened it, who did not check which GTIDs it gives again
	strayed     time.Duration // when a person wrote to it last
	openedAt    time.Duration

	executedSet, receivedSet cached
	feedSet                  cached
	awake                    bool          // the scheduled events are enabled here
	purged                   vec           // what the binary log does not have any more
	clone                    *cloning      // the latest, nil when there was none
	hollow                   bool          // a clone took the data away and did not bring any
	blank                    bool          // its data directory is a new one, with nothing of the chain
	bootsOpen                bool          // nothing in its configuration closes it at the start
	delay                    time.Duration // SOURCE_DELAY, which a new link keeps unless it is named
	partial                  []string      // filters that keep rows out of its data
	maxWaiting               int           // so many waiting commits use up max_connections, 0 for no limit
	stranger                 bool          // a semi-sync replica outside the inventory is attached
	locked                   bool          // a backup holds FLUSH TABLES WITH READ LOCK
	staysDown                bool          // it does not start again by itself after a clone
	logins                   []func()      // that wait for the lock of the privilege tables
	badRow                   string        // the error that stops the applier, until a person or a copy repairs the data
	disk                     disk
	applyTakes               time.Duration // for each transaction, 0 while the applier is quick
	commitDelay              topology.CommitDelay
	relaxed, unflushed       bool            // it commits without syncs; it has done so since its last flush
	damaged                  bool            // it lost its power meanwhile
	forgot                   vec             // what its relay log had before a power loss
	idle                     *topology.Facts // facts of a server without a link, until it changes
	arrivals                 func(int)       // of clients' writes, made once
}

// commit is one transaction that waits for its acknowledgement.
type commit struct {
	t   txn
	pos int // its place in the binlog, from 1
	at  time.Duration
	// write is the client's, nil when the applier commits.
	write *write
}

// closing is a super_read_only that waits for commits in flight.
type closing struct {
	r *request
}

type executedWait struct {
	set  vec
	done func(error)
}

func newServer(w *World, id int, info topology.Server) *server {
	s := &server{w: w, id: id, origin: id, info: info, addr: info.Addr(), alive: true, closed: true, acks: 1, openedAt: -1, startedAt: -never}
	s.arrivals = s.writeArrives
	return s
}

// receive gives the process a message from the network.
func (s *server) receive(do func()) {
	switch {
	case !s.alive:
	case s.frozen:
		s.inbox = append(s.inbox, do)
	default:
		do()
	}
}

// up says that the process runs and answers.
func (s *server) up() bool { return s.alive && !s.frozen }

// kill ends the process like kill -9, or with its whole host.
func (s *server) kill(host bool) {
	if !s.alive {
		if host && !s.gone {
			s.losePower()
		}
		s.gone = s.gone || host
		s.endRewind()
		return
	}
	s.w.stats.Losses++
	s.commitMore()
	s.end(host)
}

// ago is how long ago something was that the server noted, by its own clock.
func (s *server) ago(at time.Duration) time.Duration {
	d := s.w.now - at
	if at < s.clockSetAt {
		d += s.clockSetBy
	}
	return max(d, 0)
}

// end is what is left of the process when it is gone.
func (s *server) end(host bool) {
	s.w.note("kill", s.id, b2i(host), 0)
	s.w.disturb()
	s.alive, s.frozen, s.gone, s.outSince = false, false, host, s.w.now
	s.boot++
	s.readMyCnf()
	s.inbox, s.sessions, s.requests, s.waits = nil, nil, nil, nil
	s.w.hangUp(s)
	s.disk.crash()
	for _, c := range s.waiting {
		if c.write != nil {
			c.write.lost()
		}
	}
	for _, write := range s.blocked {
		write.lost()
	}
	s.closing, s.blocked, s.logins, s.locked = nil, nil, nil, false
	// Crash recovery commits what the binary log has, acknowledged or not.
	s.engine = s.executed
	s.waiting, s.executed = nil, s.logged
	for _, c := range s.conns {
		c.sourceGone(host)
	}
	s.conns = nil
	s.signals = [3]heldSignal{}
	for _, l := range s.links() {
		if l != nil {
			l.disconnect()
			l.applying, l.awaits = false, false
		}
	}
	if host {
		s.losePower()
	}
	if c := s.clone; c != nil && c.state == topology.CloneInProgress {
		c.fail("the server was restarted")
	}
}

// start boots the process, after it was rewound where that is set up.
func (s *server) start() {
	switch {
	case s.alive || s.doomed || s.rewinding != nil:
	case s.rewinds && s.w.raft != nil:
		s.rewind()
	default:
		s.boots()
	}
}

// boots begins the process: closed, semi-sync off, replication on.
func (s *server) boots() {
	if s.alive || s.doomed {
		return
	}
	s.endRewind()
	s.file, s.older = len(s.binlog), s.older && !s.upgraded
	s.w.note("start", s.id, 0, 0)
	s.w.starts++
	s.w.disturb()
	s.alive, s.frozen, s.gone, s.byHand, s.unchecked, s.stopping = true, false, false, false, false, false
	s.boot++
	s.closed, s.offline, s.sourceSync, s.replicaSync, s.acks = !s.bootsOpen, false, false, false, 1
	s.startedAt, s.commitDelay, s.relaxed, s.unflushed = s.w.wall(), topology.CommitDelay{}, false, false
	s.receipts = [maxServers]int{}
	s.ackWaits = ackWaits{}
	if l := s.feed; l != nil {
		l.heard, l.ioOn, l.sqlOn, l.ioErr = -1, false, true, "error 13117: the login was not stored"
		l.kick()
	}
	if l := s.link; l != nil && s.holdsLinks {
		l.heard, l.ioOn, l.sqlOn, l.ioErr = -1, false, false, ""
	} else if l != nil {
		l.heard, l.ioOn, l.sqlOn, l.ioErr = -1, true, true, ""
		l.connect(0)
		l.kick()
	}
}

func (s *server) freeze() {
	if !s.up() {
		return
	}
	s.w.note("freeze", s.id, 0, 0)
	s.w.stats.Losses++
	s.commitMore()
	s.frozen, s.outSince = true, s.w.now
	s.w.linksChanged()
}

func (s *server) thaw() {
	if !s.alive || !s.frozen || s.doomed {
		return
	}
	s.w.note("thaw", s.id, 0, 0)
	s.frozen = false
	if s.disk.free {
		s.freeDisk()
	}
	inbox := s.inbox
	s.inbox = nil
	for _, do := range inbox {
		s.receive(do)
	}
	for _, l := range s.links() {
		if l != nil {
			l.kick()
		}
	}
	s.w.linksChanged()
}

// setOffline drops clients and dump threads, or lets them in again.
func (s *server) setOffline(on bool) {
	s.offline = on
	if !on {
		return
	}
	s.cutClients()
	for _, c := range s.conns {
		c.sourceGone(false)
	}
	s.conns = nil
}

// cutClients ends the sessions of ordinary accounts.
func (s *server) cutClients() {
	for _, c := range s.waiting {
		if c.write != nil {
			c.write.lost() // its thread goes on waiting
		}
	}
	for _, write := range s.disk.commits {
		write.lost() // likewise
	}
	for _, write := range s.blocked {
		write.lost()
	}
	s.blocked = nil
}

// setClosed opens the server at once, or closes it when no commit is in flight.
func (s *server) setClosed(on bool, r *request) {
	switch {
	case !on:
		s.open(false)
		r.reply(nil)
	case len(s.waiting) == 0 && len(s.disk.commits) == 0:
		s.close()
		r.reply(nil)
	case s.closing != nil:
		s.w.serverAfter(s, lockWait, func() { r.reply(errLockWait) })
	default:
		pending := &closing{r}
		s.closing = pending
		s.w.serverAfter(s, lockWait, func() {
			if s.closing == pending {
				s.endClosing()
				r.reply(errLockWait)
			}
		})
	}
}

func (s *server) close() {
	s.closed, s.byHand, s.unchecked = true, false, false
	s.w.note("closed", s.id, 0, 0)
}

// endClosing gives a pending close up: the writes behind it go on.
func (s *server) endClosing() {
	s.closing = nil
	blocked := s.blocked
	s.blocked = nil
	for _, write := range blocked {
		s.clientWrite(write)
	}
}

// open is setClosed(false), by failoverd or by a person.
func (s *server) open(byHand bool) {
	if !s.closed {
		return
	}
	s.closed, s.byHand, s.openedAt = false, byHand, s.w.now
	s.w.note("opened", s.id, b2i(byHand), 0)
	if byHand {
		s.w.oracle.hands = true
		return
	}
	s.w.opened(s)
}

// lockWait is the short lock_wait_timeout of control sessions.
const lockWait = time.Second

// facts is what a look at the server shows.
func (s *server) facts() *topology.Facts {
	clients := b2i(s.stranger)
	for _, c := range s.conns {
		if c.armed {
			clients++
		}
	}
	f := topology.Facts{
		UUID: uuids[s.origin], Version: s.version(), ServerID: uint32(s.id + 1),
		ReadOnly: s.closed, SuperReadOnly: s.closed, Offline: s.offline,
		Executed: s.executedSet.gtids(s.executed, vec{}).Union(s.burnedAhead), ReplicaSemiSync: s.replicaSync,
		Process: s.process(), Settings: s.settings(), CommitDelay: s.commitDelay,
		Partial: s.partial, Uptime: topology.Duration((s.w.wall() - s.startedAt).Truncate(time.Second)),
		Source: topology.SourceSemiSync{Installed: true, Enabled: s.sourceSync, On: s.sourceSync, Clients: clients,
			Waiting: len(s.waiting), Acks: s.acks},
	}
	f.LoginsHeldBy, f.ConnectionsFull, f.Replicas = s.loginsHeldBy(), s.full(), s.replicas()
	f.HangingCommits, f.LogWritten = s.hangingCommits(), s.logWritten()
	f.AckCounts = s.ackCounts
	s.noteProbe()
	if f.Variables = s.variables; s.w.drifts && !s.hollow && !s.blank {
		f.Databases = shopDatabase
	}
	if s.locked {
		f.WritesHeldBy = "session 9 of backup@shop (Sleep)"
	}
	if !s.awake {
		f.AsleepEvents = events
	}
	if s.purged != (vec{}) {
		f.Purged = s.purged.gtids(vec{})
	}
	if s.clone != nil {
		f.Clone = s.clone.facts()
	}
	if s.w.opts.Break == BreakProof && s.w.raft != nil {
		f.Executed = s.executed.common(s.w.masterNow().logged).gtids(vec{})
	}
	if s.feed != nil {
		f.Feed = s.feed.facts()
		f.Feed.Received = s.feedSet.gtids(s.feed.received, s.feed.base)
		f.Imported = f.Feed.Received
	}
	if s.link != nil {
		f.Link = s.link.facts()
		f.Link.Received = s.receivedSet.gtids(s.link.received, s.link.base)
		return &f
	}
	if s.idle != nil && s.clone == nil && f.Feed == nil && s.idle.Feed == nil && sameIdle(s.idle, &f) {
		return s.idle
	}
	s.idle = &f
	return s.idle
}

func sameIdle(a, b *topology.Facts) bool {
	return a.ReadOnly == b.ReadOnly && a.Offline == b.Offline && a.ReplicaSemiSync == b.ReplicaSemiSync && a.Source == b.Source &&
		a.AsleepEvents == b.AsleepEvents && a.LoginsHeldBy == b.LoginsHeldBy && a.WritesHeldBy == b.WritesHeldBy && a.Uptime == b.Uptime &&
		a.Process == b.Process && a.CommitDelay == b.CommitDelay && a.Settings["sync_binlog"] == b.Settings["sync_binlog"] &&
		a.Executed.Equal(b.Executed) && a.ConnectionsFull == b.ConnectionsFull && slices.Equal(a.Replicas, b.Replicas) &&
		slices.Equal(a.Partial, b.Partial) && a.HangingCommits == b.HangingCommits && a.LogWritten == b.LogWritten &&
		a.AckCounts == b.AckCounts
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}
