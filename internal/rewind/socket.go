package rewind

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// greetTimeout is how long a running mysqld may take to send its handshake to a local client.
const greetTimeout = 300 * time.Millisecond

// greetsAt returns a Unix socket on which the mysqld answers a new connection now, or "".
func (p processes) greetsAt(ctx context.Context, pid int) string {
	if p.suspended(pid) { // a failover need not wait for the timeout
		return ""
	}
	sockets := p.sockets(pid)
	ctx, cancel := context.WithTimeout(ctx, greetTimeout)
	defer cancel()
	for _, socket := range sockets {
		if greets(ctx, socket) {
			return socket
		}
	}
	return ""
}

// suspended reports whether a signal such as SIGSTOP has stopped the process.
func (p processes) suspended(pid int) bool {
	status, _ := os.ReadFile(p.path(pid, "status"))
	return strings.Contains(string(status), "\nState:\tT")
}

// sockets returns the paths of the Unix sockets on which a process listens.
func (p processes) sockets(pid int) (paths []string) {
	const flags, inode, path, accepts = 3, 6, 7, "00010000"
	const longestPath = 107 // unix(7)
	table, _ := os.ReadFile(p.path(pid, "net/unix"))
	listening := map[string]string{}
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > path && fields[flags] == accepts {
			listening["socket:["+fields[inode]+"]"] = strings.Join(fields[path:], " ")
		}
	}
	descriptors, _ := os.ReadDir(p.path(pid, "fd"))
	for _, d := range descriptors {
		target, _ := os.Readlink(p.path(pid, "fd/"+d.Name()))
		switch name := listening[target]; {
		case name == "":
		case !filepath.IsAbs(name):
			paths = append(paths, p.path(pid, "cwd/"+name))
		case len(p.path(pid, "root"+name)) > longestPath:
			paths = append(paths, name)
		default: // the process may have mounts of its own
			paths = append(paths, p.path(pid, "root"+name))
		}
	}
	return paths
}

// greets reports whether a new connection to the socket gets the first packet of MySQL's classic protocol: a handshake, or an
// error such as "Too many connections".
func greets(ctx context.Context, socket string) bool {
	const header, handshake, refusal = 4, 10, 0xff
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	packet := make([]byte, header+1)
	_, err = io.ReadFull(conn, packet)
	return err == nil && (packet[header] == handshake || packet[header] == refusal)
}
