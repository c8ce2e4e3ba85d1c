package topology

import (
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Seat is a server's role in its replication chain: master, candidate, slave or dump. The two ends of a replication link are called source
// and replica instead, as in MySQL.
type Seat string

// The seats of a chain: master → candidate → slave, and master → dump.
const (
	Master    Seat = "master"
	Candidate Seat = "candidate"
	Slave     Seat = "slave"
	Dump      Seat = "dump"
)

// Standing says whether a server is in rotation, and if not, why.
type Standing string

const (
	// In means the server is in rotation.
	In Standing = "in"
	// Out means that the server left rotation, as a failed master does, and must pass a GTID check before it returns.
	Out Standing = "out"
	// Quarantined means that the check failed: the server holds transactions that the chain does not.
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
	Seat     Seat     `json:"seat" yaml:"seat"`            // role in the chain
	Standing Standing `json:"standing,omitempty" yaml:"-"` // whether it is in rotation
	// Why is the reason why the server left rotation. It is empty while the server is in rotation.
	Why string `json:"why,omitempty" yaml:"-"`
	// Until is when the maintenance ends by itself. If it is zero, an operator must end it.
	Until time.Time `json:"until,omitzero" yaml:"-"`
	// UUID is the server's server_uuid as last seen, for the published file.
	UUID string `json:"uuid,omitempty" yaml:"-"`
	// ReusedGTIDs are GTIDs under which this server may hold other transactions than its chain: they were reused while it was unreachable.
	ReusedGTIDs gtidset.Set `json:"doubt,omitzero" yaml:"-"`
	// Harmless are this server's errant transactions that were read and found to change neither rows nor definitions. Real are the other
	// errant transactions that were read.
	Harmless gtidset.Set `json:"harmless,omitzero" yaml:"-"`
	Real     gtidset.Set `json:"real,omitzero" yaml:"-"`
	// Filtered are errant transactions whose rows a filter may have kept out of the server's binary log. They outlast the filter.
	Filtered gtidset.Set `json:"filtered,omitzero" yaml:"-"`
	// Skipped are GTIDs that the server counts as executed without having their rows, until its data is replaced.
	Skipped gtidset.Set `json:"skipped,omitzero" yaml:"-"`
	// CloneMark identifies the last clone that the server had received before its rebuild began, or is "none". It is empty while no rebuild is
	// due.
	CloneMark string `json:"cloneMark,omitempty" yaml:"-"`
	// CleanClone identifies the latest clone after which the server was seen with new doublewrite files. DoubtedCrash is the latest
	// Clone.Crashed for which it was doubted.
	CleanClone   string `json:"cleanClone,omitempty" yaml:"-"`
	DoubtedCrash string `json:"doubtedCrash,omitempty" yaml:"-"`
	// Restoring is the server_uuid of the data directory into which the dump service may restore a backup, empty for none.
	Restoring string `json:"restoring,omitempty" yaml:"-"`
	// Promote is the operator's preference for promoting this server. Empty means neutral.
	Promote Preference `json:"promote,omitempty" yaml:"promote"`
	// Delay is the SOURCE_DELAY that failoverd keeps at this server; 0 leaves that setting to the operator. With a delay Promote is
	// PromoteNever.
	Delay Duration `json:"delay,omitempty" yaml:"delay"`
	// Barred are the roles that the server was denied when it was last seen, because it failed requirements.
	Barred Role `json:"barred,omitempty" yaml:"-"`
	// Doubt is the reason why the server may lack rows, or nil.
	Doubt *Suspicion `json:"suspect,omitempty" yaml:"-"`
	// Uncompared is true from when a replica joins with its own data, or gets a master that was not compared, until its data was compared
	// with the master's, or replaced. Unchecked then names what no comparison could settle, as in " in `shop`.`t`".
	Uncompared bool   `json:"uncompared,omitempty" yaml:"-"`
	Unchecked  string `json:"unchecked,omitempty" yaml:"-"`
	// Unproved names the objects of a replica, such as a password, with which the application may get other answers than at the master.
	Unproved string `json:"unproved,omitempty" yaml:"-"`
	// CascadesAlone is true for a master that was last seen to fail ReqForeignKeys.
	CascadesAlone bool `json:"cascadesAlone,omitempty" yaml:"-"`
	// Corruption is InnoDB's latest report of damaged data at this server.
	Corruption Corruption `json:"corruption,omitzero" yaml:"-"`
	// LinkTLS has the options of the server's last encrypted link. A master or a fresh clone has no link that could keep them.
	LinkTLS LinkTLS `json:"linkTLS,omitzero" yaml:"-"`
	// Process identifies the run of mysqld that has all that this server acknowledged. Unsynced is true if some of that may be only in memory.
	// Together they tell whether a restart may have lost acknowledged writes.
	Process  string `json:"process,omitempty" yaml:"-"`
	Unsynced bool   `json:"unsynced,omitempty" yaml:"-"`
	// Relaxed is the run of mysqld that may commit without syncs to catch up, empty when all that it executed is on disk.
	Relaxed string `json:"relaxed,omitempty" yaml:"-"`
	// CommitDelay is the commit delay that an operator set at the server. It is restored when failoverd stops throttling commits.
	CommitDelay CommitDelay `json:"commitDelay,omitzero" yaml:"-"`
}

// Preference is the operator's setting for whether a server should be promoted.
type Preference string

// The preferences. A server that is never promoted is never an acker either.
const (
	PromotePrefer  Preference = "prefer"
	PromoteNeutral Preference = "neutral"
	PromoteNever   Preference = "never"
)

// WithFindingsOf returns a copy of s with what failoverd has recorded about the server's data and replication link, taken from known, an
// earlier record of that server.
func (s Server) WithFindingsOf(known Server) Server {
	s.Errants().copyFrom(known)
	s.CloneMark, s.CleanClone, s.DoubtedCrash, s.Restoring = known.CloneMark, known.CleanClone, known.DoubtedCrash, known.Restoring
	s.Barred, s.Doubt, s.Uncompared, s.Unchecked, s.LinkTLS = known.Barred, known.Doubt, known.Uncompared, known.Unchecked, known.LinkTLS
	s.Process, s.Unsynced, s.Relaxed, s.CommitDelay = known.Process, known.Unsynced, known.Relaxed, known.CommitDelay
	s.Unproved = known.Unproved
	s.CascadesAlone = known.CascadesAlone
	s.Corruption = known.Corruption
	return s
}

// Addr is host:port.
func (s Server) Addr() string { return net.JoinHostPort(s.Host, strconv.Itoa(s.Port)) }

// Mode says whether failoverd acts on a product automatically, or only observes it.
type Mode string

const (
	// Observe only watches and says what it would do. New products start here.
	Observe Mode = "observe"
	// Auto acts.
	Auto Mode = "auto"
)

// Durability is the guarantee that a client has for a commit that succeeded.
type Durability string

const (
	// SemiSync: an acknowledged commit is on the master and on at least one acker.
	SemiSync Durability = "semi-sync"
	// Async: an acknowledged commit may be on the master alone. Shown everywhere as unprotected.
	Async Durability = "async"
)

// RebuildMode says whether failoverd replaces a broken server's data with a clone automatically, on request, or never.
type RebuildMode string

const (
	// RebuildAuto replaces the data once its errant transactions are saved.
	RebuildAuto RebuildMode = "auto"
	// RebuildAsk waits for a person's order.
	RebuildAsk RebuildMode = "ask"
	// RebuildNever leaves the repair to the operator: failoverd refuses to rebuild, even on request.
	RebuildNever RebuildMode = "never"
)

// Policy is what an operator may tune for one product.
type Policy struct {
	Durability Durability `json:"durability" yaml:"durability"`
	// Ackers lists the seats whose servers are ackers. Acks is how many of them the master waits for. If fewer are available, it waits for
	// those, and at least for one.
	Ackers []Seat `json:"ackers,omitempty" yaml:"ackers"`
	Acks   int    `json:"acks,omitempty" yaml:"acks"`
	// SyncRelayLog demands sync_relay_log = 1 of the ackers, so that an acknowledged write is on two disks.
	SyncRelayLog bool `json:"syncRelayLog,omitempty" yaml:"syncRelayLog"`
	// MaxApplyLag is how far the candidate's applier may fall behind before the master's commits are delayed; 0 for no limit.
	MaxApplyLag Duration `json:"maxApplyLag,omitempty" yaml:"maxApplyLag"`
	// MaxReaderLag is the lag above which a replica gets no reads; 0 for a minute. See Assessment.Stale for the last readers.
	MaxReaderLag Duration `json:"maxReaderLag,omitempty" yaml:"maxReaderLag"`
	// PurgeLogs lets failoverd purge the binary logs that nobody needs, when a disk gets low.
	PurgeLogs bool `json:"purgeLogs,omitempty" yaml:"purgeLogs"`
	// WarmCandidate lets failoverd read at the candidate what the master has in its buffer pool.
	WarmCandidate bool `json:"warmCandidate,omitempty" yaml:"warmCandidate"`
	// Rebuild says what becomes of a server in quarantine.
	Rebuild RebuildMode `json:"rebuild,omitempty" yaml:"rebuild"`
	// WriteProbe is how often each watcher commits to a heartbeat row at the master; 0 turns that off. Without it, a master that answers
	// queries but commits nothing is not detected.
	WriteProbe Duration `json:"writeProbe,omitempty" yaml:"writeProbe"`
	// HangAfter is how long the write probes of a majority must hang before the master counts as dead. It does not apply while commits wait
	// for an acknowledgement.
	HangAfter Duration `json:"hangAfter,omitempty" yaml:"hangAfter"`
	// MaxLoss is, with asynchronous durability, how much of the master's latest writes a
	// failover may drop without asking a person; 0 for a minute.
	MaxLoss Duration `json:"maxLoss,omitempty" yaml:"maxLoss"`
	// AloneAfter is how long the only replica of a two-server chain must be gone before the master commits without semi-sync, until the
	// replica is back. With 0, writes wait.
	AloneAfter Duration `json:"aloneAfter,omitempty" yaml:"aloneAfter"`
	// DeadAfter is how long the master must leave every probe unanswered before it counts as dead. A shorter freeze causes no failover.
	DeadAfter Duration `json:"deadAfter" yaml:"deadAfter"`
	// KillAfter is how long a silent master with a guard is given before it is killed, if that is less than DeadAfter. 0 means 850 ms while
	// DeadAfter and LinkDeadAfter have their defaults, and DeadAfter otherwise.
	KillAfter Duration `json:"killAfter,omitempty" yaml:"killAfter"`
	// VerifyEvery is the time between two comparisons of the servers' data, 0 for none.
	VerifyEvery Duration `json:"verifyEvery,omitempty" yaml:"verifyEvery"`
	// LinkDeadAfter is how long a replica must have heard nothing, neither transaction nor heartbeat, to confirm that its source is dead.
	LinkDeadAfter Duration `json:"linkDeadAfter" yaml:"linkDeadAfter"`
	// HoldDown is how long after a failover a merely silent master is left alone.
	HoldDown Duration `json:"holdDown" yaml:"holdDown"`
	// ProbeEvery is the time between two pings of a server.
	ProbeEvery Duration `json:"probeEvery" yaml:"probeEvery"`
}

// DefaultPolicy returns the policy of a product that sets nothing, whether it comes from init, enroll, adopt or a file.
func DefaultPolicy() Policy {
	return Policy{
		Durability:    SemiSync,
		Ackers:        []Seat{Candidate},
		Acks:          1,
		Rebuild:       RebuildAuto,
		PurgeLogs:     true,
		WarmCandidate: true,
		VerifyEvery:   Duration(7 * 24 * time.Hour),
		WriteProbe:    Duration(time.Second),
		HangAfter:     Duration(10 * time.Second),
		DeadAfter:     Duration(2500 * time.Millisecond),
		LinkDeadAfter: Duration(2 * time.Second),
		HoldDown:      Duration(5 * time.Minute),
		ProbeEvery:    Duration(250 * time.Millisecond),
	}
}

// Pause is an operator's order to suspend failovers and other role changes in one chain. Semi-sync repairs and publishing go on.
type Pause struct {
	Actor  string    `json:"actor"`
	Reason string    `json:"reason"`
	Until  time.Time `json:"until,omitzero"` // zero: until a person resumes
}

// Promotion records the latest change of master.
type Promotion struct {
	Epoch uint64    `json:"epoch"` // the chain's epoch afterwards
	Kind  string    `json:"kind"`  // failover or switchover
	From  string    `json:"from"`
	To    string    `json:"to"`
	At    time.Time `json:"at"`
	// Former are the settings in which the promoted server differed from the masters before it.
	Former []FormerValue `json:"formerSettings,omitempty"`
	// Unproved is true if the promoted server was not known to have the data of the one before it.
	Unproved bool `json:"unproved,omitempty"`
	// Carried are the old master's values that a failover gave to the promoted server, until its next start.
	Carried []Setting `json:"carriedSettings,omitempty"`
}

// Chain is one product's servers and everything the watchers have agreed on
// about them. It is replicated in the journal and only ever replaced whole.
type Chain struct {
	Product string   `json:"product"`
	Servers []Server `json:"servers"`
	Policy  Policy   `json:"policy"`
	Mode    Mode     `json:"mode"`
	Pause   *Pause   `json:"pause,omitempty"`
	// Settings are the MySQL variables that all servers are to have, with their values as a person wrote them. An inventory's entry without
	// them keeps those of the journal. HandedBack names the variables that some server may still have to take from my.cnf again.
	Settings   map[string]string `json:"settings,omitzero"`
	HandedBack []string          `json:"handedBack,omitempty"`
	// GivenUp are the values of the master that its own option files no longer have, as far as a replica differs in them.
	GivenUp []GivenUp `json:"givenUp,omitempty"`
	// Stop is nil unless the master is being stopped while an heir is not known to be equal.
	Stop *MasterStop `json:"masterStop,omitempty"`
	// Site is nil unless the product has a peer.
	Site *Site `json:"site,omitempty"`
	// LastTerm is the site's term when its peer was removed. Records in DNS and Consul are still ordered by it.
	LastTerm *int64 `json:"lastTerm,omitempty"`
	// Epoch counts the promotions of this chain, from 1.
	Epoch uint64 `json:"epoch"`
	// Ackers is the recorded set of ackers. It always includes every server whose acknowledgement can complete a commit. The master itself is
	// in it while it commits without semi-sync.
	Ackers []string `json:"ackers"`
	// Acks is the least number of acknowledgements that the master waits for; 0 means one. An increase is made at the master first, a decrease
	// here first.
	Acks int `json:"acks,omitempty"`
	// Attached names the master while it may still have the replication link from before its promotion, with semi-sync on. It is empty once
	// that link is gone.
	Attached string `json:"attached,omitempty"`
	// Fencing names a master whose fencing was aborted halfway, so that it may still be in offline mode.
	Fencing string `json:"fencing,omitempty"`
	// Armed lists servers outside Ackers that may have semi-sync on: a cancelled promotion switched it on early, or they left rotation with it
	// on. A silent server in this list may acknowledge for the next master.
	Armed []string `json:"armed,omitempty"`
	// HighWater is a set of transactions that the master had committed; a
	// server that lacks any of them is never promoted.
	HighWater gtidset.Set `json:"highWater,omitzero"`
	// Opened is what the master had executed when it became writable; it is empty in the first epoch. A master that lacks any of it has lost
	// its data.
	Opened gtidset.Set `json:"opened,omitzero"`
	// Retired are the errant GTIDs of servers whose data was replaced. MySQL assigns the first GTID that it does not hold, so those servers
	// would reuse them.
	Retired gtidset.Set `json:"retired,omitzero"`
	// Burned are GTIDs that a master took out of use by committing empty transactions. With async durability the next master may not have
	// received those, and would reuse the ones of its own UUID.
	Burned gtidset.Set `json:"burned,omitzero"`
	// Burning are the GTIDs that the master is taking out of use now; replicas receive them before the master shows them. They come from
	// Retired, or from errant transactions that changed nothing.
	Burning gtidset.Set `json:"burning,omitzero"`
	// Adopted are the errant and skipped GTIDs that masters brought along in forced failovers. A replica that lacks them is not late.
	Adopted gtidset.Set `json:"adopted,omitzero"`
	// DisabledEvents are the scheduled events, as schema.name, that were switched
	// off by a person when the master was last probed. The next master cannot
	// tell them from those that run: replication switches all of them off.
	DisabledEvents []string `json:"disabledEvents,omitempty"`
	// Outsiders are the replicas that are not in the inventory, UnknownAckers the hosts of those that acknowledge for the master.
	Outsiders     []string `json:"outsiders,omitempty"`
	UnknownAckers []string `json:"unknownAckers,omitempty"`
	// Channels are the master's replication channels from outside the chain, and such channels that earlier masters left behind.
	Channels []OutsideChannel `json:"channels,omitempty"`
	// Locked are those of Stale at which reads wait for a lock.
	Locked []string `json:"locked,omitempty"`
	// Stale are servers in rotation that are unreachable, or whose data is too old for readers: the published file leaves them out.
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

// UpdateServers calls change for each server of the chain. It copies the slice first, so concurrent readers are not affected.
func (c *Chain) UpdateServers(change func(*Server)) {
	c.Servers = append([]Server(nil), c.Servers...)
	for i := range c.Servers {
		change(&c.Servers[i])
	}
}

// At returns the first server in that seat, and false if there is none.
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

// IsAcker reports whether the named server is in the recorded set of ackers.
func (c Chain) IsAcker(name string) bool {
	return slices.Contains(c.Ackers, name)
}

// AcksNeeded returns how many ackers are sure to hold each acknowledged commit. It is 0 without semi-sync.
func (c Chain) AcksNeeded() int {
	if c.InForce().Durability != SemiSync {
		return 0
	}
	return max(c.Acks, 1)
}

// Alone reports whether the master of a semi-sync chain is allowed to commit without waiting for any replica.
func (c Chain) Alone() bool { return c.InForce().Durability == SemiSync && c.IsAcker(c.Master()) }

// AcksAtMaster returns how many acknowledgements the master is set to wait for: 0 with async, or while it commits alone.
func (c Chain) AcksAtMaster() int {
	if c.Alone() {
		return 0
	}
	return c.AcksNeeded()
}

// NextAcker returns the server that will be the acker once the candidate is promoted, or "". It is a slave in rotation, if possible in
// another zone. Semi-sync is switched on there early, so that a promotion need not wait for it.
func (c Chain) NextAcker() string {
	candidate, _ := c.At(Candidate)
	next, _ := c.candidateFor(candidate)
	return next.Name
}

// SourceOf returns the server that the named one should replicate from, or "" for the master. A slave replicates from the candidate. It
// replicates from the master instead if the candidate is out of rotation, or if the slave is or should be an acker.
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

// MayAckUnder reports whether the named server should have semi-sync on while it replicates from source. That holds for the recorded
// ackers. It also holds for the future acker of the candidate, unless source is the master.
func (c Chain) MayAckUnder(name, source string) bool {
	if c.InForce().Durability != SemiSync {
		return false
	}
	return c.IsAcker(name) || (name == c.NextAcker() && source != c.Master())
}

// Promoted returns the chain as it is after target became master. The slaves move up, and the old master goes to the end of the chain.
// oldMaster is its new standing, such as out of rotation if it failed, and why the reason.
func (c Chain) Promoted(target string, oldMaster Standing, why string) Chain {
	out := c
	out.Servers = nil
	var tail Server
	candidateTaken := false
	for _, s := range c.Servers {
		switch {
		case s.Name == target:
			s.Seat, s.Standing, s.Why = Master, In, ""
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
