package topology

import (
	"net"
	"strconv"
	"time"
)

// Seat is a server's purpose in its chain. Seats are failoverd's own words; for replication MySQL's source and replica
// are used.
type Seat string

// The seats of a chain: master → candidate → slave, and master → dump.
const (
	Master    Seat = "master"
	Candidate Seat = "candidate"
	Slave     Seat = "slave"
	Dump      Seat = "dump"
)

// Standing says whether a server takes part in its chain.
type Standing string

const (
	// In means the server is in rotation.
	In Standing = "in"
	// Out means it left (it was the master that failed) and must prove itself before it comes back.
	Out Standing = "out"
	// Quarantined means its proof failed: it holds transactions the chain does not.
	Quarantined Standing = "quarantined"
	// Maintenance means that a person took it out of rotation, for a while or until further notice.
	Maintenance Standing = "maintenance"
)

// Server is one MySQL server of a chain.
type Server struct {
	Name     string   `json:"name" yaml:"name"`
	Host     string   `json:"host" yaml:"host"`
	Port     int      `json:"port" yaml:"port"`
	Zone     string   `json:"zone" yaml:"zone"`
	Seat     Seat     `json:"seat" yaml:"seat"`
	Standing Standing `json:"standing,omitempty" yaml:"-"`
	// Why says what made the server leave rotation; empty while it is in.
	Why string `json:"why,omitempty" yaml:"-"`
	// Until is when maintenance ends by itself; zero: when a person ends it.
	Until time.Time `json:"until,omitzero" yaml:"-"`
	// UUID is the server's server_uuid as last seen, for the published file.
	UUID string `json:"uuid,omitempty" yaml:"-"`
	// ReusedGTIDs are transactions that this server may have with another content than its chain: their GTIDs were used again
	// while it could not be asked.
	ReusedGTIDs GTIDSet `json:"doubt,omitzero" yaml:"-"`
	// Harmless are transactions that this server was read to have, and its chain not,
	// which hold neither rows nor definitions; Real are others that it was read to have.
	Harmless GTIDSet `json:"harmless,omitzero" yaml:"-"`
	Real     GTIDSet `json:"real,omitzero" yaml:"-"`
	// CloneMark is the clone that it had received before its rebuild began, "none"
	// for none, empty while no rebuild is due.
	CloneMark string `json:"cloneMark,omitempty" yaml:"-"`
	// Restoring is the server_uuid of the data directory into which the dump service may restore a backup, empty for none.
	Restoring string `json:"restoring,omitempty" yaml:"-"`
	// Promote says whether it should become the master; empty is neutral.
	Promote Preference `json:"promote,omitempty" yaml:"promote"`
	// Delay is the SOURCE_DELAY that failoverd keeps at this server, 0 to leave that to people. With it, Promote is never:
	// that is all that watchers of earlier releases read.
	Delay Duration `json:"delay,omitempty" yaml:"delay"`
	// Barred are the roles that the requirements denied it when it was last seen.
	Barred Role `json:"barred,omitempty" yaml:"-"`
	// Doubt is the doubt about its rows, nil for none.
	Doubt *Suspicion `json:"suspect,omitempty" yaml:"-"`
	// LinkTLS is what its last encrypted link had. A master and a clone have no link to keep that in.
	LinkTLS LinkTLS `json:"linkTLS,omitzero" yaml:"-"`
	// Process is the run of mysqld that has everything which this server acknowledged. Unsynced says that some of that may be in
	// memory alone. See Vouches.
	Process  string `json:"process,omitempty" yaml:"-"`
	Unsynced bool   `json:"unsynced,omitempty" yaml:"-"`
	// Relaxed is the run of mysqld that a failover lets commit without syncs, empty when all that it executed is on disk.
	Relaxed string `json:"relaxed,omitempty" yaml:"-"`
	// CommitDelay is what a person has set there. A throttle ends with that.
	CommitDelay CommitDelay `json:"commitDelay,omitzero" yaml:"-"`
}

// Preference is the operator's setting for whether a server should be promoted.
type Preference string

// The preferences. A server that is never promoted never acknowledges either.
const (
	PromotePrefer  Preference = "prefer"
	PromoteNeutral Preference = "neutral"
	PromoteNever   Preference = "never"
)

