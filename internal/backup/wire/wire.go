// Package wire has the messages between the dump service and the leading watcher, as the API carries them. It imports no
// store, so that clients of the API need none.
package wire

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Report is the status that a product's dump service sends to the leading watcher, about once a second. Ages are in milliseconds as the
// dump machine measured them, or -1 if unknown: no two machines' clocks are compared.
type Report struct {
	// Instance names the process. It reveals a second dump service for the same product, which is a mistake.
	Instance string `json:"instance"`
	// Leaving says that this is the process's last report: another may follow at once.
	Leaving bool `json:"leaving,omitempty"`
	// Server is the name of the server that is backed up.
	Server string `json:"server"`
	// EveryMs is how often a snapshot is due.
	EveryMs int64 `json:"everyMs"`
	// Newest is the newest whole snapshot in any store, nil when there is none.
	Newest *Copy `json:"newest,omitempty"`
	// Running is the snapshot being taken, nil when none is.
	Running *Running `json:"running,omitempty"`
	// NextMs is the time until the next is due.
	NextMs int64 `json:"nextMs"`
	// Waiting says why none is begun although it is due.
	Waiting string `json:"waiting,omitempty"`
	// Failing is why the latest attempt failed, empty after a good one; FailingMs is for
	// how long it has been so.
	Failing   string        `json:"failing,omitempty"`
	FailingMs int64         `json:"failingMs,omitempty"`
	Stores    []StoreReport `json:"stores"`
	Drill     *DrillNote    `json:"drill,omitempty"` // the latest
	Drilling  bool          `json:"drilling,omitempty"`
	// Days are those of the last weeks with a snapshot or a drill, the oldest first.
	Days []Day `json:"days,omitempty"`
	// Cut is the highest epoch whose beginning this process was told of, see Orders.Cuts.
	Cut uint64 `json:"cut,omitempty"`
	// Done is the number of the latest request to take one that was carried out, and
	// DoneWhy why that did not succeed.
	Done    uint64 `json:"done,omitempty"`
	DoneWhy string `json:"doneWhy,omitempty"`
	// Schedule is nil from a service of an earlier release. It is sent in the query, see Schedule.Query.
	Schedule *Schedule `json:"schedule,omitempty"`
	// Encryption is nil from a service of an earlier release, and from one that does not know it yet. It is sent in the query too.
	Encryption *Encryption `json:"-"`
	// Password is the latest that the service has stored. It is nil from one that takes none, and is sent in the query too.
	Password *PasswordID `json:"-"`
	// Restorable is nil from a service of an earlier release. It is sent in the query too.
	Restorable *Restorable `json:"restorable,omitempty"`
}

// Day counts the snapshots and drills of one day (UTC).
type Day struct {
	Date string `json:"date"` // such as 2026-12-22
	// Snapshots are those that are kept, Passed and Failed the drills.
	Snapshots int `json:"snapshots,omitempty"`
	Passed    int `json:"passed,omitempty"`
	Failed    int `json:"failed,omitempty"`
}

// Copy is the summary of a snapshot.
type Copy struct {
	ID string `json:"id"`
	// Point is when the data was so, by the dump machine's clock; AgeMs the time since.
	Point       time.Time `json:"point"`
	AgeMs       int64     `json:"ageMs"`
	Epoch       uint64    `json:"epoch"`
	Full        bool      `json:"full"`
	Rows        int64     `json:"rows"`
	Bytes       int64     `json:"bytes"`
	ReadBytes   int64     `json:"readBytes"`
	StoredBytes int64     `json:"storedBytes"`
	TookMs      int64     `json:"tookMs"`
	StallMs     int64     `json:"stallMs"`
	// Diverged says that it holds transactions that its chain does not.
	Diverged bool `json:"diverged,omitempty"`
}

// Running is the progress of the snapshot that is being taken.
type Running struct {
	ForMs int64 `json:"forMs"` // since it began
	// Bytes were read, of Of that are expected; canonical rows, 0 when not known.
	Bytes int64 `json:"bytes"`
	Of    int64 `json:"of"`
}

// StoreReport is the state of the backups in one store.
type StoreReport struct {
	Name string `json:"name"`
	// Newest is the newest snapshot there, empty for none; AgeMs its age.
	Newest string `json:"newest,omitempty"`
	AgeMs  int64  `json:"ageMs"`
	// Behind is how many snapshots are still to come from another store.
	Behind int `json:"behind"`
	// Error is why the store cannot be used, empty when it can.
	Error string `json:"error,omitempty"`
	// ShippedMs is how much is lost if all but this store is: the age of the last moment that a restore from it
	// reaches. -1 when the binary log is not shipped, or that moment is not known.
	ShippedMs int64 `json:"shippedMs"`
	// Gap says what keeps a restore from the newest snapshot from reaching the end of the log, empty for nothing. The next
	// snapshot ends that.
	Gap string `json:"gap,omitempty"`
	// ShipError is why it is not shipped at the moment.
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
	// TookMs is the whole drill's time and RestoreMs that until the restored server could serve.
	TookMs    int64 `json:"tookMs"`
	RestoreMs int64 `json:"restoreMs"`
	// BytesPerSecond are canonical rows restored a second.
	BytesPerSecond int64 `json:"bytesPerSecond"`
}

