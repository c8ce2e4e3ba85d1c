package systemd

import (
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// FileStore passes open files from one process of a service to the next, through systemd's file descriptor store. systemd closes them when
// the service is stopped and not restarted.
//
// systemd compares each file with all that it holds, which takes seconds with thousands. So it gets only one socket. The files are unread
// messages in that socket, and the first is an in-memory file with the state.
type FileStore struct {
	notifySocket string
	// State and Files are what the previous process passed on. The caller owns them.
	State []byte
	Files []*os.File
	// Lost is the reason why State and Files are incomplete, or nil.
	Lost error
}

const (
	fdStoreName = "handover"
	// firstPassedFD is the descriptor of the first file that systemd passes.
	firstPassedFD = 3
	// maxFDsPerMessage is the kernel's limit, SCM_MAX_FD.
	maxFDsPerMessage = 253
	// notifyTimeout limits how long systemd may take to read a notification.
	notifyTimeout = 2 * time.Second
)

// OpenFileStore returns the files and state of the previous process, or nil if NOTIFY_SOCKET is not set. It empties systemd's store, so
// that the files are closed if this process fails, and hides it from child processes.
func OpenFileStore() *FileStore {
	s := &FileStore{notifySocket: os.Getenv("NOTIFY_SOCKET")}
	if s.notifySocket == "" {
		return nil
	}
	passed := os.Getenv("LISTEN_PID") == strconv.Itoa(os.Getpid()) && os.Getenv("LISTEN_FDNAMES") == fdStoreName
	for _, name := range []string{"NOTIFY_SOCKET", "LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"} {
		_ = os.Unsetenv(name) // it fails only for a wrong name
	}
	if passed {
		s.Lost = errors.Join(s.receiveFiles(firstPassedFD), syscall.Close(firstPassedFD), s.notify("FDSTOREREMOVE=1\nFDNAME="+fdStoreName))
	}
	return s
}

// receiveFiles reads the previous process's files and state from the socket descriptor parcel.
func (s *FileStore) receiveFiles(parcel int) error {
	rights := make([]byte, syscall.CmsgSpace(4*maxFDsPerMessage))
	for {
		_, n, flags, _, err := syscall.Recvmsg(parcel, make([]byte, 1), rights, syscall.MSG_DONTWAIT)
		if errors.Is(err, syscall.EAGAIN) {
			break
		}
		if err != nil {
			return err
		}
		messages, err := syscall.ParseSocketControlMessage(rights[:n])
		if err != nil || len(messages) != 1 || flags&syscall.MSG_CTRUNC != 0 {
			return errors.New("the files of the process before cannot be opened: raise LimitNOFILE of the service")
		}
		fds, err := syscall.ParseUnixRights(&messages[0])
		if err != nil {
			return err
		}
		for _, fd := range fds {
			syscall.CloseOnExec(fd)
			s.Files = append(s.Files, os.NewFile(uintptr(fd), fdStoreName))
		}
	}
	if len(s.Files) == 0 {
		return nil
	}
	state := s.Files[0]
	defer state.Close()
	var err error
	s.Files = s.Files[1:]
	s.State, err = io.ReadAll(io.NewSectionReader(state, 0, math.MaxInt64))
	return err
}

// Keep hands the state and the files to systemd for the next process, and returns when systemd has them. The caller closes its own files.
func (s *FileStore) Keep(state []byte, files []*os.File) error {
	memory, err := memoryFile(fdStoreName)
	if err != nil {
		return err
	}
	defer memory.Close()
	if _, err := memory.Write(state); err != nil {
		return err
	}
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(ends[0])
	defer syscall.Close(ends[1])
	for some := range slices.Chunk(append([]*os.File{memory}, files...), maxFDsPerMessage) {
		var fds []int
		for _, f := range some {
			fds = append(fds, int(f.Fd()))
		}
		if err := syscall.Sendmsg(ends[0], []byte{0}, syscall.UnixRights(fds...), nil, syscall.MSG_DONTWAIT); err != nil {
			return fmt.Errorf("%d files are not kept: %w", len(files), err)
		}
	}
	if err := s.notify("FDSTORE=1\nFDNAME="+fdStoreName, ends[1]); err != nil {
		return err
	}
	return s.barrier()
}

// barrier blocks until systemd has read all notifications. systemd drops those of a process that has exited.
func (s *FileStore) barrier() error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	if err := errors.Join(s.notify("BARRIER=1", int(w.Fd())), w.Close(), r.SetReadDeadline(time.Now().Add(notifyTimeout))); err != nil {
		return err
	}
	if _, err := io.ReadAll(r); err != nil {
		return fmt.Errorf("systemd does not answer: %w", err)
	}
	return nil
}

// notify sends an sd_notify message to systemd, with these file descriptors attached.
func (s *FileStore) notify(message string, fds ...int) error {
	c, err := net.ListenUnixgram("unixgram", &net.UnixAddr{})
	if err != nil {
		return err
	}
	defer c.Close()
	var rights []byte
	if len(fds) > 0 {
		rights = syscall.UnixRights(fds...)
	}
	_ = c.SetWriteDeadline(time.Now().Add(notifyTimeout))
	_, _, err = c.WriteMsgUnix([]byte(message), rights, &net.UnixAddr{Name: s.notifySocket, Net: "unixgram"})
	return err
}
