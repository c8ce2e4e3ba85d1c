// Package process runs configured commands: a Command with a time limit, and a Service for as long as this process. At the limit the
// command and all that it started are killed. An error quotes the end of the output. The package must not know chains or backups.
package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// Command is an external program to run once, with a timeout.
type Command struct {
	// Args are the program and its arguments, Env all of its environment.
	Args, Env []string
	Timeout   time.Duration
}

// outputTailBytes is how much of a command's output an error quotes, in bytes.
const outputTailBytes = 1 << 10

// Run runs the command. At the timeout, or when ctx ends, it kills the command's process group. A daemon that the command started
// survives.
func (c Command) Run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	// Output goes to a file, not a pipe: waiting for a pipe to close would mean
	// waiting for such a daemon.
	output, err := os.CreateTemp("", "failoverd-command-")
	if err != nil {
		return err
	}
	defer output.Close()
	if err := os.Remove(output.Name()); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, c.Args[0], c.Args[1:]...)
	cmd.Env = c.Env
	cmd.Stdout, cmd.Stderr = output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if err = cmd.Start(); err == nil {
		err = waitBounded(ctx, cmd.Wait)
	}
	if err == nil {
		return nil
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && !errors.Is(err, errStuck) {
		err = fmt.Errorf("killed after %s", c.Timeout)
	}
	if said := readTail(output); said != "" {
		return fmt.Errorf("%w: %s", err, said)
	}
	return err
}

// errStuck means that a command did not exit after SIGKILL. It is blocked in the kernel, as on a dead file system, and is abandoned.
var errStuck = errors.New("it was killed and does not end")

// killTimeout is how long a killed command may take to exit.
const killTimeout = 2 * time.Second

// waitBounded returns the result of wait, or errStuck if wait has not returned killTimeout after ctx ended.
func waitBounded(ctx context.Context, wait func() error) error {
	done := make(chan error, 1)
	go func() { done <- wait() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(killTimeout):
		return errStuck
	}
}

// readTail returns the last outputTailBytes of a command's output file, as trimmed text.
func readTail(output *os.File) string {
	size, err := output.Seek(0, io.SeekEnd)
	if err != nil {
		return ""
	}
	said := make([]byte, min(size, outputTailBytes))
	n, _ := output.ReadAt(said, size-int64(len(said)))
	return strings.TrimSpace(strings.ToValidUTF8(string(said[:n]), ""))
}
