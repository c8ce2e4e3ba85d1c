//go:build !linux

package systemd

import (
	"errors"
	"os"
)

// memoryFile always fails: this system has no anonymous files in memory.
func memoryFile(string) (*os.File, error) { return nil, errors.ErrUnsupported }