// WithFindingsOf returns s with the fields copied from known that the journal keeps about a server's data and replication link.
func (s Server) WithFindingsOf(known Server) Server {
	s.ReusedGTIDs, s.Harmless, s.Real, s.CloneMark = known.ReusedGTIDs, known.Harmless, known.Real, known.CloneMark
	s.Restoring = known.Restoring
	s.Barred, s.Doubt, s.LinkTLS = known.Barred, known.Doubt, known.LinkTLS
	s.Process, s.Unsynced, s.Relaxed, s.CommitDelay = known.Process, known.Unsynced, known.Relaxed, known.CommitDelay
	return s
}

// Addr is host:port.
func (s Server) Addr() string { return net.JoinHostPort(s.Host, strconv.Itoa(s.Port)) }

// Mode says what failoverd may do to a product by itself.
type Mode string

const (
	// Observe only watches and says what it would do. New products start here.
	Observe Mode = "observe"
	// Auto acts.
	Auto Mode = "auto"
)

// Durability is what an acknowledged commit means.
type Durability string

const (
	// SemiSync: an acknowledged commit is on the master and on at least one acker.
	SemiSync Durability = "semi-sync"
	// Async: an acknowledged commit may be on the master alone. Shown everywhere as unprotected.
	Async Durability = "async"
)

// RebuildMode says what becomes of a server whose data must be replaced by a clone of another's.
type RebuildMode string

const (
	// RebuildAuto replaces the data once its errant transactions are saved.
	RebuildAuto RebuildMode = "auto"
	// RebuildAsk waits for a person's order.
	RebuildAsk RebuildMode = "ask"
	// RebuildNever leaves it to people, and refuses to.
	RebuildNever RebuildMode = "never"
)

// Policy is what an operator may tune for one product.
type Policy struct {
	Durability Durability `json:"durability" yaml:"durability"`
	// Ackers are the seats whose servers acknowledge, Acks how many of them the
	// master waits for. When fewer can, it waits for those that there are, at least one.
	Ackers []Seat `json:"ackers,omitempty" yaml:"ackers"`
	Acks   int    `json:"acks,omitempty" yaml:"acks"`
	// SyncRelayLog demands sync_relay_log = 1 of the ackers, so that an acknowledged write is on two disks.
	SyncRelayLog bool `json:"syncRelayLog,omitempty" yaml:"syncRelayLog"`
	// MaxApplyLag is how far the candidate's applier may fall behind before the master's commits are delayed; 0 for no limit.
	MaxApplyLag Duration `json:"maxApplyLag,omitempty" yaml:"maxApplyLag"`
	// Rebuild says what becomes of a server in quarantine.
	Rebuild RebuildMode `json:"rebuild,omitempty" yaml:"rebuild"`
	// WriteProbe is the time between two commits of each watcher to a heartbeat
	// row at the master; 0 means that nothing is written. Without it a master that
	// answers queries and commits nothing is not found out.
	WriteProbe Duration `json:"writeProbe,omitempty" yaml:"writeProbe"`
	// HangAfter is how long the write probes of a majority must go without a commit, while no commit waits for an
	// acknowledgement, to count as death.
	HangAfter Duration `json:"hangAfter,omitempty" yaml:"hangAfter"`
	// MaxLoss is, with asynchronous durability, how much of the master's latest writes a
	// failover may drop without asking a person; 0 for a minute.
	MaxLoss Duration `json:"maxLoss,omitempty" yaml:"maxLoss"`
	// AloneAfter is, in a chain of two servers, how long the other one must be gone before the
	// master acknowledges alone: unprotected until it is back. 0: its writes wait.
	AloneAfter Duration `json:"aloneAfter,omitempty" yaml:"aloneAfter"`
	// DeadAfter is how long the master must leave every probe unanswered before
	// silence counts as death. A freeze shorter than this moves nothing.
	DeadAfter Duration `json:"deadAfter" yaml:"deadAfter"`
	// KillAfter is how long a silent master with a guard is given before it is killed, if that is less than DeadAfter.
	// 0 is 850 ms while DeadAfter and LinkDeadAfter have their defaults, and DeadAfter otherwise.
	KillAfter Duration `json:"killAfter,omitempty" yaml:"killAfter"`
	// VerifyEvery is the time between two comparisons of the servers' data, 0 for none.
	VerifyEvery Duration `json:"verifyEvery,omitempty" yaml:"verifyEvery"`
	// LinkDeadAfter is how long a replica must have heard nothing, neither
	// transaction nor heartbeat, to be a witness of its source's death.
	LinkDeadAfter Duration `json:"linkDeadAfter" yaml:"linkDeadAfter"`
	// HoldDown is how long after a promotion a merely silent master is left alone.
	HoldDown Duration `json:"holdDown" yaml:"holdDown"`
	// ProbeEvery is the time between two pings of a server.
	ProbeEvery Duration `json:"probeEvery" yaml:"probeEvery"`
}

