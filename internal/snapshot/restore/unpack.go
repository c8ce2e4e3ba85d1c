package restore

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Unpack writes the files of the chosen physical backup into dir, and syncs them. It verifies every chunk before it writes it. It keeps
// what an interrupted call for the same backup has written, and removes anything else in dir.
func (c Choice) Unpack(ctx context.Context, dir string, o Options) error {
	return unpack(ctx, LoadRequest{Store: c.From.Store, Codec: c.codec, Manifest: c.Manifest, Workers: o.Workers, Progress: o.Progress}, dir)
}

// maxUnpackers limits the workers of unpack, to bound memory: each holds a chunk in its stored, decrypted and decompressed form.
const maxUnpackers = 16

// outageLimit is how long an unpacking waits for a store that does not answer.
const outageLimit = 15 * time.Minute

// A journal has an entry for each chunk: 1 and the CRC of its content, once that is written. It is not synced, for a chunk is kept only if
// its file still has that CRC.
const journalPrefix, journalEntry = ".unpacking-", 5

func journalEntryOf(plain []byte) []byte {
	return binary.BigEndian.AppendUint32([]byte{1}, crc32.Checksum(plain, crc32.MakeTable(crc32.Castagnoli)))
}

// prepareDir returns the journal of an interrupted unpacking of m. Without one, it leaves dir empty.
func prepareDir(dir string, m snapshot.Manifest) (journal []byte, err error) {
	if journal, err = os.ReadFile(filepath.Join(dir, journalPrefix+m.ID)); err == nil {
		return journal, nil
	}
	return nil, errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o750))
}

// unpack writes the files of a physical backup into dir in parallel, and syncs them.
func unpack(ctx context.Context, req LoadRequest, dir string) error {
	catalog, err := snapshot.LoadCatalog(ctx, req.Store, req.Codec, req.Manifest)
	if err != nil {
		return err
	}
	earlier, err := prepareDir(dir, req.Manifest)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(dir) // no name in a catalog leads out of it
	if err != nil {
		return err
	}
	defer root.Close()
	if err := createFiles(root, catalog); err != nil {
		return err
	}
	journal, err := root.OpenFile(journalPrefix+req.Manifest.ID, os.O_WRONLY|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	defer journal.Close()
	var mu sync.Mutex
	began, progress, fetched := time.Now(), Progress{Phase: PhaseUnpack, Total: req.Manifest.Totals.Bytes}, int64(0)
	tell := func(kept, written int64, waiting string) {
		mu.Lock()
		defer mu.Unlock()
		if progress.Bytes, progress.Waiting, fetched = progress.Bytes+kept+written, waiting, fetched+written; fetched > 0 {
			progress.Rate = float64(fetched) / time.Since(began).Seconds()
			progress.Left = time.Duration(float64(progress.Total-progress.Bytes) / progress.Rate * float64(time.Second))
		}
		if req.Progress != nil {
			req.Progress(progress)
		}
	}
	tell(0, 0, "")
	group, working := errgroup.WithContext(ctx)
	buffers := make(chan []byte, min(max(req.Workers, 1), maxUnpackers)) // one for each worker
	for range cap(buffers) {
		buffers <- nil
	}
	for i, piece := range catalog.FilePieces() {
		buffer := <-buffers
		if working.Err() != nil {
			break
		}
		group.Go(func() (err error) {
			defer func() { buffers <- buffer }()
			entry := earlier[min(i*journalEntry, len(earlier)):min((i+1)*journalEntry, len(earlier))]
			wasWritten := len(entry) > 0 && entry[0] == 1
			if wasWritten {
				if buffer = slices.Grow(buffer[:0], int(piece.Chunk.Raw))[:piece.Chunk.Raw]; holds(root, piece, buffer, entry) {
					tell(piece.Chunk.Raw, 0, "")
					return nil
				}
			}
			err = object.Persist(working, outageLimit, func() (err error) {
				if buffer, err = snapshot.ReadInto(working, buffer, req.Store, req.Codec, piece.Chunk.Ref); errors.Is(err, object.ErrUnavailable) {
					tell(0, 0, "the store does not answer")
				}
				return err
			})
			if err == nil {
				err = writePiece(root, piece, buffer, !wasWritten)
			}
			if err == nil {
				_, err = journal.WriteAt(journalEntryOf(buffer), int64(i*journalEntry))
			}
			if err != nil {
				return fmt.Errorf("file %s: %w", piece.Path, err)
			}
			tell(0, piece.Chunk.Raw, "")
			return nil
		})
	}
	if err := group.Wait(); err != nil || ctx.Err() != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	if err := root.Remove(journalPrefix + req.Manifest.ID); err != nil {
		return err
	}
	return fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return writeAndSync(root, name, os.O_RDONLY, func(*os.File) error { return nil })
	})
}

// createFiles creates the missing directories and files of a physical backup, in their sizes and without their content.
func createFiles(root *os.Root, catalog snapshot.Catalog) error {
	for _, entry := range catalog.Tables {
		if err := root.MkdirAll(entry.Database, 0o750); err != nil {
			return err
		} else if entry.Name == "" {
			continue
		}
		size := int64(0)
		for _, c := range entry.Chunks {
			size += c.Raw
		}
		file, err := root.OpenFile(entry.Path(), os.O_WRONLY|os.O_CREATE, 0o640)
		if err == nil {
			err = errors.Join(file.Truncate(size), file.Close())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// holds reports whether a file has the piece that a journal entry describes. It reads it into buffer.
func holds(root *os.Root, piece snapshot.FilePiece, buffer, entry []byte) bool {
	file, err := root.Open(piece.Path)
	if err != nil {
		return false
	}
	defer file.Close()
	_, err = file.ReadAt(buffer, piece.At)
	return err == nil && bytes.Equal(journalEntryOf(buffer), entry)
}

// writePiece writes plain, the decoded content of one chunk of a physical backup, at its offset in its file, and syncs the file. Holes are
// left out only if the file is known to have zeros there.
func writePiece(root *os.Root, piece snapshot.FilePiece, plain []byte, withHoles bool) error {
	if err := piece.Chunk.CheckFileBytes(plain); err != nil {
		return err
	}
	return writeAndSync(root, piece.Path, os.O_WRONLY, func(file *os.File) error {
		if !withHoles {
			_, err := file.WriteAt(plain, piece.At)
			return err
		}
		for at, extent := range snapshot.FileExtents(plain) {
			if _, err := file.WriteAt(extent, piece.At+int64(at)); err != nil {
				return err
			}
		}
		return nil
	})
}

// writeAndSync opens a file, lets change write to it, and syncs it.
func writeAndSync(root *os.Root, name string, flag int, change func(*os.File) error) error {
	file, err := root.OpenFile(name, flag, 0)
	if err != nil {
		return err
	}
	if err = change(file); err == nil {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}
