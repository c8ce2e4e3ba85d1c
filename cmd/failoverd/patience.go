package main

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"
)

// The timeouts that have no flag.
const (
	// frozenAfter is how long a watcher may give no sign of life before the next one is asked.
	frozenAfter = 3 * time.Second
	// leaderTimeout is how long a command keeps polling for its request's outcome while no leader answers.
	leaderTimeout = 30 * time.Second
	// defaultRefusalTimeout is how long a refused request is retried. Most reasons are temporary, such as an outdated status probe.
	defaultRefusalTimeout = 30 * time.Second
	// serverIdleTimeout is how long a MySQL server may give no sign of life during a backup or a restore.
	serverIdleTimeout = 30 * time.Second
	// inputIdleTimeout is how long a pipe on standard input may stay open without sending anything.
	inputIdleTimeout = time.Minute
)

// limit returns the timeout d, shortened in tests.
func (s streams) limit(d time.Duration) time.Duration { return d / time.Duration(max(s.hurry, 1)) }

// refusalTimeout returns how long a refused request is retried. Tests can override it.
func (s streams) refusalTimeout() time.Duration { return cmp.Or(s.retryFor, defaultRefusalTimeout) }

// idleTimeout expires when there has been no progress for longer than its limit.
type idleTimeout struct {
	limit time.Duration
	since time.Time
}

// newIdleTimeout returns an idleTimeout of length limit that starts now.
func newIdleTimeout(limit time.Duration) *idleTimeout { return &idleTimeout{limit, time.Now()} }

// reset restarts the timeout after progress.
func (p *idleTimeout) reset() { p.since = time.Now() }

// expired reports whether the limit has passed since the last reset.
func (p *idleTimeout) expired() bool { return time.Since(p.since) > p.limit }

// idleWaitFlag is the flag --wait of a long-running command: how long to follow work that makes no progress.
type idleWaitFlag struct {
	cmd  *cobra.Command
	wait time.Duration
}

// flag adds --wait to cmd.
func (s *idleWaitFlag) flag(cmd *cobra.Command) {
	s.cmd = cmd
	cmd.Flags().DurationVar(&s.wait, "wait", 30*time.Minute,
		"how long to follow it while it gets no further; at least twice --timeout by default")
}

// check validates the value of --wait.
func (s *idleWaitFlag) check() error {
	if s.wait <= 0 {
		return usagef("--wait must be above 0")
	}
	return nil
}

// limit returns the value of --wait. If the flag was not given, the result is at least twice timeout, the work's own time limit.
func (s *idleWaitFlag) limit(timeout time.Duration) time.Duration {
	if s.cmd.Flags().Changed("wait") {
		return s.wait
	}
	return max(s.wait, 2*timeout)
}
