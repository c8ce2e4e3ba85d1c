//go:build cover

package main

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime/coverage"
	"time"
)

// Go writes coverage counters when a program exits, and tests end most processes with SIGKILL. So the program that "make cover"
// builds also writes them every second, each time over the same file.
func init() {
	dir := os.Getenv("GOCOVERDIR")
	if dir == "" {
		return
	}
	go func() {
		name := ""
		for range time.Tick(time.Second) {
			scratch, err := os.MkdirTemp(dir, "writing")
			if err != nil {
				return
			}
			_ = coverage.WriteCountersDir(scratch)
			written, _ := filepath.Glob(filepath.Join(scratch, "covcounters.*"))
			for _, path := range written {
				name = cmp.Or(name, filepath.Base(path))
				_ = os.Rename(path, filepath.Join(dir, name))
			}
			_ = os.RemoveAll(scratch)
		}
	}()
}
