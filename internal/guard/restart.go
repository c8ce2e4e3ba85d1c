package guard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
)

// RestartLeader is the leading watcher, which a guard polls for the requests of a rolling restart.
type RestartLeader interface {
	ReportRestart(ctx context.Context, report api.RestartReport) (api.RestartOrder, error)
}

const (
	// reportEvery is the time between two reports to the leader. reportSoon replaces it during a rolling restart.
	reportEvery = 3 * time.Second
	reportSoon  = 250 * time.Millisecond
	// confirmationTTL is how long the leader's confirmation of a restart stays valid, counted from the request for it.
	confirmationTTL = 3 * time.Second
	// stopTimeout is how long mysqld may still take connections after the restart command has succeeded.
	stopTimeout = 30 * time.Second
	// showTimeout limits "systemctl show".
	showTimeout = 3 * time.Second
	// maxOutputBytes is how much of a failed command's output the leader is told, in bytes from its end.
	maxOutputBytes = 250
)

// Restarter is the part of a guard that restarts the mysqld of a data directory at the leader's request.
type Restarter struct {
	Leader  RestartLeader
	DataDir string
	// Command is a shell command that restarts mysqld. When it is empty, mysqld's systemd unit is restarted.
	Command string
	Logger  hclog.Logger

	// pid is the process ID of the mysqld that was found last. argv is the command that restarts it.
	pid  int
	argv []string
	// found is the mysqld of the last search, or 0, and unit is its systemd unit, or "".
	found int
	unit  string
	// trial is that of the latest order, until its restart begins.
	trial trial
}

// Run polls the leader and executes each restart request at most once, until ctx ends. A restart that has begun is not interrupted.
func (r *Restarter) Run(ctx context.Context) {
	var report api.RestartReport
	var running chan error // nil unless a restart is under way
	mysqld, dump := exitWatch{process: api.Mysqld}, exitWatch{process: api.DumpService}
	for silent := ""; ctx.Err() == nil; {
		select {
		case err := <-running:
			if running = nil; err != nil {
				r.Logger.Error("mysqld was not restarted", "error", err)
				report.Failed, report.TakenBack = err.Error(), errors.Is(err, errTakenBack)
			}
		default:
		}
		report.Unable = ""
		if running != nil {
			report.Unable = "its last restart command has not ended yet"
		} else if err := r.locateMysqld(ctx); err != nil {
			report.Unable = err.Error()
		}
		mysqld.look(ctx, r.runningPID(), r.unit)
		dump.lookAtDumpService(ctx)
		report.Exits = nil
		for _, last := range []*api.Exit{mysqld.last, dump.last} {
			if last != nil {
				report.Exits = append(report.Exits, *last)
			}
		}
		order, err := r.pollLeader(ctx, report)
		if err != nil && silent != err.Error() && ctx.Err() == nil {
			r.Logger.Warn("no orders to restart can be had", "error", err)
		}
		if silent = ""; err != nil {
			silent = err.Error()
		}
		if order.Confirmed {
			r.Logger.Warn("restarting mysqld", "why", order.Why)
			report.Last, report.Failed, report.TakenBack, running = order.Order, "", false, make(chan error, 1)
			go func(done chan<- error, now Restarter) { done <- now.restart(ctx, order.OnTrial) }(running, *r)
			r.trial = trial{}
		} else if err == nil && order.Order == 0 && !order.Soon {
			r.trial.end()
			r.trial = trial{}
		}
		if order.Soon {
			retry.Sleep(ctx, reportSoon)
		} else {
			retry.Sleep(ctx, reportEvery)
		}
	}
}

// restart restarts mysqld. If it does not start with settings that are on trial, it gets its former ones.
func (r *Restarter) restart(ctx context.Context, onTrial bool) error {
	defer r.trial.end()
	_ = advanceExpiry(r.DataDir) // the confirmation may just have persisted something. KeepExpiry logs a failure
	err := runRestartCommand(ctx, r.pid, r.argv)
	if err != nil && onTrial && proc.hasExited(r.pid) {
		return r.trial.takeBack(ctx, r.unit, r.argv)
	}
	return err
}

