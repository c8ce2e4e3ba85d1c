// Package socket opens Unix sockets for the programs of this machine. It replaces a socket that a killed process left behind, and never
// removes anything else. The package must not know chains or backups.
package socket

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const (
	// maxPathBytes is the longest Unix socket path that works on every system (unix(7), sun_path).
	maxPathBytes = 103
	// staleCheckTimeout limits the connection attempt that checks whether an existing socket is still in use.
	staleCheckTimeout = time.Second
)

// CheckPath returns an error if path is too long for a Unix socket.
func CheckPath(path string) error {
	if len(path) > maxPathBytes {
		return fmt.Errorf("the path of a socket has %d bytes at most, and this one has %d", maxPathBytes, len(path))
	}
	return nil
}

// Listen opens a Unix socket that every user may connect to, like a TCP port. It creates a missing directory; use the directory's
// permissions to restrict access.
func Listen(path string) (net.Listener, error) {
	l, err := bind(path)
	if errors.Is(err, syscall.EROFS) {
		return nil, fmt.Errorf("%w: under systemd use a path in /run/failoverd, or add the directory to the unit's RuntimeDirectory or "+
			"ReadWritePaths", err)
	}
	if err != nil {
		return nil, err
	}
	file, err := os.Lstat(path)
	if err == nil {
		err = os.Chmod(path, 0o666)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	l.SetUnlinkOnClose(false)
	return &listener{UnixListener: l, path: path, file: file}, nil
}

// bind listens on a Unix socket. It creates the directory, and replaces a stale socket.
func bind(path string) (*net.UnixListener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if !errors.Is(err, syscall.EADDRINUSE) {
		return l, err
	}
	if err := removeStale(path); err != nil {
		return nil, err
	}
	return net.ListenUnix("unix", &net.UnixAddr{Name: path})
}

// removeStale removes the Unix socket at path if no process listens on it. Anything else at path is an error.
func removeStale(path string) error {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.Mode().Type() != fs.ModeSocket {
		return errors.New("a file that is no socket is there: give another path, or remove it")
	}
	connection, err := net.DialTimeout("unix", path, staleCheckTimeout)
	if err == nil {
		_ = connection.Close()
		return errors.New("another process listens there: give another path, or stop that process")
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("a socket is there, and it is not known whether somebody uses it: %w", err)
	}
	return os.Remove(path)
}

// listener is a Unix socket listener that removes its file on Close, unless another process has replaced the file, as mysqld does at
// start.
type listener struct {
	*net.UnixListener
	path string
	file fs.FileInfo
}

func (l *listener) Close() error {
	if now, err := os.Lstat(l.path); err == nil && os.SameFile(now, l.file) {
		_ = os.Remove(l.path) // the next Listen replaces what is left
	}
	return l.UnixListener.Close()
}

// Detach closes a TCP or Unix listener and returns a file that keeps its socket open. Clients wait in the backlog until Attach.
func Detach(l net.Listener) (*os.File, error) {
	if own, is := l.(*listener); is {
		l = own.UnixListener
	}
	defer l.Close()
	return l.(interface{ File() (*os.File, error) }).File()
}

// Attach turns a file from Detach back into a listener, also in another process. It closes the file.
func Attach(f *os.File) (net.Listener, error) {
	if f == nil {
		return nil, os.ErrInvalid
	}
	defer f.Close()
	l, err := net.FileListener(f)
	own, isSocket := l.(*net.UnixListener)
	if !isSocket {
		return l, err
	}
	path := own.Addr().String()
	file, err := os.Lstat(path)
	if err != nil { // nobody could reach it
		return nil, errors.Join(err, l.Close())
	}
	return &listener{UnixListener: own, path: path, file: file}, nil
}
