package snapshot

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Format is the version in which logical snapshots are written, and FormatPhysical that of physical bases. A reader refuses a
// version that it does not know, so a release without physical bases never takes their files for tables.
const (
	Format         = 1
	FormatPhysical = 2
)

// Manifest describes a snapshot. It is written last, and only if there is none with its name: a snapshot exists if and
// only if its manifest does. It is small; the objects that it refers to grow with the data.
type Manifest struct {
	Format  int    `json:"format"`
	ID      string `json:"id"` // see NewID
	Product string `json:"product"`
	// Timeline is the history that it belongs to. A stored manifest without one is on the first.
	Timeline uint64 `json:"timeline,omitempty"`
	// Physical says that the snapshot is a physical base: the files of a data directory instead of rows. Its Tables and its
	// Catalog then list files (see TableID.Path), and the chunks hold their bytes.
	Physical bool `json:"physical,omitempty"`
	// Epoch is the chain's when the point was taken.
	Epoch uint64 `json:"epoch"`
	// Server is the dump slave's name, UUID and Version are its own.
	Server  string `json:"server"`
	UUID    string `json:"uuid"`
	Version string `json:"version"`
	// Role is the server's at the point. It is empty if that is not known; releases up to 0.3.0 did not record it.
	Role Role `json:"role,omitempty"`
	// GTIDs is exactly what the snapshot holds.
	GTIDs topology.GTIDSet `json:"gtids"`
	// Started and Finished are when work on it began and ended, Point is when the
	// data was as it is here; the dump machine's clock.
	Started  time.Time `json:"started"`
	Point    time.Time `json:"point"`
	Finished time.Time `json:"finished"`
	// StallMs is for how long the applier stood still, milliseconds.
	StallMs int64 `json:"stallMs"`
	// Full says that everything was read from the server; otherwise Parent is the
	// snapshot whose chunks were referred to.
	Full   bool   `json:"full"`
	Parent string `json:"parent,omitempty"`
	// FullAt is the Point of the latest full snapshot that it goes back to, its own when it is full.
	FullAt time.Time `json:"fullAt,omitzero"`
	// Drifted are tables that were read and are not what the snapshot before and the log
	// since would make of them: something changed them past the log. This snapshot has them as they are.
	Drifted []TableID `json:"drifted,omitempty"`
	// Schema holds the Schema, Catalog the Catalog, both JSON.
	Schema  Ref            `json:"schema"`
	Catalog Ref            `json:"catalog"`
	Totals  Totals         `json:"totals"`
	Tables  []TableSummary `json:"tables"`
	// Diverged are transactions in it that the chain does not have: the dump slave
	// was ahead of the server that was promoted. Such a snapshot is not restored
	// unless that is asked for.
	Diverged topology.GTIDSet `json:"diverged,omitzero"`
	// Checked says that its objects were read back before it was listed, and that its deltas say what they replace.
	// Releases up to 0.3.0 did neither.
	Checked bool `json:"checked,omitempty"`
	// Damage says why the snapshot cannot be restored whole. It is not stored: a listing finds it out.
	Damage string `json:"damage,omitempty"`
	marked bool   // it is known only from a mark, see MarkDamage
	// Encrypted says whether it is, and Recipients for which public keys. Releases up to 0.3.0 did not record these.
	Encrypted  bool     `json:"encrypted,omitempty"`
	Recipients []string `json:"recipients,omitempty"`
	// Warnings are sentences on what the snapshot cannot hold exactly.
	Warnings []string `json:"warnings,omitempty"`
}

// Role is a server's role in replication: master or replica.
type Role string

// The roles.
const (
	RoleMaster  Role = "master"
	RoleReplica Role = "replica"
)

// TableSummary is a manifest's entry for one table: its row count, size and content hash.
type TableSummary struct {
	TableID
	Rows int64 `json:"rows"`
	// Bytes are of its canonical rows.
	Bytes int64 `json:"bytes"`
	Sum   Sum   `json:"sum"`
	// Way is how it was taken: whole, same, chunks or delta.
	Way string `json:"way"`
	// Why says what spoke against a cheaper way, empty where everything is read anyway.
	Why string `json:"why,omitempty"`
}

// Summaries returns the manifest's Tables by their names.
func (m Manifest) Summaries() map[TableID]TableSummary {
	summaries := make(map[TableID]TableSummary, len(m.Tables))
	for _, t := range m.Tables {
		summaries[t.TableID] = t
	}
	return summaries
}

// Totals are the counts and sizes of a whole snapshot.
type Totals struct {
	Tables int   `json:"tables"`
	Rows   int64 `json:"rows"`
	Bytes  int64 `json:"bytes"` // of canonical rows
	// ReadBytes were read from the server, canonical; StoredBytes were written to the store for it.
	ReadBytes   int64 `json:"readBytes"`
	StoredBytes int64 `json:"storedBytes"`
}

// Ref locates stored bytes, a whole object or a range of one, and has their checksum. They are compressed, and may be encrypted.
type Ref struct {
	Key    string `json:"key"`
	Offset int64  `json:"offset,omitempty"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"` // of these bytes, hexadecimal
}

// Catalog says where the rows of each table are.
type Catalog struct {
	Tables []TableData `json:"tables"`
}

// TableData locates the rows of one table: all of Chunks, with each of Deltas applied on top in order.
type TableData struct {
	TableID
	Chunks []Chunk `json:"chunks"`
	Deltas []Delta `json:"deltas,omitempty"`
}

// Chunk is about a megabyte of rows in key order: each a uvarint of its length and
// the canonical row; then compressed as one zstd frame, and encrypted if the store is.
type Chunk struct {
	Ref
	Rows int64 `json:"rows"`
	Raw  int64 `json:"raw"` // bytes of the canonical rows
	Sum  Sum   `json:"sum"`
	// The rows are those with After < key <= Upto, in a table that is Seekable. A
	// table's first chunk has no After, its last no Upto, and they leave no gap.
	After RowKey `json:"after,omitempty"`
	Upto  RowKey `json:"upto,omitempty"`
}

// Delta is a set of changed rows in an incremental snapshot: keys to delete if present, and then rows to upsert. Both are stored in the
// format of a chunk.
type Delta struct {
	Deletes *Chunk `json:"deletes,omitempty"` // rows with the key's columns alone
	Upserts *Chunk `json:"upserts,omitempty"`
	// Replaces is the sum of the rows that it deletes or overwrites; known in a snapshot that is Checked.
	Replaces Sum `json:"replaces,omitzero"`
	// Touches are the places in the table's Chunks that its keys belong to, as runs of
	// first and last; known for a table that is Seekable.
	Touches [][2]int `json:"touches,omitempty"`
}

// Raw returns the uncompressed size of the delta's rows and keys, in bytes.
func (d Delta) Raw() int64 { return chunkOrZero(d.Deletes).Raw + chunkOrZero(d.Upserts).Raw }

// RowKey is a value of a Seekable table's key: a decimal number for each of its columns.
type RowKey []string
