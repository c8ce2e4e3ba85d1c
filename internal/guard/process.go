package guard

import (
	"bufio"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/datadir"
)

// procFS is the path of Linux's proc file system (proc(5)).
type procFS string

// proc is this host's proc file system.
const proc procFS = "/proc"

// path returns the path of the file name in the /proc directory of process pid.
func (p procFS) path(pid int, name string) string {
	return filepath.Join(string(p), strconv.Itoa(pid), name)
}

// findMysqld returns the process that runs in the data directory, or 0.
func (p procFS) findMysqld(dataDir string) (int, error) {
	return datadir.FindMysqld(string(p), dataDir)
}

// hasExited reports whether a process is gone or a zombie.
func (p procFS) hasExited(pid int) bool {
	_, err := os.Readlink(p.path(pid, "cwd"))
	return datadir.IsProcessGone(err)
}

// listensOnTCP reports whether a process listens on a TCP port. A mysqld that hangs keeps its ports. A clean shutdown begins by closing
// them all, those of the X protocol and for administrators too.
func (p procFS) listensOnTCP(pid int) (bool, error) {
	listening := map[string]bool{}
	for _, table := range []string{"net/tcp", "net/tcp6"} {
		if err := addListeners(listening, p.path(pid, table)); err != nil && !datadir.IsProcessGone(err) { // a host may have no IPv6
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
		if listening[target] || err != nil && !datadir.IsProcessGone(err) {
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
