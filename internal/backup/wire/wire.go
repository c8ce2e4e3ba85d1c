// Package wire has the messages between the dump service and the leading watcher, as the API carries them. It imports no
// store, so that clients of the API need none.
package wire

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Report is the status that a product's dump service sends to the leading watcher, about once a second. Ages are in milliseconds as the
// dump machine measured them, or -1 if unknown: no two machines' clocks are compared.
type Report struct {
	// Instance names the process. It reveals a second dump service for the same product, which is a mistake.
	Instance string `json:"instance"`
	// Leaving is true in the last report of a process. Another process may then take over at once.
	Leaving bool `json:"leaving,omitempty"`
	// Server is the name of the server that is backed up.
	Server string `json:"server"`
	// EveryMs is how often a snapshot is due. It grows if snapshots take too long.
	EveryMs int64 `json:"everyMs"`
	// Newest is the newest whole snapshot in any store, nil when there is none.
	Newest *Copy `json:"newest,omitempty"`
	// Running is the snapshot being taken, nil when none is.
	Running *Running `json:"running,omitempty"`
	// NextMs is the time until the next snapshot is due.
	NextMs int64 `json:"nextMs"`
	// Waiting is the reason why a snapshot that is due has not started.
	Waiting string `json:"waiting,omitempty"`
	// Failing is the error of the latest snapshot, empty after a success. FailingMs is how long snapshots have been failing.
	Failing   string        `json:"failing,omitempty"`
	FailingMs int64         `json:"failingMs,omitempty"`
	Stores    []StoreReport `json:"stores"`
	Drill     *DrillNote    `json:"drill,omitempty"` // the latest drill
	Drilling  bool          `json:"drilling,omitempty"`
	// Days lists the days of the last weeks that had a snapshot or a drill, the oldest first.
	Days []Day `json:"days,omitempty"`
	// EndingKeys has those of the newest snapshot, the fullest first. Watchers up to 0.7.0 reject a report that has any.
	EndingKeys []EndingKey `json:"endingKeys,omitempty"`
	// Cut is the highest epoch whose starting GTID set the leader has sent to this process.
	Cut uint64 `json:"cut,omitempty"`
	// Done is the number of the latest snapshot request that was carried out. DoneWhy is its error, if it failed.
	Done    uint64 `json:"done,omitempty"`
	DoneWhy string `json:"doneWhy,omitempty"`
	// The rest is sent in the query, which a watcher of 0.7.0 needs.
	Schedule *Schedule `json:"schedule,omitempty"`
	// Encryption is nil while the service does not know it yet.
	Encryption *Encryption `json:"-"`
	// Password identifies the newest password that the service has stored, nil if it accepts none.
	Password *PasswordID `json:"-"`
	// Stored are the transactions that no store needs from a binary log any more.
	Stored gtidset.Set `json:"-"`
	// InSnapshot are the transactions of the newest snapshot. The next one reads the log after them.
	InSnapshot gtidset.Set `json:"-"`
	Restorable *Restorable `json:"restorable,omitempty"`
}

// EndingKey is an AUTO_INCREMENT column that will soon have no value left.
type EndingKey struct {
	Table  string `json:"table"` // as database.name
	Column string `json:"column"`
	// Percent is how much of its type is used. LeftMs is how long the rest lasts, or 0 if that is over a month or unknown.
	Percent int   `json:"percent"`
	LeftMs  int64 `json:"leftMs,omitempty"`
	// Alter widens the column. It is empty if no type is wider. MySQL refuses it while the foreign keys of the Children refer to the column.
	Alter    string   `json:"alter,omitempty"`
	Children []string `json:"children,omitempty"`
}

// Day counts the snapshots and drills of one day (UTC).
type Day struct {
	Date string `json:"date"` // such as 2026-12-22
	// Snapshots counts the day's snapshots that are still kept. Passed and Failed count its drills.
	Snapshots int `json:"snapshots,omitempty"`
	Passed    int `json:"passed,omitempty"`
	Failed    int `json:"failed,omitempty"`
}

