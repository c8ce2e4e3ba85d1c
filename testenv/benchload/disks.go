package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

//go:embed slowsync/slowsync.c
var slowSyncSource string

// slowDisks makes the syncs of every mysqld slower that is started from now on.
type slowDisks struct {
	dir   string
	delay *os.File
}

func newSlowDisks(ctx context.Context) (*slowDisks, error) {
	dir, err := os.MkdirTemp("", "failoverd-bench-load-")
	if err != nil {
		return nil, err
	}
	d, library := &slowDisks{dir: dir}, filepath.Join(dir, "slowsync.so")
	cc := exec.CommandContext(ctx, "cc", "-shared", "-fPIC", "-O2", "-o", library, "-x", "c", "-", "-ldl")
	cc.Stdin = strings.NewReader(slowSyncSource)
	if out, err := cc.CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("slow syncs need a C compiler (apt-get install gcc libc6-dev): %w: %s", err, out), os.RemoveAll(dir))
	}
	if d.delay, err = os.Create(filepath.Join(dir, "delay")); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return d, errors.Join(d.slow(false), os.Setenv("FAILOVERD_SLOW_SYNC", d.delay.Name()), os.Setenv("LD_PRELOAD", library))
}

// slow adds a millisecond to each sync, or nothing.
func (d *slowDisks) slow(on bool) error {
	milliseconds := []byte{0}
	if on {
		milliseconds[0] = 1
	}
	_, err := d.delay.WriteAt(milliseconds, 0)
	return err
}

func (d *slowDisks) close() error { return errors.Join(d.delay.Close(), os.RemoveAll(d.dir)) }
