package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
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

const (
	// fileChunkBytes is how much of a file one chunk holds. A terabyte then has a catalog of about 30 MB.
	fileChunkBytes = 8 << 20
	// maxPackers limits the parallel uploads of a physical backup. Each takes the memory of about five chunks.
	maxPackers = 3
)

// Logical reports whether the snapshot holds rows, not files. Any server can load it, and an incremental snapshot can build on it.
func (m Manifest) Logical() bool { return !m.Physical }

// Path returns the file that an entry of a physical backup stands for, relative to the data directory: Database is the file's directory and
// Name its name. An entry without a Name is the directory itself.
func (t TableID) Path() string { return path.Join(t.Database, t.Name) }

// TakePhysical takes a physical base: a backup of the data directory's files. It ignores Source, Parent, Changes and Full of the
// request. If it fails, what it stored belongs to no snapshot.
func TakePhysical(ctx context.Context, r TakeRequest, cloner Cloner) (m Manifest, err error) {
	m = Manifest{Format: FormatPhysical, Physical: true, Product: r.Product, Epoch: r.Epoch, Server: r.Server,
		Started: time.Now().UTC(), Full: true}
	m.ID, m.Timeline = NewID(m.Started, r.Epoch), max(r.Timeline, FirstTimeline)
	tell := func(bytes, of int64) {
		if r.Progress != nil {
			r.Progress(Progress{ID: m.ID, Bytes: bytes, Estimate: of, Elapsed: time.Since(m.Started)})
		}
	}
	// The bytes pass twice, from the server to the disk and from there to the store. Each pass counts half.
	clone, err := cloner.Clone(ctx, r.DisabledEvents, func(bytes, of int64) { tell(min(bytes, of)/2, of) })
	if err != nil {
		return m, causeOr(ctx, err)
	}
	defer func() { err = errors.Join(err, clone.Remove()) }()
	about := clone.About
	m.UUID, m.Version, m.GTIDs, m.Warnings = about.UUID, about.Version, about.GTIDs, about.Warnings
	m.Point, m.FullAt = about.At.UTC(), about.At.UTC()
	m.Diverged, m.Role = r.divergedAndRole(about)
	catalog, err := listFiles(clone.Dir)
	if err != nil {
		return m, err
	}
	for _, file := range catalog.Tables {
		summary := TableSummary{TableID: file.TableID, Method: string(ByWhole)}
		for _, c := range file.Chunks {
			summary.Bytes += c.Raw
		}
		m.Tables = append(m.Tables, summary)
		m.Totals.Bytes += summary.Bytes
	}
	m.Totals.Tables = len(m.Tables)
	var mu sync.Mutex
	err = packFiles(ctx, r, DataPrefix(m.Product, m.ID), clone.Dir, catalog, func(c Chunk) {
		mu.Lock()
		defer mu.Unlock()
		m.Totals.ReadBytes += c.Raw
		m.Totals.StoredBytes += c.Bytes
		tell((m.Totals.Bytes+m.Totals.ReadBytes)/2, m.Totals.Bytes)
	})
	if err != nil {
		return m, causeOr(ctx, err)
	}
	for i, file := range catalog.Tables {
		for at := range file.Chunks {
			file.Chunks[at].Sum = file.fileChunkSum(at)
			m.Tables[i].Sum.Join(file.Chunks[at].Sum)
		}
	}
	err = writeMetadata(ctx, r, nil, &m, clone.Schema, catalog)
	return m, err
}

// fileChunkSum returns the hash of the chunk with index at of a file in a physical backup. It ties the stored bytes to their file and
// position. Releases up to 0.3.0 left it zero.
func (t TableData) fileChunkSum(at int) Sum {
	return hashRow(fmt.Appendf(nil, "%s %d %s", t.Chunks[at].SHA256, at, t.Path()))
}

// listFiles returns the catalog of a data directory. Its chunks have sizes, but no location in a store yet.
func listFiles(dir string) (c Catalog, err error) {
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if entry.IsDir() { // a database without tables is an empty one
			c.Tables = append(c.Tables, TableData{TableID: TableID{Database: name}})
			return nil
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%s in the clone is neither a file nor a directory", name)
		}
		file := TableData{TableID: TableID{Database: path.Dir(name), Name: path.Base(name)}}
		for left := info.Size(); left > 0; left -= fileChunkBytes {
			file.Chunks = append(file.Chunks, Chunk{Raw: min(left, fileChunkBytes)})
		}
		c.Tables = append(c.Tables, file)
		return nil
	})
	return c, err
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

// packFiles stores the chunks of the files in dir, and records their locations in catalog. Several goroutines call stored, once per chunk.
func packFiles(ctx context.Context, r TakeRequest, prefix, dir string, catalog Catalog, stored func(Chunk)) error {
	all := catalog.FilePieces()
	pieces := make(chan FilePiece, len(all))
	for _, p := range all {
		pieces <- p
	}
	close(pieces)
	group, ctx := errgroup.WithContext(ctx)
	for worker := range min(max(r.Workers, 1), maxPackers) {
		group.Go(func() (err error) {
			packer := NewPacker(r.Store, r.Codec, fmt.Sprintf("%sf%d-", prefix, worker))
			defer packer.Close()
			var plain []byte
			for p := range pieces {
				plain = slices.Grow(plain[:0], int(p.Chunk.Raw))[:p.Chunk.Raw]
				if err := errors.Join(ctx.Err(), readAt(filepath.Join(dir, p.Path), p.At, plain)); err != nil {
					return err
				}
				if p.Chunk.Ref, err = packer.Add(ctx, plain); err != nil {
					return err
				}
				stored(*p.Chunk)
			}
			return packer.Flush(ctx)
		})
	}
	return group.Wait()
}

// readAt fills into with the bytes of the named file from offset at.
func readAt(name string, at int64, into []byte) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := io.ReadFull(io.NewSectionReader(file, at, int64(len(into))), into); err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
}

// CheckFileBytes verifies that plain has the size of this chunk of a physical backup. The error wraps ErrDamaged.
func (c Chunk) CheckFileBytes(plain []byte) error {
	if int64(len(plain)) != c.Raw {
		return fmt.Errorf("%s: %w: it holds %d bytes of the file, not %d", c.Ref, ErrDamaged, len(plain), c.Raw)
	}
	return nil
}
