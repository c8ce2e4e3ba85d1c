package binlog

import (
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Replay holds the arguments of Player.Play: the binary log to replay, and the snapshot that it continues.
type Replay struct {
	// From is the GTID set of the restored snapshot.
	From    gtidset.Set
	History *History
	// Settings has the backed-up server's variables. LeftOut lists the tables that the snapshot lacks, whose changes are skipped.
	Settings map[string]string
	LeftOut  []snapshot.TableID
	// RepairRows lets the replay take a row from the binary log where the server lacks it, or has another in its place.
	RepairRows bool
	// MissingViews are the source's views that the server lacks. MissingKeys names its missing foreign keys by their table, and Tables then
	// has the definitions of all tables.
	MissingViews []snapshot.TableID
	MissingKeys  map[snapshot.TableID][]string
	Tables       []snapshot.Table
	// Broken are the missing views and stored programs that were broken when the snapshot was taken. The binary log may mend them.
	Broken []snapshot.Object
	// OwnAccounts are the user@host of the accounts that the server had before the restore, and that the source lacked.
	OwnAccounts []string
	// Progress is called about twice a second and must not block. It may be nil.
	Progress func(ReplayProgress)
}

// ReplayProgress says how far a replay has got.
type ReplayProgress struct {
	Done, Total int64 // transactions
	// Waiting says what the replay waits for, if it has not advanced for some seconds.
	Waiting string
}