// DefaultPolicy returns the policy of a product that sets nothing.
func DefaultPolicy() Policy {
	return Policy{
		Durability:    SemiSync,
		Ackers:        []Seat{Candidate},
		Acks:          1,
		Rebuild:       RebuildAuto,
		HangAfter:     Duration(10 * time.Second),
		DeadAfter:     Duration(2500 * time.Millisecond),
		LinkDeadAfter: Duration(2 * time.Second),
		HoldDown:      Duration(5 * time.Minute),
		ProbeEvery:    Duration(250 * time.Millisecond),
	}
}

// Pause is an operator's pause of one chain: no server changes its seat meanwhile. See Action.runsWhilePaused.
type Pause struct {
	Actor  string    `json:"actor"`
	Reason string    `json:"reason"`
	Until  time.Time `json:"until,omitzero"` // zero: until a person resumes
}

// Promotion records the latest change of master.
type Promotion struct {
	Epoch uint64    `json:"epoch"`
	Kind  string    `json:"kind"` // failover or switchover
	From  string    `json:"from"`
	To    string    `json:"to"`
	At    time.Time `json:"at"`
}

// Chain is one product's servers and everything the watchers have agreed on
// about them. It is replicated in the journal and only ever replaced whole.
type Chain struct {
	Product string   `json:"product"`
	Servers []Server `json:"servers"`
	Policy  Policy   `json:"policy"`
	Mode    Mode     `json:"mode"`
	Pause   *Pause   `json:"pause,omitempty"`
	// Epoch counts the promotions of this chain, from 1.
	Epoch uint64 `json:"epoch"`
	// Ackers is the committed acker set: always a superset of the servers whose
	// receipt can really let the master acknowledge a commit. The master is in it while
	// it acknowledges alone.
	Ackers []string `json:"ackers"`
	// Acks is how many acknowledgements the master waits for at least, 0 for one.
	// It grows at the master first, and shrinks here first.
	Acks int `json:"acks,omitempty"`
	// Attached is the master while it may still have the link of the replica that it
	// was, and offer acknowledgements over it; empty once that is gone.
	Attached string `json:"attached,omitempty"`
	// Fencing is the master whose fence was given up half done: offline mode may have stayed.
	Fencing string `json:"fencing,omitempty"`
	// Armed are servers that may offer acknowledgements although nothing here says so: a cancelled promotion may have
	// armed them ahead, or they left rotation and were not disarmed first. A silent server in this list may acknowledge
	// for the next master.
	Armed []string `json:"armed,omitempty"`
	// HighWater is a set of transactions that the master had committed; a
	// server that lacks any of them is never promoted.
	HighWater GTIDSet `json:"highWater,omitzero"`
	// Opened is what the master had executed when it was opened as such, empty in the first
	// epoch: one that lacks any of it has lost its data.
	Opened GTIDSet `json:"opened,omitzero"`
	// Retired are the errant transactions of servers whose data was replaced. A server
	// gives out the first GTID that it does not hold, so it would give these again.
	Retired GTIDSet `json:"retired,omitzero"`
	// Burned are GTIDs that a master took out of use. Where durability is asynchronous, the next master may have received
	// none of that, and would give its own of them again.
	Burned GTIDSet `json:"burned,omitzero"`
	// Burning are the GTIDs that the master takes out of use at the moment: replicas
	// receive them before the master shows them. They are of Retired, or of transactions
	// that changed nothing.
	Burning GTIDSet `json:"burning,omitzero"`
	// DisabledEvents are the scheduled events, as schema.name, that were switched
	// off by a person when the master was last probed. The next master cannot
	// tell them from those that run: replication switches all of them off.
	DisabledEvents []string `json:"disabledEvents,omitempty"`
	// Outsiders are the replicas that are not in the inventory, UnknownAckers the hosts of those that acknowledge for the master.
	Outsiders     []string `json:"outsiders,omitempty"`
	UnknownAckers []string `json:"unknownAckers,omitempty"`
	// Channels are the master's channels from outside, and those that earlier masters left behind.
	Channels []OutsideChannel `json:"channels,omitempty"`
	// Stale are servers in rotation whose data is too old for readers: the published file
	// leaves them out.
	Stale []string   `json:"stale,omitempty"`
	Last  *Promotion `json:"lastPromotion,omitempty"`
}

