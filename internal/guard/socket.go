package guard

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// handshakeTimeout is how long a running mysqld may take to send its handshake to a local client.
const handshakeTimeout = 300 * time.Millisecond

// respondingSocket returns a Unix socket on which the mysqld answers a new connection now, or "".
func (p procFS) respondingSocket(ctx context.Context, pid int) string {
	if p.isSuspended(pid) { // a failover need not wait for the timeout
		return ""
	}
	sockets := p.unixSockets(pid)
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	for _, socket := range sockets {
		if sendsHandshake(ctx, socket) {
			return socket
		}
	}
	return ""
}

// isSuspended reports whether a signal such as SIGSTOP has stopped the process.
func (p procFS) isSuspended(pid int) bool {
	status, _ := os.ReadFile(p.path(pid, "status"))
	return strings.Contains(string(status), "\nState:\tT")
}

// unixSockets returns the paths of the Unix sockets on which a process listens.
func (p procFS) unixSockets(pid int) (paths []string) {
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

// sendsHandshake reports whether a new connection to the socket gets the first packet of MySQL's classic protocol: a handshake, or an
// error such as "Too many connections".
func sendsHandshake(ctx context.Context, socket string) bool {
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
