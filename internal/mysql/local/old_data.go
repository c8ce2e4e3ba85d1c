package local

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// OldData lists the data and logs of a stopped server, and its UUID. Keys, persisted variables and a person's files are not among them.
type OldData []string

// innoDBFile matches InnoDB's own files, which may be in a directory that has others too.
var innoDBFile = regexp.MustCompile(`^(ibdata\d+|ibtmp\d+|ib_\w+|undo_\d+(_trunc\.log)?|#i.+|.+\.(ibd|ibu|#clone|#clone_save))$`)

// FindOldData lists what the server with these options has on disk.
func FindOldData(o Options) (old OldData, err error) {
	collect := func(dir string, isOld func(name string) bool) {
		entries, failure := os.ReadDir(dir)
		if !errors.Is(failure, fs.ErrNotExist) {
			err = errors.Join(err, failure)
		}
		for _, entry := range entries {
			if isOld(entry.Name()) {
				old = append(old, filepath.Join(dir, entry.Name()))
			}
		}
	}
	var dirs []string // these stay, for mysqld does not make them
	for _, name := range innoDBDirectories {
		dirs = append(dirs, o.inDataDir(o[name]))
		collect(o.inDataDir(o[name]), innoDBFile.MatchString)
	}
	for _, name := range []string{"log_bin", "log_bin_index", "relay_log", "relay_log_index"} {
		base := o[name]
		if name == "log_bin" {
			base = o.LogBin() + ".index"
		}
		if base != "" { // each channel has a relay log, with its name after a hyphen
			base = o.inDataDir(strings.TrimSuffix(base, filepath.Ext(base)))
			dirs = append(dirs, filepath.Dir(base))
			collect(filepath.Dir(base), regexp.MustCompile(`^`+regexp.QuoteMeta(filepath.Base(base))+`(-.+)?\.(\d{6,}|index)$`).MatchString)
		}
	}
	collect(o.DataDir(), func(name string) bool {
		path := o.inDataDir(name)
		return !slices.Contains(dirs, path) && (name == "auto.cnf" || isData(o.DataDir(), name) || innoDBFile.MatchString(name) ||
			isDatabase(path) || name == persistedFile && !isJSON(path))
	})
	slices.Sort(old)
	return slices.Compact(old), err
}

// isDatabase reports whether a directory has tables.
func isDatabase(dir string) bool {
	files, err := os.ReadDir(dir)
	if name := filepath.Base(dir); err != nil || strings.HasPrefix(name, ".") || name == "lost+found" {
		return false
	}
	return slices.ContainsFunc(files, func(f fs.DirEntry) bool { return innoDBFile.MatchString(f.Name()) || filepath.Ext(f.Name()) == ".sdi" })
}

func isJSON(path string) bool {
	text, err := os.ReadFile(path)
	return err == nil && json.Valid(text)
}

// Bytes returns about how much a clone needs in place of this data. That has no binary or relay log.
func (old OldData) Bytes() (sum int64) {
	for _, path := range old {
		_ = filepath.Walk(path, func(_ string, file fs.FileInfo, unreadable error) error { // the disk may be damaged
			if unreadable == nil && !logFile.MatchString(file.Name()) {
				sum += file.Size()
			}
			return nil
		})
	}
	return sum
}

// Places returns the directories into which MoveAside puts the files.
func (old OldData) Places(aside string) (dirs []string) {
	for _, path := range old {
		dirs = append(dirs, filepath.Join(filepath.Dir(path), aside))
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// MoveAside moves each file into the directory aside beside it, which is on the same file system. That name must begin with a dot, so that
// mysqld ignores it.
func (old OldData) MoveAside(aside string) error {
	for _, path := range old {
		to := filepath.Join(filepath.Dir(path), aside)
		if err := makeLikeParent(to); err != nil {
			return err
		}
		if err := os.Rename(path, filepath.Join(to, filepath.Base(path))); err != nil {
			return err
		}
	}
	return nil
}

// makeLikeParent makes a directory with the owner of its parent. InnoDB's scan at the start complains of one that it may not enter.
func makeLikeParent(dir string) error {
	parent, err := os.Stat(filepath.Dir(dir))
	if err != nil {
		return err
	}
	owner := parent.Sys().(*syscall.Stat_t)
	return errors.Join(os.MkdirAll(dir, 0o700), os.Chown(dir, int(owner.Uid), int(owner.Gid)))
}

// Remove deletes the files.
func (old OldData) Remove() (err error) {
	for _, path := range old {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}
