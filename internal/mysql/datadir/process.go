package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// CheckServerStopped returns an error if a mysqld runs in the data directory, or may do so. Its files must not be changed then.
func CheckServerStopped(dataDir string) error {
	running, err := FindMysqld("/proc", dataDir)
	if err == nil && running != 0 {
		err = fmt.Errorf("mysqld runs in %s (process %d). This command is for the time before it starts; --dry-run only looks", dataDir, running)
	}
	return err
}

// FindMysqld finds the mysqld whose working directory is the data directory, by device and inode: it may know that directory
// under another path. It returns 0 when there is none, and an error when it cannot tell. proc is the path of the proc file system.
func FindMysqld(proc, dataDir string) (pid int, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("cannot tell whether mysqld runs in %s: %w. Run this as root, in mysqld's PID namespace", dataDir, err)
		}
	}()
	dir, err := os.Stat(dataDir)
	if err != nil {
		return 0, err
	}
	all, err := os.ReadDir(proc)
	if err != nil {
		return 0, err
	}
	var doubt error
	for _, entry := range all {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		found, err := IsMysqldIn(filepath.Join(proc, entry.Name()), dir)
		if found {
			return pid, nil
		}
		if err != nil && !IsProcessGone(err) {
			doubt = err
		}
	}
	if doubt != nil {
		return 0, doubt
	}
	return 0, checkNoInnoDBLocks(dataDir)
}

// IsMysqldIn reports whether a process, given by its directory in /proc, is a mysqld whose working directory is dir.
func IsMysqldIn(process string, dir fs.FileInfo) (bool, error) {
	name, err := os.ReadFile(filepath.Join(process, "comm"))
	if err != nil || string(name) != "mysqld\n" && string(name) != "mysqld-debug\n" { // not mysqld_safe or mysqldump
		return false, err
	}
	at, err := os.Stat(filepath.Join(process, "cwd"))
	if err != nil && cannotWrite(process, dir) {
		return false, nil
	}
	return err == nil && os.SameFile(at, dir), err
}

// cannotWrite reports whether the process runs as a user who may not write to the directory.
func cannotWrite(process string, dir fs.FileInfo) bool {
	status, _ := os.ReadFile(filepath.Join(process, "status"))
	_, ids, _ := strings.Cut(string(status), "\nUid:")
	var started, user uint32
	_, err := fmt.Sscan(ids, &started, &user)
	owner, known := dir.Sys().(*syscall.Stat_t)
	return err == nil && known && user != 0 && user != owner.Uid && dir.Mode().Perm()&0o022 == 0
}

// checkNoInnoDBLocks returns an error if InnoDB's files are locked. That reveals a mysqld in another container or under another name.
func checkNoInnoDBLocks(dataDir string) error {
	for _, name := range []string{"ibdata1", "mysql.ibd", "undo_001", "ibtmp1"} {
		file, err := os.Open(filepath.Join(dataDir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		lock := syscall.Flock_t{Type: syscall.F_WRLCK}
		if err := errors.Join(syscall.FcntlFlock(file.Fd(), syscall.F_GETLK, &lock), file.Close()); err != nil {
			return fmt.Errorf("the lock on %s: %w", name, err)
		}
		if lock.Type != syscall.F_UNLCK {
			return fmt.Errorf("%s is locked, but no process named mysqld is seen there", name)
		}
	}
	return nil
}

// IsProcessGone reports whether an error from /proc means that the process or its file no longer exists.
func IsProcessGone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
}