// Server returns the server of that name.
func (c Chain) Server(name string) (Server, bool) {
	for _, s := range c.Servers {
		if s.Name == name {
			return s, true
		}
	}
	return Server{}, false
}

// At returns the first server in that seat.
func (c Chain) At(seat Seat) (Server, bool) {
	for _, s := range c.Servers {
		if s.Seat == seat {
			return s, true
		}
	}
	return Server{}, false
}

// Master returns the name of the master, empty in a chain without one.
func (c Chain) Master() string {
	s, _ := c.At(Master)
	return s.Name
}

// IsAcker reports whether the named server is in the committed acker set.
func (c Chain) IsAcker(name string) bool {
	for _, acker := range c.Ackers {
		if acker == name {
			return true
		}
	}
	return false
}

// AcksNeeded returns how many of the ackers have each acknowledged commit, 0 without semi-sync.
func (c Chain) AcksNeeded() int {
	if c.Policy.Durability != SemiSync {
		return 0
	}
	return max(c.Acks, 1)
}

// Alone reports whether the master may acknowledge what no other server has received.
func (c Chain) Alone() bool { return c.Policy.Durability == SemiSync && c.IsAcker(c.Master()) }

// AcksAtMaster returns how many acknowledgements the master is set to wait for: 0 with async, or while it commits alone.
func (c Chain) AcksAtMaster() int {
	if c.Alone() {
		return 0
	}
	return c.AcksNeeded()
}

// NextAcker returns the server that will acknowledge for the candidate once that is master: a slave in rotation, if possible in
// another zone. It is armed ahead of time, so that a promotion need not wait for it. Empty when there is none.
func (c Chain) NextAcker() string {
	candidate, _ := c.At(Candidate)
	next, _ := c.candidateFor(candidate)
	return next.Name
}

// SourceOf returns the server that the named one should replicate from; empty for the master. Slaves follow the candidate while it
// is in rotation, else the master, and always the master where the policy wants them to acknowledge or while they do.
func (c Chain) SourceOf(name string) string {
	server, ok := c.Server(name)
	if !ok || server.Seat == Master {
		return ""
	}
	candidate, ok := c.At(Candidate)
	if ok && server.Seat == Slave && candidate.Standing == In && !c.Policy.WantsAcker(Slave) && !c.IsAcker(name) {
		return candidate.Name
	}
	return c.Master()
}

// MayAckUnder reports whether the named server should have semi-sync on while it replicates from source. That holds for the committed
// ackers, and for the next acker unless source is the master.
func (c Chain) MayAckUnder(name, source string) bool {
	if c.Policy.Durability != SemiSync {
		return false
	}
	return c.IsAcker(name) || (name == c.NextAcker() && source != c.Master())
}

// Promoted returns the chain as it is after target became master: the slaves
// move up, the old master goes to the tail, out of rotation when it failed.
func (c Chain) Promoted(target string, oldMaster Standing, why string) Chain {
	out := c
	out.Servers = nil
	var tail Server
	candidateTaken := false
	for _, s := range c.Servers {
		switch {
		case s.Name == target:
			s.Seat = Master
		case s.Seat == Master:
			s.Seat, s.Standing, s.Why = Slave, oldMaster, why
			tail = s
			continue
		case s.Seat == Dump:
		case s.Seat == Candidate: // target was not the candidate
			candidateTaken = true
		}
		out.Servers = append(out.Servers, s)
	}
	if !candidateTaken {
		master, _ := out.Server(target)
		second, found := out.candidateFor(master)
		for i, s := range out.Servers {
			if found && s.Name == second.Name {
				out.Servers[i].Seat, candidateTaken = Candidate, true
			}
		}
	}
	if tail.Name != "" {
		if !candidateTaken {
			tail.Seat = Candidate
		}
		out.Servers = append(out.Servers, tail)
	}
	out.Epoch++
	return out
}
