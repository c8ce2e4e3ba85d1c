// Package owned lets root work in the directories of a service. Files that root creates there belong to the service's user, because the
// service could not continue otherwise. The package must not know chains or backups.
package owned

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// MkdirAll is like os.MkdirAll, but when run as root it gives each new directory the owner of its parent.
func MkdirAll(path string, mode fs.FileMode) error {
	var missing []string
	for dir := filepath.Clean(path); ; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		missing = append(missing, dir)
	}
	if err := os.MkdirAll(path, mode); err != nil {
		return err
	}
	for _, dir := range slices.Backward(missing) {
		Adopt(dir)
	}
	return nil
}

// Adopt gives a file the owner of its directory, when run as root. It ignores a failure, as on some network file systems.
func Adopt(path string) { chownLike(path, filepath.Dir(path)) }

// AdoptAll gives everything under dir the owner of dir, when run as root.
func AdoptAll(dir string) {
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		chownLike(path, dir)
		return err
	})
}

// chownLike gives path the owner and group of like, when run as root. It ignores errors.
func chownLike(path, like string) {
	if os.Geteuid() != 0 {
		return
	}
	info, err := os.Stat(like)
	if err != nil {
		return
	}
	if owner, known := info.Sys().(*syscall.Stat_t); known {
		_ = os.Lchown(path, int(owner.Uid), int(owner.Gid))
	}
}
