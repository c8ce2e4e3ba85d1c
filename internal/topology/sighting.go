package topology

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Contact is how a server answered a watcher's latest probe.
type Contact string

const (
	// Answered: handshake and query succeeded.
	Answered Contact = "answered"
	// Refused: connection refused or reset. The host's kernel itself said that no process listens.
	Refused Contact = "refused"
	// Silent: no answer within the deadline, or no route. The server may be dead or alive.
	Silent Contact = "silent"
	// Busy: too many connections. Alive.
	Busy Contact = "busy"
	// Denied: the account was refused. Alive.
	Denied Contact = "denied"
	// Offline: it is in offline mode, which only administrators get past. Alive.
	Offline Contact = "offline"
	// Unclear: TLS or protocol errors, or a name that was never resolved; never a sign of death.
	Unclear Contact = "unclear"
)

// Missed reports whether the probe was refused or got no answer. Only these results are evidence of a server's death.
func (c Contact) Missed() bool { return c == Refused || c == Silent }

// Sighting is one watcher's latest probe results for one server, failures included. That watcher measures all ages, so clocks need not
// agree.
type Sighting struct {
	Server  string  `json:"server"`
	Contact Contact `json:"contact"`
	// Error is the probe's failure, empty when it answered. It never holds a secret.
	Error string `json:"error,omitempty"`
	// Unanswered is the time since the first probe that went unanswered was
	// sent; 0 while the server answers.
	Unanswered Duration `json:"unanswered,omitempty"`
	// Facts is the latest complete status probe, or nil if there never was one.
	Facts *Facts `json:"facts,omitempty"`
	// FactsAge is the time since Facts were gathered.
	FactsAge Duration `json:"factsAge,omitempty"`
	// Stalled is how long commits have waited for an acknowledgement without any getting one, or 0.
	Stalled Duration `json:"stalled,omitempty"`
	// Hanging is the time since the oldest write probe that is not committed was
	// sent; 0 while they are committed, and without write probes.
	Hanging Duration `json:"hanging,omitempty"`
	// Overload is set in place of Hanging while the write probe waits behind other statements.
	Overload Overload `json:"overload,omitzero"`
	// Flush is set while commits hang and the binary log has grown since the latest one.
	Flush Flush `json:"flush,omitzero"`
	// BeatRefused is the error text if the latest write probe could not use its heartbeat table, and empty after any other answer.
	BeatRefused string `json:"beatRefused,omitempty"`
	// Beat says whether the latest write probe that was answered has committed. It is empty where the watcher writes none.
	Beat Answer `json:"beat,omitempty"`
	// BeatFailure is set from the second write probe in a row that a writable master has answered with an error, until one is committed.
	BeatFailure BeatFailure `json:"beatFailure,omitzero"`
	// Uncommitted is the time since the first commit that hung, for whatever reason; 0 while none does. It keeps counting when the server is
	// read-only or lost. No action depends on it.
	Uncommitted Duration `json:"uncommitted,omitempty"`
	// ByHand is the time since the last probe before an operator made this master read-only or stopped this replica, or 0.
	ByHand Duration `json:"byHand,omitempty"`
	// ProbesHang is true if the server answers pings, but the latest status probes all timed out.
	ProbesHang bool `json:"probesHang,omitempty"`
	// ReadsHeld is the time since clients first waited here for a table that is still locked, as behind an ALTER TABLE that waits for an
	// open transaction. It keeps counting when they have gone.
	ReadsHeld Duration `json:"readsHeld,omitempty"`
	// Lacks is how far this replica is behind the master in receiving. It is set only with async durability.
	Lacks Duration `json:"lacks,omitempty"`
}

