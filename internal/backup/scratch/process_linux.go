package scratch

import "syscall"

// childProcAttr returns attributes that end the child process with the thread that started it, and shield it from a terminal's Ctrl-C.
func childProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
