package day

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// The master's host, and all other hosts.
const (
	masterCore = 0
	otherCore  = 1
)

// pin gives each process that runs its core. The clients are this program.
func (d *deployment) pin() error {
	cores := map[int]int{os.Getpid(): masterCore}
	for _, s := range d.Chain.Servers {
		cores[s.PID()] = otherCore
	}
	for _, p := range d.programs() {
		cores[p.PID()] = otherCore
	}
	for _, pid := range []int{d.master().PID(), d.Guards[0].PID(), d.Watchers[0].PID(), d.Followers[0].PID()} {
		cores[pid] = masterCore
	}
	delete(cores, 0) // those that do not run
	var err error
	for pid, core := range cores {
		err = errors.Join(err, harness.Pin(pid, core))
	}
	return err
}

// runElsewhere runs a program to its end on the other core, and drops its standard output.
func runElsewhere(ctx context.Context, path string, args ...string) error {
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // it may have a server to end
	cmd.WaitDelay = time.Minute
	cmd.Stderr = &said
	err := cmd.Start()
	if err != nil {
		return err
	}
	err = errors.Join(harness.Pin(cmd.Process.Pid, otherCore), cmd.Wait())
	if err != nil {
		return fmt.Errorf("%s %q: %w: %s", path, args, err, &said)
	}
	return nil
}