// Facts is the result of one status probe: the state of one MySQL server at one moment.
type Facts struct {
	UUID          string      `json:"uuid"`
	Version       string      `json:"version"`
	ServerID      uint32      `json:"serverId"`
	ReadOnly      bool        `json:"readOnly"`
	SuperReadOnly bool        `json:"superReadOnly"`
	Offline       bool        `json:"offline"`
	Executed      gtidset.Set `json:"executed"`
	Purged        gtidset.Set `json:"purged,omitzero"`
	// Link is the server's replication link, or nil if it has no source.
	Link   *Link          `json:"link,omitempty"`
	Source SourceSemiSync `json:"semiSyncSource"`
	// Feed is the channel FeedChannel, or nil. It is in neither Channels nor Sources, and counts for Imported.
	Feed *Link `json:"feed,omitempty"`
	// ReplicaSemiSync is true if semi-sync is enabled on the server's replica side.
	ReplicaSemiSync bool `json:"semiSyncReplica"`
	// HangingCommits is how many sessions have been in their commit for 5 s and more.
	HangingCommits int `json:"hangingCommits,omitempty"`
	// LogWritten is how many bytes this run of mysqld has written to its binary log, or 0. Only the watchers' probes of a writable server
	// read it, and each watcher keeps it to itself: see Sighting.Flush.
	LogWritten int64 `json:"-"`
	// LogWriters is how many transactions have begun to write to the binary log and are not committed. It is read and kept likewise.
	LogWriters int `json:"-"`
	// AckCounts stay in the prober, which turns them into Source.Bypassed and Source.Lapsed.
	AckCounts AckCounts `json:"-"`
	// LogUncounted is true if those probes find that performance_schema does not count these bytes, or may not be asked.
	LogUncounted bool `json:"logUncounted,omitempty"`
	// LoginsHeldBy names the session whose CREATE USER, GRANT or similar statement waits for its acknowledgement, such
	// as "session 12 of root@localhost (CREATE USER)". It holds the lock of the privilege tables: no client can log in
	// here before it ends.
	LoginsHeldBy string `json:"loginsHeldBy,omitempty"`
	// WritesHeldBy names the session that holds the global read lock, or waits for it at a writable server, as backups do
	// (FLUSH TABLES WITH READ LOCK), or LOCK TABLES at a read-only server: as master the server could not commit.
	WritesHeldBy string `json:"writesHeldBy,omitempty"`
	// LogHeld is true if commits wait for an acknowledgement, and nothing more gets into the binary log: its rotation waits for them.
	LogHeld bool `json:"logHeld,omitempty"`
	// TableWaits stays in the prober: see Sighting.ReadsHeld.
	TableWaits TableWaits `json:"-"`
	// AsleepEvents is how many scheduled events are switched off here because
	// they came by replication (status REPLICA_SIDE_DISABLED).
	AsleepEvents int `json:"asleepEvents,omitempty"`
	// DisabledEvents are the scheduled events, as schema.name, that a person switched off on this very server; nil when
	// the account may not see events, and for the watchers' probes at a server that takes no writes. A replica shows them as disabled by
	// replication like all others, so only a former master can tell.
	DisabledEvents []string `json:"disabledEvents,omitzero"`
	// Clone is the latest CLONE that this server received, nil when there was none.
	Clone *Clone `json:"clone,omitempty"`
	// HeartbeatLag is how old the newest write probe that arrived here is, by this
	// server's clock and the master's: for people to read, and to decide nothing by.
	// 0 when it is not known, as without write probes.
	HeartbeatLag Duration `json:"heartbeatLag,omitempty"`
	// Settings are the variables that the requirements name, by name.
	Settings map[string]string `json:"settings,omitempty"`
	// Aliases maps a name in Settings to the server's own name for it, where that differs, as with the old semi-sync plugins. See Spell.
	Aliases map[string]string `json:"aliases,omitempty"`
	// Uptime is how long the server process has run, by the server's own clock; 0 when
	// it is not known.
	Uptime Duration `json:"uptime,omitempty"`
	// Process tells this run of mysqld from every other. It is only compared for equality.
	Process string `json:"process,omitempty"`
	// Rate is how many transactions a second the server has executed recently.
	Rate int `json:"rate,omitempty"`
	// Running is Threads_running: how many sessions are at a statement, or wait in one.
	Running int `json:"running,omitempty"`
	// CommitDelay is the server's present commit delay, set by an operator or by failoverd's throttle.
	CommitDelay CommitDelay `json:"commitDelay,omitzero"`
	// Partial names each filter or setting that keeps transactions, or parts of them, out
	// of this server's data or out of its binary log; empty when it holds and passes on all.
	Partial []string `json:"partial,omitempty"`
	// Channels are the named replication channels that the server has in addition to its link.
	Channels []string `json:"channels,omitempty"`
	// Sources are all replication channels, the default one too. Only the watchers' probes of a writable server read them.
	Sources []ChannelState `json:"sources,omitempty"`
	// ForeignTables lists the first few non-InnoDB user tables that hold rows, such as "shop.log (MyISAM)". A clone leaves them empty.
	ForeignTables []string `json:"foreignTables,omitempty"`
	// Refuses is the reason why the server refuses new sessions of the probing account while older ones still work: its password expired or
	// was changed. Otherwise it is empty.
	Refuses string `json:"refuses,omitempty"`
	// NoLogin says why this watcher's new sessions keep failing while older ones work, if no account is at fault. No rule reads it.
	NoLogin string `json:"noLogin,omitempty"`
	// LacksDropIn is true if mysqld runs without the marks of deploy/mysqld-stop.conf.
	LacksDropIn bool `json:"lacksDropIn,omitempty"`
	// Denied says which of the other accounts were refused when they were last tried.
	Denied Denials `json:"denied,omitzero"`
	// Logins is nil while the accounts are not known, as when the control account may not read them.
	Logins *Logins `json:"logins,omitempty"`
	// Variables are those that the servers must agree on, or nil while they are not known. Every watcher reads them and keeps them to
	// itself, for they are several times the size of all other facts.
	Variables Variables `json:"-"`
	// Unlogged lists the entries of Partial that filter the binary log: binlog_do_db and binlog_ignore_db.
	Unlogged []string `json:"unlogged,omitempty"`
	// Replicas are all readers of the server's binary log, except failoverd's own.
	Replicas []Replica `json:"replicas,omitempty"`
	// Imported is what the named channels have received.
	Imported gtidset.Set `json:"imported,omitzero"`
	// Corruption is InnoDB's latest report of damaged data in the error log, unless a clone came later.
	Corruption Corruption `json:"corruption,omitzero"`
	// Databases lists the first few user databases.
	Databases []string `json:"databases,omitempty"`
	// Unsurveyed is true if Databases and Unlogged have not been read since the server started.
	Unsurveyed bool `json:"unsurveyed,omitempty"`
	// BootsOpen is true if the server will certainly start writable, BootsArmed if it will certainly start as an acker.
	BootsOpen  bool `json:"bootsOpen,omitempty"`
	BootsArmed bool `json:"bootsArmed,omitempty"`
	// ConnectionsFull is true if max_connections is used up, so that no replica can log in.
	ConnectionsFull bool `json:"connectionsFull,omitempty"`
}

