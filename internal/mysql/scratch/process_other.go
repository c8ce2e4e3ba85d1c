//go:build !linux

package scratch

import "syscall"

// childProcAttr keeps a terminal's Ctrl-C from the child. It outlives a parent that is killed.
func childProcAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
