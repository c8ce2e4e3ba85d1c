package rewind

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// procFS is the path of Linux's proc file system (proc(5)).
type procFS string

// proc is this host's proc file system.
const proc procFS = "/proc"

// path returns the path of the file name in the /proc directory of process pid.
func (p procFS) path(pid int, name string) string {
	return filepath.Join(string(p), strconv.Itoa(pid), name)
}

// findMysqld finds the mysqld whose working directory is the data directory, by device and inode: it may know that directory
// under another path. It returns 0 when there is none, and an error when it cannot tell.
func (p procFS) findMysqld(dataDir string) (pid int, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("cannot tell whether mysqld runs in %s: %w. Run this as root, in mysqld's PID namespace", dataDir, err)
		}
	}()
	dir, err := os.Stat(dataDir)
	if err != nil {
		return 0, err
	}
	all, err := os.ReadDir(string(p))
	if err != nil {
		return 0, err
	}
	var doubt error
	for _, entry := range all {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		found, err := p.isMysqldIn(pid, dir)
		if found {
			return pid, nil
		}
		if err != nil && !isProcessGone(err) {
			doubt = err
		}
	}
	if doubt != nil {
		return 0, doubt
	}
	return 0, checkNoInnoDBLocks(dataDir)
}

// isMysqldIn reports whether the process is a mysqld whose working directory is dir.
func (p procFS) isMysqldIn(pid int, dir fs.FileInfo) (bool, error) {
	name, err := os.ReadFile(p.path(pid, "comm"))
	if err != nil || string(name) != "mysqld\n" && string(name) != "mysqld-debug\n" { // not mysqld_safe or mysqldump
		return false, err
	}
	at, err := os.Stat(p.path(pid, "cwd"))
	if err != nil && p.cannotWrite(pid, dir) {
		return false, nil
	}
	return err == nil && os.SameFile(at, dir), err
}

// cannotWrite reports whether the process runs as a user who may not write to the directory.
func (p procFS) cannotWrite(pid int, dir fs.FileInfo) bool {
	status, _ := os.ReadFile(p.path(pid, "status"))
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

// hasExited reports whether a process is gone or a zombie.
func (p procFS) hasExited(pid int) bool {
	_, err := os.Readlink(p.path(pid, "cwd"))
	return isProcessGone(err)
}

// isProcessGone reports whether an error from /proc means that the process or its file no longer exists.
func isProcessGone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
}

// listensOnTCP reports whether a process listens on a TCP port. A mysqld that hangs keeps its ports. A clean shutdown begins by closing
// them all, those of the X protocol and for administrators too.
func (p procFS) listensOnTCP(pid int) (bool, error) {
	listening := map[string]bool{}
	for _, table := range []string{"net/tcp", "net/tcp6"} {
		if err := addListeners(listening, p.path(pid, table)); err != nil && !isProcessGone(err) { // a host may have no IPv6
			return false, err
		}
	}
	dir, err := os.Open(p.path(pid, "fd"))
	if err != nil {
		return false, err
	}
	defer dir.Close()
	files, err := dir.Readdirnames(0) // unsorted, the ports come early
	for _, file := range files {
		target, err := os.Readlink(p.path(pid, "fd/"+file))
		if listening[target] || err != nil && !isProcessGone(err) {
			return err == nil, err
		}
	}
	return false, err
}

// addListeners reads a socket table such as /proc/net/tcp, and adds the listening sockets to the set, named as in /proc/PID/fd.
func addListeners(to map[string]bool, path string) error {
	const state, inode, listen = 3, 9, "0A"
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Scan() // the heading
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) <= inode || fields[state] != listen {
			break // the kernel lists them first, and the connections can be very many
		}
		to["socket:["+fields[inode]+"]"] = true
	}
	return lines.Err()
}
