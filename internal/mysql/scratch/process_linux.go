package scratch

import "syscall"

// childProcAttr ends the child when its thread ends, and keeps a terminal's Ctrl-C from it.
func childProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
