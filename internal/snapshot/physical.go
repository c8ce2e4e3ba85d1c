package snapshot

import (
	"context"
	"fmt"
	"path"
)

// Cloner copies a server's data directory for a physical backup.
type Cloner interface {
	// Clone returns a copy that holds all rows of the server, or an error. disabledEvents lists the scheduled events that are
	// disabled on the master. tell is called with the bytes copied so far and the estimated total.
	Clone(ctx context.Context, disabledEvents []string, tell func(bytes, of int64)) (Clone, error)
}

// Clone is a copy of a server's data directory, cleanly shut down and with no replication source configured.
type Clone struct {
	About  PointInfo // the copy's GTID set, server and time
	Schema Schema
	Dir    string
	// Remove removes the directory.
	Remove func() error
}

// Logical reports whether the snapshot holds rows, not files. Any server can load it, and an incremental snapshot can build on it.
func (m Manifest) Logical() bool { return !m.Physical }

// Path returns the file that an entry of a physical backup stands for, relative to the data directory: Database is the file's directory and
// Name its name. An entry without a Name is the directory itself.
func (t TableID) Path() string { return path.Join(t.Database, t.Name) }

// FileChunkSum returns the hash of the chunk with index at of a file in a physical backup. It ties the stored bytes to their file and
// position. Releases up to 0.3.0 left it zero.
func (t TableData) FileChunkSum(at int) Sum {
	return HashRow(fmt.Appendf(nil, "%s %d %s", t.Chunks[at].SHA256, at, t.Path()))
}

// FilePiece is a chunk of a physical backup, with its file and offset.
type FilePiece struct {
	Path  string // relative to the data directory
	At    int64  // the offset in the file
	Chunk *Chunk
}

// FilePieces lists the chunks of a physical backup.
func (c Catalog) FilePieces() (pieces []FilePiece) {
	for _, file := range c.Tables {
		at, name := int64(0), file.Path()
		for i := range file.Chunks {
			pieces = append(pieces, FilePiece{Path: name, At: at, Chunk: &file.Chunks[i]})
			at += file.Chunks[i].Raw
		}
	}
	return pieces
}

// CheckFileBytes verifies that plain has the size of this chunk of a physical backup. The error wraps ErrDamaged.
func (c Chunk) CheckFileBytes(plain []byte) error {
	if int64(len(plain)) != c.Raw {
		return fmt.Errorf("%s: %w: it holds %d bytes of the file, not %d", c.Ref, ErrDamaged, len(plain), c.Raw)
	}
	return nil
}