// Copy is the summary of a snapshot.
type Copy struct {
	ID string `json:"id"`
	// Point is the time that the snapshot's data is from, by the dump machine's clock. AgeMs is the time since then.
	Point       time.Time `json:"point"`
	AgeMs       int64     `json:"ageMs"`
	Epoch       uint64    `json:"epoch"` // the epoch at the time
	Full        bool      `json:"full"`  // not incremental
	Rows        int64     `json:"rows"`
	Bytes       int64     `json:"bytes"`       // uncompressed size of the rows
	ReadBytes   int64     `json:"readBytes"`   // read from the server
	StoredBytes int64     `json:"storedBytes"` // written to the store
	TookMs      int64     `json:"tookMs"`
	StallMs     int64     `json:"stallMs"` // how long the replication applier was stopped
	// Diverged is true if the snapshot holds transactions that its chain does not have.
	Diverged bool `json:"diverged,omitempty"`
}

// Running is the progress of the snapshot that is being taken.
type Running struct {
	ForMs int64 `json:"forMs"` // time since the snapshot began
	// Bytes is how much row data was read, in the canonical encoding. Of is the expected total, 0 when not known.
	Bytes int64 `json:"bytes"`
	Of    int64 `json:"of"`
}

// StoreReport is the state of the backups in one store.
type StoreReport struct {
	Name string `json:"name"`
	// Newest is the ID of the store's newest snapshot, empty if there is none. AgeMs is its age.
	Newest string `json:"newest,omitempty"`
	AgeMs  int64  `json:"ageMs"`
	// Behind is the number of snapshots that still have to be copied from another store.
	Behind int `json:"behind"`
	// Error is why the store cannot be used, empty when it can.
	Error string `json:"error,omitempty"`
	// ShippedMs is the age of the latest time that can be restored from this store alone. It is -1 if the binary log is not shipped, or that
	// time is not known.
	ShippedMs int64 `json:"shippedMs"`
	// Gap is the reason why a restore from the newest snapshot cannot reach the end of the binary log, or "". A new snapshot clears it.
	Gap string `json:"gap,omitempty"`
	// ShipError is the reason why the binary log is not being shipped to this store now.
	ShipError string `json:"shipError,omitempty"`
}

// DrillNote is the summary of a drill.
type DrillNote struct {
	ID       string    `json:"id"`
	Snapshot string    `json:"snapshot"`
	At       time.Time `json:"at"`
	AgeMs    int64     `json:"ageMs"`
	Passed   bool      `json:"passed"`
	Why      string    `json:"why,omitempty"` // why it did not pass
	// TookMs is the duration of the whole drill. RestoreMs is the time until the restored server could serve queries.
	TookMs    int64 `json:"tookMs"`
	RestoreMs int64 `json:"restoreMs"`
	// BytesPerSecond is the speed of the restore, in bytes of canonically encoded rows.
	BytesPerSecond int64 `json:"bytesPerSecond"`
}

