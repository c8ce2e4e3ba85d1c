//go:build !linux

package scratch

import "syscall"

// childProcAttr returns attributes that shield the child process from a terminal's Ctrl-C. The child outlives a parent that is killed.
func childProcAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
