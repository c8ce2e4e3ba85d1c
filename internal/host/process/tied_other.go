//go:build !linux

package process

import "syscall"

// tied returns process attributes that shield a command from a terminal's Ctrl-C. It survives if this process is killed.
func tied() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