// Orders are the leading watcher's answer to a Report: what the service is to do, or to wait for.
type Orders struct {
	// Epoch is the chain's current epoch. Seat is the role in the chain of the server that is backed up.
	Epoch uint64        `json:"epoch"`
	Seat  topology.Seat `json:"seat"`
	// Wait is the reason why no snapshot may be taken now, or "". Either a promotion is running, or the server's data differs from its chain's
	// data.
	Wait string `json:"wait,omitempty"`
	// Acks is true if the server is an acker now, so that snapshots are better postponed.
	Acks bool `json:"acks,omitempty"`
	// Cuts lists where each earlier epoch's history ended, for the epochs that the service does not know yet.
	Cuts []topology.Cut `json:"cuts,omitempty"`
	// Empty holds the GTIDs that a master filled with empty transactions. A snapshot that has them does not count as diverged.
	Empty gtidset.Set `json:"empty,omitzero"`
	// Doubt is the reason to suspect that the server or its binary log lacks rows. DoubtMs is how long that has been known.
	Doubt   string `json:"doubt,omitempty"`
	DoubtMs int64  `json:"doubtMs,omitempty"`
	// Take is the number of the latest request for an immediate snapshot, 0 if there is none.
	Take uint64 `json:"take,omitempty"`
	// DisabledEvents lists the scheduled MySQL events, as database.name, that a person disabled at the master. It is nil if the leader does
	// not send the list.
	DisabledEvents []string `json:"disabledEvents,omitzero"`
	// Refill names an empty server of the chain that the service is to restore a backup into, for as long as it is set.
	Refill *Refill `json:"refill,omitempty"`
	// Master is the master's state. It is nil during a promotion, and while the master does not answer.
	Master *Master `json:"master,omitempty"`
	// Quarantined is true if the server's data differs from its chain's data.
	Quarantined bool `json:"quarantined,omitempty"`
	// Standby is true if the site does not write, so that its master may be behind too.
	Standby bool `json:"standby,omitempty"`
	// Policy is the product's policy, which the service stores with the backups.
	Policy *topology.Policy `json:"policy,omitempty"`
	// Settings are the product's MySQL variables, which it stores too. They are nil if the leader does not send them.
	Settings map[string]string `json:"settings,omitzero"`
	// Password is the dump account's newest password. It is sent until the service reports that it has stored it.
	Password *Password `json:"password,omitempty"`
	// Keyless says which backups the service must not report as restorable.
	Keyless Keyless `json:"keyless,omitempty"`
}

// Master is the chain's master as the watchers saw it AgeMs ago.
type Master struct {
	UUID     string      `json:"uuid"`
	AgeMs    int64       `json:"ageMs"`
	Executed gtidset.Set `json:"executed"`
	// Lacks holds the transactions that the backed-up server has and the master never had.
	Lacks gtidset.Set `json:"lacks,omitzero"`
	// FeedLagMs is how far a standby's master is behind the peer's, or nil if that is not known.
	FeedLagMs *int64 `json:"feedLagMs,omitempty"`
}

// Refill is the request to restore the newest backup into a server of the chain.
type Refill struct {
	Server string `json:"server"`
	Addr   string `json:"addr"` // host:port
	// UUID is the server_uuid that the leader saw.
	UUID string `json:"uuid"`
	// Resume is true if the server holds transactions. The service may then only continue an interrupted restore.
	Resume bool `json:"resume,omitempty"`
}

// Refilling is the progress of an automatic restore.
type Refilling struct {
	Instance string `json:"instance"` // identifies the reporting process
	Server   string `json:"server"`
	UUID     string `json:"uuid"` // the server_uuid of Server, the restore's target
	// Phase is the current phase of the restore, empty while none runs. ForMs is the time since the restore began. Bytes is how much of Total
	// has been restored.
	Phase string `json:"phase,omitempty"`
	ForMs int64  `json:"forMs,omitempty"`
	Bytes int64  `json:"bytes,omitempty"`
	Total int64  `json:"total,omitempty"`
	// Failing is why the latest attempt failed, empty after a good one.
	Failing string `json:"failing,omitempty"`
	// Restored is the ID of the restored snapshot. It is set once the snapshot and the binary log after it are fully applied.
	Restored string `json:"restored,omitempty"`
	// Doubt says why the restored server's rows may differ from those of the others, such as a missing foreign key.
	Doubt string `json:"doubt,omitempty"`
}

// Event is an entry about backups for the product's history.
type Event struct {
	Server string `json:"server"`
	// What is "snapshot", "ship", "drill", "restore" or "undo".
	What string `json:"what"`
	// Outcome is "done", or "failed" with the reason.
	Outcome string `json:"outcome"`
	Why     string `json:"why,omitempty"`
	Ms      int64  `json:"ms,omitempty"` // how long it took, milliseconds
}