// TableWaits counts the sessions of a read-only server that wait for a metadata lock, or for the flush of a table.
type TableWaits struct {
	// Reads leaves out the applier and FLUSH TABLES, behind which the others queue.
	All, Reads int
}

// Denials has, for each of failoverd's accounts, why it cannot log in or lacks a privilege. The field of a working account is empty.
type Denials struct {
	Control     string `json:"control,omitempty"`
	Replication string `json:"replication,omitempty"`
}

// Replica is a connected replica as its source sees it: one binlog dump thread.
type Replica struct {
	// UUID is the replica's server_uuid. It is empty for a binlog reader that sends none.
	UUID string `json:"uuid,omitempty"`
	// Host is the host that the replica connects from. Session is the processlist id, which KILL takes.
	Host     string `json:"host"`
	Session  uint64 `json:"session"`
	SemiSync bool   `json:"semiSync,omitempty"`
}

// LogFile is one file of a server's binary log.
type LogFile struct {
	Name  string
	Bytes int64
	// Previous are the GTIDs of all earlier files. Open is true if the server writes it, or sends it to a reader.
	Previous gtidset.Set
	Open     bool
}

// LinkTLS are the TLS options of a replication link. The paths are on the replica's host.
type LinkTLS struct {
	On     bool   `json:"on,omitempty"`
	Verify bool   `json:"verify,omitempty"` // check the source's host name against its certificate
	CA     string `json:"ca,omitempty"`
	Cert   string `json:"cert,omitempty"`
	Key    string `json:"key,omitempty"`
	// Optional is true if failoverd tried TLS without being asked to. It then switches TLS off for a source that has none.
	Optional bool `json:"optional,omitempty"`
}

// OwnCA is MySQL's default ssl_ca, as a link has it when failoverd has chosen it. The file is in the replica's data directory.
const OwnCA = "./ca.pem"

// Required returns the TLS options that an operator or the configuration asked for, without those that failoverd tried by itself. A link
// never loses the required options.
func (t LinkTLS) Required() LinkTLS {
	if t.HasChosenCA() {
		t.CA = ""
		t.Verify = false
	}
	if t == (LinkTLS{On: true, Optional: true}) {
		return LinkTLS{}
	}
	t.Optional = false
	return t
}

