package systemd

import (
	"os"

	"golang.org/x/sys/unix"
)

// memoryFile returns an anonymous in-memory file (memfd_create).
func memoryFile(name string) (*os.File, error) {
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	return os.NewFile(uintptr(fd), name), nil
}
