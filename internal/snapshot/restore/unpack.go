package restore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// Unpack writes the files of the chosen physical backup into dir, and syncs them. It verifies every chunk before it writes it.
func (c Choice) Unpack(ctx context.Context, dir string, o Options) error {
	return unpack(ctx, LoadRequest{Store: c.From.Store, Codec: c.codec, Manifest: c.Manifest, Workers: o.Workers, Progress: o.Progress}, dir)
}

// maxUnpackers limits the workers of unpack, to bound memory: each holds a chunk in its stored, decrypted and decompressed form.
const maxUnpackers = 16

// unpack writes the files of a physical backup into dir in parallel, and syncs them.
func unpack(ctx context.Context, req LoadRequest, dir string) error {
	catalog, err := snapshot.LoadCatalog(ctx, req.Store, req.Codec, req.Manifest)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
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
	var mu sync.Mutex
	began, progress := time.Now(), Progress{Phase: PhaseUnpack, Total: req.Manifest.Totals.Bytes}
	wrote := func(bytes int64) {
		mu.Lock()
		defer mu.Unlock()
		if progress.Bytes += bytes; progress.Bytes > 0 {
			progress.Rate = float64(progress.Bytes) / time.Since(began).Seconds()
			progress.Left = time.Duration(float64(progress.Total-progress.Bytes) / progress.Rate * float64(time.Second))
		}
		if req.Progress != nil {
			req.Progress(progress)
		}
	}
	wrote(0)
	group, working := errgroup.WithContext(ctx)
	buffers := make(chan []byte, min(max(req.Workers, 1), maxUnpackers)) // one for each worker
	for range cap(buffers) {
		buffers <- nil
	}
	for _, piece := range catalog.FilePieces() {
		buffer := <-buffers
		if working.Err() != nil {
			break
		}
		group.Go(func() (err error) {
			defer func() { buffers <- buffer }()
			if buffer, err = snapshot.ReadInto(working, buffer, req.Store, req.Codec, piece.Chunk.Ref); err == nil {
				err = writePiece(root, piece, buffer)
			}
			if err != nil {
				return fmt.Errorf("file %s: %w", piece.Path, err)
			}
			wrote(piece.Chunk.Raw)
			return nil
		})
	}
	if err := group.Wait(); err != nil || ctx.Err() != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	return fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return writeAndSync(root, name, os.O_RDONLY, func(*os.File) error { return nil })
	})
}

// createFiles creates the directories and files of a physical backup, without the files' content.
func createFiles(root *os.Root, catalog snapshot.Catalog) error {
	for _, entry := range catalog.Tables {
		err := root.MkdirAll(entry.Database, 0o750)
		if err == nil && entry.Name != "" {
			err = root.WriteFile(entry.Path(), nil, 0o640)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writePiece writes plain, the decoded content of one chunk of a physical backup, at its offset in its file, and syncs the file.
func writePiece(root *os.Root, piece snapshot.FilePiece, plain []byte) error {
	if err := piece.Chunk.CheckFileBytes(plain); err != nil {
		return err
	}
	return writeAndSync(root, piece.Path, os.O_WRONLY, func(file *os.File) error {
		_, err := file.WriteAt(plain, piece.At)
		return err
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