// Orders are the leading watcher's answer to a Report: what the service is to do, or to wait for.
type Orders struct {
	// Epoch is the chain's, Seat the seat of the server that is backed up.
	Epoch uint64        `json:"epoch"`
	Seat  topology.Seat `json:"seat"`
	// Wait says why no snapshot may be taken now, empty when one may: a plan is open
	// that promotes, or the server's data is not its chain's.
	Wait string `json:"wait,omitempty"`
	// Acks says that the server acknowledges commits at the moment, so that it is better left alone.
	Acks bool `json:"acks,omitempty"`
	// Cuts are the ends of earlier epochs that the service was not told of yet.
	Cuts []topology.Cut `json:"cuts,omitempty"`
	// Empty are GTIDs that a master filled with empty transactions, as after a rewind. They make no snapshot diverge.
	Empty topology.GTIDSet `json:"empty,omitzero"`
	// Doubt says why the server or its binary log may lack rows, and DoubtMs for how long that is known.
	Doubt   string `json:"doubt,omitempty"`
	DoubtMs int64  `json:"doubtMs,omitempty"`
	// Take is the number of the latest request to take one now, 0 for none.
	Take uint64 `json:"take,omitempty"`
	// DisabledEvents are the scheduled events, as database.name, that a person switched off
	// at the master. Nil from a leader that does not say.
	DisabledEvents []string `json:"disabledEvents,omitzero"`
	// Refill names an empty server of the chain that the service is to restore a backup into, for as long as it is set.
	// Services of earlier releases do not know it.
	Refill *Refill `json:"refill,omitempty"`
	// Master is nil while a promotion is open or the master does not answer, and from a leader of an earlier release.
	Master *Master `json:"master,omitempty"`
	// Quarantined says that the server's data is not its chain's.
	Quarantined bool `json:"quarantined,omitempty"`
	// Policy is the product's, which the service stores with the backups. Nil from a leader of an earlier release.
	Policy *topology.Policy `json:"policy,omitempty"`
	// Password is set until the service reports that it has stored it.
	Password *Password `json:"password,omitempty"`
}

// Master is the chain's master as the watchers saw it AgeMs ago.
type Master struct {
	UUID     string           `json:"uuid"`
	AgeMs    int64            `json:"ageMs"`
	Executed topology.GTIDSet `json:"executed"`
	// Lacks are transactions of the server that is backed up which the master never had.
	Lacks topology.GTIDSet `json:"lacks,omitzero"`
}

// Refill is the request to restore the newest backup into a server of the chain.
type Refill struct {
	Server string `json:"server"`
	Addr   string `json:"addr"` // host:port
	// UUID is the server_uuid that the leader saw.
	UUID string `json:"uuid"`
	// Resume says that the server holds transactions: only a restore that was begun there may go on.
	Resume bool `json:"resume,omitempty"`
}

// Refilling is the progress of an automatic restore. It is sent separately and not in a Report: watchers of earlier releases
// take no report with a field that they do not know.
type Refilling struct {
	Instance string `json:"instance"`
	Server   string `json:"server"`
	UUID     string `json:"uuid"`
	// Phase is what the restore is at, empty while none runs. ForMs is the time since it began; of its Total
	// bytes, Bytes are in.
	Phase string `json:"phase,omitempty"`
	ForMs int64  `json:"forMs,omitempty"`
	Bytes int64  `json:"bytes,omitempty"`
	Total int64  `json:"total,omitempty"`
	// Failing is why the latest attempt failed, empty after a good one.
	Failing string `json:"failing,omitempty"`
	// Restored is the snapshot that the server holds with all that was shipped after it, once it is whole.
	Restored string `json:"restored,omitempty"`
}

// Event is an entry about backups for the product's history.
type Event struct {
	Server string `json:"server"`
	// What is "snapshot", "ship", "drill" or "restore".
	What string `json:"what"`
	// Outcome is "done", or "failed" with the reason.
	Outcome string `json:"outcome"`
	Why     string `json:"why,omitempty"`
	Ms      int64  `json:"ms,omitempty"` // how long it took, milliseconds
}
