package proxy

import (
	"io"
	"net"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// directIO reads or writes a socket without telling Go's scheduler of each system call. None of them blocks, and the scheduler would wake
// its monitor thread at nearly every query. Only one goroutine may use it.
type directIO struct {
	raw syscall.RawConn
	try func(fd uintptr) bool // made once, so that no call allocates

	call   uintptr
	buffer []byte
	n      uintptr
	errno  syscall.Errno
}

// direct returns a faster reader and writer for a plain socket, and any other connection as it is.
func direct(c net.Conn) io.ReadWriter {
	socket, plain := c.(syscall.Conn)
	if !plain {
		return c
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return c
	}
	d := &directIO{raw: raw}
	d.try = func(fd uintptr) bool {
		for d.errno = unix.EINTR; d.errno == unix.EINTR; {
			d.n, _, d.errno = syscall.RawSyscall6(d.call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(d.buffer))), uintptr(len(d.buffer)),
				unix.MSG_NOSIGNAL|unix.MSG_DONTWAIT, 0, 0)
		}
		return d.errno != unix.EAGAIN
	}
	return d
}

func (d *directIO) Read(b []byte) (int, error) {
	d.call, d.buffer = unix.SYS_RECVFROM, b
	switch err := d.raw.Read(d.try); {
	case err != nil:
		return 0, err
	case d.errno != 0:
		return 0, d.errno
	case d.n == 0 && len(b) > 0:
		return 0, io.EOF
	}
	return int(d.n), nil
}

func (d *directIO) Write(b []byte) (sent int, err error) {
	for ; sent < len(b); sent += int(d.n) {
		d.call, d.buffer = unix.SYS_SENDTO, b[sent:]
		if err := d.raw.Write(d.try); err != nil {
			return sent, err
		} else if d.errno != 0 {
			return sent, d.errno
		}
	}
	return sent, nil
}