// Open reports whether ordinary accounts can write here.
func (f Facts) Open() bool { return !f.SuperReadOnly && !f.ReadOnly && !f.Offline }

// MayAcknowledge reports whether the server acknowledges for its source, or would after a reconnect.
func (f Facts) MayAcknowledge() bool {
	return f.ReplicaSemiSync || f.Link != nil && f.Link.SemiSyncLingers
}

// Held returns all GTIDs that the server has, executed or only in its relay log.
func (f Facts) Held() gtidset.Set {
	if f.Link == nil {
		return f.Executed
	}
	return f.Executed.Union(f.Link.Received)
}

// Overtaken returns the transactions of the relay log that are not executed although later ones of their server are. It is empty while the
// applier is stopped or delayed.
func (f Facts) Overtaken() (overtaken gtidset.Set) {
	if f.Link == nil || f.Link.SQL != On || f.Link.Delay > 0 || f.Executed.Contains(f.Link.Received) {
		return overtaken
	}
	pending := f.Link.Received.Minus(f.Executed)
	for _, uuid := range pending.Servers() {
		overtaken = overtaken.Union(pending.Common(gtidset.Span(uuid, 1, f.Executed.Last(uuid))))
	}
	return overtaken
}

// HeldWithFeed returns Held, and what is in the relay log of the server's feed.
func (f Facts) HeldWithFeed() gtidset.Set {
	if f.Feed == nil {
		return f.Held()
	}
	return f.Held().Union(f.Feed.Received)
}

// RelayLogLost reports whether the applier cannot read a relay log that is not known to hold anything, as when its files were removed.
func (f Facts) RelayLogLost() bool {
	return f.Link != nil && f.Link.Torn && f.Executed.Contains(f.Link.Received)
}

// SourceSemiSync is the semi-sync source side of a server.
type SourceSemiSync struct {
	Installed bool `json:"installed"`
	// Enabled is rpl_semi_sync_source_enabled; On is the status of the same name,
	// false when the server fell back to asynchronous.
	Enabled bool `json:"enabled"`
	On      bool `json:"on"`
	// Clients is the number of connected semi-sync replicas.
	Clients int `json:"clients"`
	// Waiting is how many sessions wait for an acknowledgement.
	Waiting int `json:"waiting"`
	// Acks is how many acknowledgements a commit waits for.
	Acks int `json:"acks,omitempty"`
	// Bypassed is true if the counters show that commits do not wait, although semi-sync is on. It takes two probes to tell.
	Bypassed bool `json:"bypassed,omitempty"`
	// Lapsed is true from when commits did not wait, for whatever reason, until a later one is acknowledged.
	Lapsed bool `json:"lapsed,omitempty"`
}

// Clone is the status of the running or latest CLONE into a server.
type Clone struct {
	// State is performance_schema's: Not Started, In Progress, Completed, Failed.
	State string `json:"state"`
	// Source is the donor, host:port.
	Source string `json:"source"`
	// Begun is the start time by the server's clock. It distinguishes this clone from others.
	Begun string `json:"begun,omitempty"`
	// Stage is the present stage and how far it is, such as "FILE COPY 34%".
	Stage string `json:"stage,omitempty"`
	Error string `json:"error,omitempty"`
	// Emptied is true if the old data is erased and the copy is incomplete, whatever the server's GTID set says. It stays true across
	// restarts, until another clone completes.
	Emptied bool `json:"emptied,omitempty"`
	// NewDoublewrite is true if the clone is complete, and this run of mysqld found no doublewrite files at its start.
	NewDoublewrite bool `json:"newDoublewrite,omitempty"`
	// Crashed identifies the server's latest crash recovery since a complete clone, or is empty.
	Crashed string `json:"crashed,omitempty"`
}

// The states of a clone (performance_schema.clone_status).
const (
	CloneInProgress = "In Progress"
	CloneCompleted  = "Completed"
	CloneFailed     = "Failed"
)

// ThreadState is the state of a replication thread.
type ThreadState string

// Replication thread states, as performance_schema prints them.
const (
	On         ThreadState = "ON"
	Off        ThreadState = "OFF"
	Connecting ThreadState = "CONNECTING"
)

