package scratch

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/failoverd/failoverd/internal/host/owned"
)

// errWorkDirLocked means that another process is taking a physical backup in the same directory.
var errWorkDirLocked = errors.New("another process is taking a physical base")

// workDir returns the clone's working directory. It is the same each time, so that the leftovers of a killed process are found.
func (c Cloner) workDir() string { return filepath.Join(c.Dir, "failoverd-base-"+c.Product) }

// lockWorkDir locks the directory of a clone and empties it. release removes it. A process that is killed loses the lock.
func (c Cloner) lockWorkDir() (release func() error, err error) {
	if err := owned.MkdirAll(c.workDir(), 0o700); err != nil {
		return nil, fmt.Errorf("%w. Under systemd, a base.dir outside /var/lib/failoverd-dump needs ReadWritePaths= in the unit", err)
	}
	lock, err := os.Open(c.workDir())
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) || !isStillAtPath(lock) {
		err = fmt.Errorf("%w in %s", errWorkDirLocked, c.workDir())
	}
	if err == nil {
		err = clearDir(c.workDir())
	}
	if err != nil {
		lock.Close()
		return nil, err
	}
	return func() error { return errors.Join(os.RemoveAll(c.workDir()), lock.Close()) }, nil
}

// isStillAtPath reports whether an open directory is still the one at its path. The last holder of its lock may have removed it.
func isStillAtPath(dir *os.File) bool {
	opened, err := dir.Stat()
	if err != nil {
		return false
	}
	named, err := os.Stat(dir.Name())
	return err == nil && os.SameFile(opened, named)
}

// Tidy removes the leftovers of a clone whose process was killed. It does not touch a running clone.
func (c Cloner) Tidy() error {
	release, err := c.lockWorkDir()
	if errors.Is(err, errWorkDirLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	return release()
}
