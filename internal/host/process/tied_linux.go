package process

import "syscall"

// tied returns process attributes that end a command with the thread that started it, so that a crash of this process leaves no duplicate
// running. Its own process group shields it from a terminal's Ctrl-C.
func tied() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
