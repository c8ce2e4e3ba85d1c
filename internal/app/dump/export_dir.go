package dump

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// ErrNotEmpty means that the output directory of an export is not empty.
var ErrNotEmpty = errors.New("it is not empty, and an export overwrites nothing")

// unfinishedPrefix is the prefix of each file name until all files are written, so that no load command finds a partial export.
const unfinishedPrefix = "unfinished-"

// exportDir is the output directory of an export. Its files have mode 0600, and get their final names only when all are synced.
type exportDir struct {
	path    string
	made    bool     // true if this export created the directory
	names   []string // the final names of the files created so far
	current *os.File
	bytes   int64             // written so far, in all files
	wrote   func(bytes int64) // progress callback, called with bytes
}

// openExportDir creates the directory, or accepts an existing one that is empty except for lost+found. wrote is called with the bytes
// written so far.
func openExportDir(path string, wrote func(bytes int64)) (*exportDir, error) {
	entries, err := os.ReadDir(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &exportDir{path: path, made: true, wrote: wrote}, os.MkdirAll(path, 0o700)
	case err != nil:
		return nil, err
	case slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }):
		return nil, fmt.Errorf("directory %s: %w", path, ErrNotEmpty)
	}
	return &exportDir{path: path, wrote: wrote}, nil
}

// unfinishedPath returns the temporary path that the named file has until the export is complete.
func (d *exportDir) unfinishedPath(name string) string {
	return filepath.Join(d.path, unfinishedPrefix+name)
}

// nextFile syncs and closes the current file, and creates the named one. If two exports share a directory, only one can create its first
// file.
func (d *exportDir) nextFile(name string) (io.Writer, error) {
	if err := d.syncAndClose(); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(d.unfinishedPath(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	d.current, d.names = file, append(d.names, name)
	return d, nil
}

// Write appends p to the current file, and reports the progress.
func (d *exportDir) Write(p []byte) (int, error) {
	n, err := d.current.Write(p)
	d.bytes += int64(n)
	d.wrote(d.bytes)
	return n, err
}

func (d *exportDir) syncAndClose() error {
	file := d.current
	if d.current = nil; file == nil {
		return nil
	}
	return errors.Join(file.Sync(), file.Close())
}

// finish renames the files to their final names. The first file is renamed last, because nothing loads without it.
func (d *exportDir) finish() error {
	if err := d.syncAndClose(); err != nil {
		return err
	}
	dir, err := os.Open(d.path)
	if err != nil {
		return err
	}
	defer dir.Close()
	for _, name := range slices.Backward(d.names) {
		final := filepath.Join(d.path, name)
		if _, err := os.Lstat(final); err == nil {
			return fmt.Errorf("directory %s: %w", d.path, ErrNotEmpty)
		}
		if err := errors.Join(os.Rename(d.unfinishedPath(name), final), dir.Sync()); err != nil {
			return err
		}
	}
	return nil
}

// discard removes the unfinished files of a failed export. A file that it cannot remove keeps its "unfinished-" prefix.
func (d *exportDir) discard() {
	if d.current != nil {
		d.current.Close()
	}
	for _, name := range d.names {
		os.Remove(d.unfinishedPath(name))
	}
	if d.made {
		os.Remove(d.path)
	}
}