// pollLeader sends the report to the leading watcher, and asks it to confirm a new restart request. The result is Confirmed only if the
// restart may begin at once.
func (r *Restarter) pollLeader(ctx context.Context, report api.RestartReport) (order api.RestartOrder, err error) {
	if report.UUID, err = datadir.ServerUUID(r.DataDir); err != nil {
		return order, err
	}
	order, err = r.Leader.ReportRestart(ctx, report)
	if order.Confirmed = false; err != nil || order.Order == 0 || order.Order == report.Last || report.Unable != "" {
		return order, err
	}
	if r.trial.order != order.Order { // the confirmation persists new settings, and may be repeated
		r.trial.end()
		r.trial = beginTrial(order.Order, r.pid)
	}
	report.Confirm = order.Order
	asked := time.Now()
	order, err = r.Leader.ReportRestart(ctx, report)
	order.Confirmed = order.Confirmed && err == nil && order.Order == report.Confirm && r.mysqldStillRuns() &&
		time.Since(asked) < confirmationTTL
	return order, err
}

// mysqldStillRuns reports whether the mysqld that was found last still runs in the data directory.
func (r *Restarter) mysqldStillRuns() bool {
	dir, err := os.Stat(r.DataDir)
	if err != nil || r.pid == 0 {
		return false
	}
	serves, _ := datadir.IsMysqldIn(proc.path(r.pid, ""), dir)
	return serves
}

// runningPID returns the process ID of mysqld, also of one that cannot be restarted, or 0.
func (r *Restarter) runningPID() int {
	if r.mysqldStillRuns() {
		return r.pid
	}
	return r.found
}

// locateMysqld records mysqld's process ID and restart command, or returns why it cannot be restarted.
func (r *Restarter) locateMysqld(ctx context.Context) error {
	if r.mysqldStillRuns() {
		return nil
	}
	r.pid = 0
	pid, err := proc.findMysqld(r.DataDir)
	switch r.found, r.unit = pid, ""; {
	case err != nil:
		return err
	case pid == 0:
		return fmt.Errorf("no mysqld runs in %s. If the server is up, correct the guard's --datadir", r.DataDir)
	case r.Command != "":
		r.pid, r.argv = pid, []string{"/bin/sh", "-c", r.Command}
		return nil
	}
	unit, err := proc.systemdUnit(ctx, pid)
	if err != nil {
		return fmt.Errorf("%w: start the guard with --restart-command COMMAND", err)
	}
	// This starts no server that somebody has stopped, and overrides no stop that has begun.
	r.unit = unit
	r.pid, r.argv = pid, []string{"systemctl", "try-restart", "--job-mode=fail", "--no-ask-password", "--", unit}
	return nil
}

// systemdUnit returns the systemd service whose main process this is. A mysqld that was started from a shell or by cron is in
// the control group of another service, which must not be restarted.
func (p procFS) systemdUnit(ctx context.Context, pid int) (string, error) {
	groups, err := os.ReadFile(p.path(pid, "cgroup"))
	if err != nil {
		return "", err
	}
	unit := ""
	for line := range strings.Lines(string(groups)) {
		line = strings.TrimSpace(line)
		if (strings.HasPrefix(line, "0::") || strings.Contains(line, ":name=systemd:")) && strings.HasSuffix(line, ".service") {
			unit = path.Base(line)
		}
	}
	if unit == "" {
		return "", fmt.Errorf("mysqld (process %d) does not run as a systemd service", pid)
	}
	ctx, cancel := context.WithTimeout(ctx, showTimeout)
	defer cancel()
	main, err := exec.CommandContext(ctx, "systemctl", "show", "--property=MainPID", "--value", "--", unit).Output()
	if err != nil {
		return "", fmt.Errorf("systemctl show %s: %w", unit, err)
	}
	if strings.TrimSpace(string(main)) != strconv.Itoa(pid) {
		return "", fmt.Errorf("mysqld (process %d) is not the main process of %s", pid, unit)
	}
	return unit, nil
}

// runRestartCommand runs argv, the restart command, and returns nil once the old mysqld (pid) has ended or is shutting down. The end of ctx
// does not interrupt the command, which would leave the server stopped.
func runRestartCommand(ctx context.Context, pid int, argv []string) error {
	output, err := os.CreateTemp("", "failoverd-restart-") // not a pipe: a mysqld that the command starts may inherit it
	if err != nil {
		return err
	}
	defer output.Close()
	_ = os.Remove(output.Name())
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Run(); err != nil {
		size, _ := output.Seek(0, io.SeekEnd)
		said, _ := io.ReadAll(io.NewSectionReader(output, max(0, size-maxOutputBytes), maxOutputBytes))
		return fmt.Errorf("%w: %s", err, strings.Join(strings.Fields(string(said)), " "))
	}
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	for !proc.hasExited(pid) {
		if listens, err := proc.listensOnTCP(pid); err == nil && !listens {
			return nil
		}
		if !retry.Sleep(ctx, reportSoon) {
			return errors.New("the restart command succeeded, but the same mysqld still runs: check --restart-command")
		}
	}
	return nil
}
