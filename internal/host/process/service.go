package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// Service supervises a long-running command. Renew starts it, and from then on Run restarts it with backoff whenever it exits.
type Service struct {
	// Args are the program and its arguments, Env all of its environment.
	Args, Env []string
	// Stdout and Stderr are where its output goes.
	Stdout, Stderr *os.File
	// Signal makes the command reload. If it is 0, Renew restarts the command instead.
	Signal syscall.Signal
	// Settle is how long the command must keep running after Renew for the reload to count as successful.
	Settle time.Duration
	// Grace is how long the command may take to exit after SIGTERM. Then it is killed with its process group.
	Grace time.Duration
	// Ended is called when the command has exited by itself. The command is restarted after pause.
	Ended func(err error, pause time.Duration)

	renewRequests chan chan error // requests from Renew to Run, each with the channel for its result
	over          chan struct{}   // closed when Run has returned
}

const (
	minRestartBackoff = time.Second
	maxRestartBackoff = time.Minute
)

// NewService returns an initialized copy of s. It does not start the command.
func NewService(s Service) *Service {
	// A signal that is ignored here, as under nohup, is ignored in the command too, and a shell cannot trap it. One that is caught is not.
	for _, one := range []os.Signal{syscall.SIGHUP, syscall.SIGINT} {
		if signal.Ignored(one) {
			signal.Notify(make(chan os.Signal, 1), one)
		}
	}
	s.renewRequests, s.over = make(chan chan error), make(chan struct{})
	return &s
}

// Renew starts the command, or makes a running one reload by signal or restart. It fails if the command exits within Settle; the command
// then stays down until the next Renew. Run must be running concurrently; after Run has returned, Renew does nothing.
func (s *Service) Renew() error {
	answer := make(chan error, 1)
	select {
	case s.renewRequests <- answer:
		return <-answer
	case <-s.over:
		return nil
	}
}

// Run supervises the command until ctx ends, then stops it.
func (s *Service) Run(ctx context.Context) {
	defer close(s.over)
	// The command is told when the thread that started it ends (see tied).
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var c *child
	var again <-chan time.Time
	pause := minRestartBackoff
	for {
		select {
		case <-ctx.Done():
			c.stop(s.Grace)
			return
		case answer := <-s.renewRequests:
			again, pause = nil, minRestartBackoff
			var err error
			c, err = s.signalOrRestart(ctx, c)
			answer <- err
		case err := <-c.exited():
			if time.Since(c.since) > maxRestartBackoff {
				pause = minRestartBackoff
			}
			s.Ended(err, pause)
			c, again = nil, time.After(pause)
			pause = retry.Backoff{First: minRestartBackoff, Max: maxRestartBackoff}.Next(pause)
		case <-again:
			c, again = s.start(), nil
		}
	}
}

// signalOrRestart signals the running command c, or restarts it if that is not possible. It fails if the command exits within Settle.
func (s *Service) signalOrRestart(ctx context.Context, c *child) (*child, error) {
	if c == nil || s.Signal == 0 || c.cmd.Process.Signal(s.Signal) != nil {
		c.stop(s.Grace)
		c = s.start()
	}
	select {
	case err := <-c.ended:
		if err == nil {
			err = errors.New("exit status 0")
		}
		return nil, fmt.Errorf("%s ended at once: %w", s.Args[0], err)
	case <-time.After(s.Settle):
	case <-ctx.Done():
	}
	return c, nil
}

// child is one running process of a Service.
type child struct {
	cmd   *exec.Cmd
	since time.Time // when the process started
	ended chan error
}

// start starts the command. If that fails, the returned child has already exited with the error.
func (s *Service) start() *child {
	c := &child{cmd: exec.Command(s.Args[0], s.Args[1:]...), since: time.Now(), ended: make(chan error, 1)}
	c.cmd.Env, c.cmd.Stdout, c.cmd.Stderr = s.Env, s.Stdout, s.Stderr
	c.cmd.SysProcAttr = tied()
	if err := c.cmd.Start(); err != nil {
		c.ended <- err
		return c
	}
	go func() { c.ended <- c.cmd.Wait() }()
	return c
}

// exited returns the channel that gets the process's exit error. For a nil child it blocks forever.
func (c *child) exited() <-chan error {
	if c == nil {
		return nil
	}
	return c.ended
}

// stop sends SIGTERM to the command's process group, and SIGKILL after grace.
func (c *child) stop(grace time.Duration) {
	if c == nil {
		return
	}
	select {
	case <-c.ended:
		return
	default:
	}
	for _, last := range []struct {
		signal syscall.Signal
		wait   time.Duration
	}{{syscall.SIGTERM, grace}, {syscall.SIGKILL, killTimeout}} {
		_ = syscall.Kill(-c.cmd.Process.Pid, last.signal) // it may have ended
		select {
		case <-c.ended:
			return
		case <-time.After(last.wait):
		}
	}
}