// Link is the replica side of one replication link.
type Link struct {
	SourceAddr string      `json:"sourceAddr"`
	SourceUUID string      `json:"sourceUuid,omitempty"`
	IO         ThreadState `json:"io"`
	SQL        ThreadState `json:"sql"`
	// Silence is the time since the later of the last heartbeat and the last
	// queued transaction, by the replica's own clock.
	Silence Duration `json:"silence"`
	// Signs is an opaque value that changes whenever anything arrives from the source. Comparing two probes shows silence without the
	// replica's clock.
	Signs string `json:"signs,omitempty"`
	// Bytes is the IO thread's byte count while it receives a large transaction, else 0. Inflow is the bytes per second, measured over several
	// probes. Silence then counts from the last byte.
	Bytes  int64 `json:"bytes,omitempty"`
	Inflow int64 `json:"inflow,omitempty"`
	// Writing is true if the link is silent and its IO thread is in a write to the relay log.
	Writing bool `json:"writing,omitempty"`
	// Received is RECEIVED_TRANSACTION_SET: whole transactions that reached the relay log.
	Received     gtidset.Set `json:"received"`
	AutoPosition bool        `json:"autoPosition"`
	Heartbeat    Duration    `json:"heartbeat"`
	IOError      string      `json:"ioError,omitempty"`
	SQLError     string      `json:"sqlError,omitempty"`
	// Applying is what the applier's threads work on. It is read only if the server has Overtaken transactions, and stays in the prober.
	Applying gtidset.Set `json:"-"`
	// Skipped is the part of Received that the applier has passed over and will never execute. It takes several probes to tell.
	Skipped gtidset.Set `json:"skipped,omitzero"`
	// Torn is true if the applier stopped because it cannot read the relay log.
	Torn bool `json:"torn,omitempty"`
	// NoPlugin is true if the applier stopped at a statement that needs a plugin which is not loaded.
	NoPlugin bool `json:"noPlugin,omitempty"`
	// Delay is how long the applier holds each transaction back on purpose (SOURCE_DELAY).
	Delay Duration `json:"delay,omitempty"`
	// Behind is how much older the transaction that is being executed is than the newest
	// that was received, both by the clock of the server that committed them.
	Behind Duration `json:"behind,omitempty"`
	// Drain is the estimated time that the applier needs to execute the relay log.
	Drain Duration `json:"drain,omitempty"`
	// Standstill is true if the applier has had work for a while and finished no transaction.
	Standstill bool    `json:"standstill,omitempty"`
	TLS        LinkTLS `json:"tls,omitzero"`
	// UntriedTLS is true if the link runs in plain text and has never tried TLS, or could verify its source and has not tried that.
	// StartReceiver tries it. Only the leader finds the second.
	UntriedTLS bool `json:"untriedTLS,omitempty"`
	// SemiSyncInactive is true if semi-sync is enabled, but the link runs without: it connected earlier, or its source lacked the plugin.
	SemiSyncInactive bool `json:"semiSyncInactive,omitempty"`
	// SemiSyncLingers is true if semi-sync was disabled after the link connected. It acknowledges until the receiver stops.
	SemiSyncLingers bool `json:"semiSyncLingers,omitempty"`
	// Idle is true if the IO thread is stopped and the applier is executing no transaction.
	Idle bool `json:"idle,omitempty"`
	// Drift says how the link differs from the configuration, such as "its password is refused"; empty when it does not.
	// StartReceiver corrects it while the applier runs.
	Drift string `json:"drift,omitempty"`
}

// maxHeartbeat is the longest heartbeat period with which a replica can still confirm that its source is silent.
const maxHeartbeat = Duration(time.Second)

// HeartbeatTooLong reports whether the heartbeat period should be shortened now. It is false while the applier is stopped, when the change
// would discard the relay log.
func (l Link) HeartbeatTooLong() bool {
	return (l.Heartbeat > maxHeartbeat || l.Heartbeat == 0) && l.SQL == On // 0: it has none
}

// Drifted reports whether the link differs from the configuration and can be corrected now, which needs a running applier.
func (l Link) Drifted() bool { return l.Drift != "" && l.SQL == On }

// Movable reports whether the link can change its source and keep its relay log, whether or not the applier can execute that log.
func (l Link) Movable() bool { return l.AutoPosition && !l.Torn }

// View is what one watcher sees of one chain at one moment.
type View struct {
	Watcher   string              `json:"watcher"`
	Product   string              `json:"product"`
	Sightings map[string]Sighting `json:"sightings"` // probe results by server name
	// Age is the time since the view was taken, as estimated by the watcher that reads it.
	Age Duration `json:"age"`
}
