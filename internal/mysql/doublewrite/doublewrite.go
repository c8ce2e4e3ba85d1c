// Package doublewrite removes the doublewrite files that CLONE leaves at its recipient. They hold pages of the erased data. MySQL ignores
// them at the start that completes the clone, but a later crash recovery would copy them into the new tables. The package must not remove
// them before any other start, for a crash recovery needs these files.
package doublewrite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// RemoveOld removes the doublewrite files of a stopped server if its next start completes a clone, and returns their paths.
func RemoveOld(dataDir, doublewriteDir string) (removed []string, err error) {
	if !completesClone(dataDir) {
		return nil, nil
	}
	dir, err := os.Open(doublewriteDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(0)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		if ext := filepath.Ext(name); ext != ".dblwr" && ext != ".bdblwr" {
			continue
		}
		path := filepath.Join(dir.Name(), name)
		if err := os.Remove(path); err != nil {
			return removed, err
		}
		removed = append(removed, path)
	}
	return removed, dir.Sync()
}

// completesClone reports whether a whole copy waits beside the old files. The start renames the copy first of all, and takes one back that
// has a mark of being unfinished.
func completesClone(dataDir string) bool {
	has := func(name string) bool {
		_, err := os.Lstat(filepath.Join(dataDir, name))
		return err == nil
	}
	return has("mysql.ibd.#clone") && has("#clone/#replace_files") && !has("#clone/#status_in_progress") && !has("#clone/#status_error")
}
