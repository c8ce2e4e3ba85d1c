package snapshot

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// DrillReport is the stored result of a drill (a test restore).
type DrillReport struct {
	Product  string `json:"product"`
	Snapshot string `json:"snapshot"`
	// Store is the store that the snapshot was read from.
	Store string `json:"store,omitempty"`
	// Passed says that everything was found to be as it is to be; otherwise Failed
	// names each thing that is not, and where.
	Passed   bool      `json:"passed"`
	Failed   []string  `json:"failed,omitempty"`
	Started  time.Time `json:"started"`
	Finished time.Time `json:"finished"`
	// RTOSeconds is from nothing to a server that has everything and is closed; the
	// checks that follow are not in it. Phases are its parts, and then the checks.
	RTOSeconds float64 `json:"rtoSeconds"`
	Phases     []Phase `json:"phases"`
	// RPOSeconds is how old the snapshot was when the drill began: what would have been
	// lost without the binary log.
	RPOSeconds float64 `json:"rpoSeconds"`
	Tables     int     `json:"tables"`
	Rows       int64   `json:"rows"`
	Bytes      int64   `json:"bytes"` // canonical
	// BytesPerSecond is that of the rows going in, keys included.
	BytesPerSecond float64          `json:"bytesPerSecond"`
	GTIDs          topology.GTIDSet `json:"gtids"`
	// Replayed is the number of transactions of the stored binary log that were replayed on the snapshot, and ReplayedUntil
	// when the last of them was committed.
	Replayed      int64     `json:"replayedTransactions"`
	ReplayedUntil time.Time `json:"replayedUntil,omitzero"`
	// LogFailed says that a restore would not reach the end of the stored binary log.
	LogFailed bool `json:"logFailed,omitempty"`
	// Joined is what arrived by replication, empty where there was nothing to join.
	Joined string `json:"joined,omitempty"`
	Notes  []Note `json:"notes,omitempty"`
}

// DrillPrefix returns the key prefix of a product's drill reports.
func DrillPrefix(product string) string { return Prefix(product) + "drills/" }

// DrillKey is the key of the report of the newest drill of a snapshot.
func DrillKey(product, id string) string { return DrillPrefix(product) + id + ".json" }

// Phase is one phase of a restore or drill, and its duration.
type Phase struct {
	Name    string  `json:"name"` // read, begin, create, load or finish
	Seconds float64 `json:"seconds"`
}

// Note is something about a restored server that a person should know.
type Note struct {
	// Differs says that it is not what the snapshot says, though its rows are.
	Differs bool   `json:"differs,omitempty"`
	Text    string `json:"text"`
	// SQL would make what could not be made here. It holds no password.
	SQL string `json:"sql,omitempty"`
	// Of names that thing as CompareSchemas does.
	Of string `json:"of,omitempty"`
}

func (n Note) String() string { return n.Text }
