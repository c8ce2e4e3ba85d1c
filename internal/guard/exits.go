package guard

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/api"
)

// killedPID is the mysqld that this guard has killed last.
var killedPID atomic.Int64

// exitWatch finds out why one process has ended.
type exitWatch struct {
	process api.Process
	// pid, unit and log are those of the process that was last seen to run, when log had logSize bytes.
	pid       int
	unit, log string
	logSize   int64
	seen      time.Time
	// looks is how often the journal is still to be read: systemd writes to it a moment after the process has gone.
	looks int
	last  *api.Exit
}

// look notes an end of the process that was seen last. running is the present one, or 0.
func (w *exitWatch) look(ctx context.Context, running int, unit string) {
	if w.pid != 0 && w.pid != running && w.looks == 0 {
		w.looks = 3
	}
	if w.looks > 0 {
		exit := w.explain(ctx)
		if w.looks--; exit == nil && w.looks > 0 {
			return
		}
		w.last, w.pid, w.looks = exit, 0, 0
	}
	if running != 0 {
		if w.last != nil && !w.last.IsFault() { // it would be taken for the reason of the next outage
			w.last = nil
		}
		w.pid, w.unit, w.log, w.seen = running, unit, "", time.Now()
		if info, err := os.Stat(proc.path(running, "fd/2")); err == nil && info.Mode().IsRegular() { // mysqld's error log
			w.log, _ = os.Readlink(proc.path(running, "fd/2"))
			w.logSize = info.Size()
		}
	}
}

// explain asks systemd's journal, and the error log. It returns nil if neither tells.
func (w *exitWatch) explain(ctx context.Context) *api.Exit {
	var exit api.Exit
	if w.unit != "" {
		exit = exitInJournal(readJournal(ctx, w.unit, w.seen))
	}
	if logged := exitInErrorLog(readFrom(w.log, w.logSize)); logged.Cause != "" && (exit.Cause == "" || exit.Cause == api.Failed) {
		exit.Cause, exit.Detail = logged.Cause, logged.Detail
	}
	if w.pid != 0 && killedPID.Load() == int64(w.pid) {
		exit.Cause, exit.Detail = api.KilledByGuard, ""
	}
	if exit.Cause == "" {
		return nil
	}
	exit.Process, exit.At, exit.Unit, exit.Log = w.process, cmp.Or(exit.At, time.Now().UTC()).Truncate(time.Second), w.unit, w.log
	return &exit
}

// dumpUnit is the dump service's, and dumpConfig exists where that is set up.
const dumpUnit, dumpConfig = "failoverd-dump.service", "/etc/failoverd/dump.yaml"

// lookAtDumpService asks systemd only while it knows of no process that runs. A service that fails at each start is never seen to run.
func (w *exitWatch) lookAtDumpService(ctx context.Context) {
	running := w.pid
	if running == 0 || proc.hasExited(running) {
		if _, err := os.Stat(dumpConfig); err != nil {
			return
		}
		running, _ = strconv.Atoi(unitProperty(ctx, dumpUnit, "MainPID"))
	}
	if w.look(ctx, running, dumpUnit); running == 0 && w.looks == 0 && time.Since(w.seen) > 8*time.Second {
		w.unit = dumpUnit
		w.last, w.seen = cmp.Or(w.explain(ctx), w.last), time.Now()
	}
}

func unitProperty(ctx context.Context, unit, name string) string {
	ctx, cancel := context.WithTimeout(ctx, showTimeout)
	defer cancel()
	value, _ := exec.CommandContext(ctx, "systemctl", "show", "--property="+name, "--value", "--", unit).Output() // none is unknown
	return strings.TrimSpace(string(value))
}

// readJournal returns the last entries of a unit since a time, at most an hour ago, as lines of JSON.
func readJournal(ctx context.Context, unit string, since time.Time) []byte {
	ctx, cancel := context.WithTimeout(ctx, showTimeout)
	defer cancel()
	entries, _ := exec.CommandContext(ctx, "journalctl", "--no-pager", "--output=json", "--lines=200", "--unit="+unit,
		"--since=@"+strconv.FormatInt(max(since.Unix(), time.Now().Add(-time.Hour).Unix()), 10)).Output() // without them the cause is unknown
	return entries
}

// The MESSAGE_IDs of systemd's catalog (sd-messages.h).
const (
	unitStarted     = "39f53479d3a045ac8e11786248231fbf"
	unitStopping    = "de5b426a63be47a7b6ac3eaac82e2f6f"
	unitSucceeded   = "7ad2d189f7e94e70a38c781354912448"
	unitProcessExit = "98e322203f7a4ed290d09fe03c09fe15"
	unitOutOfMemory = "fe6faa94e7774663a0da52717891d8ef"
)

// exitInJournal returns the last end of a unit's main process that the entries tell of.
func exitInJournal(entries []byte) (exit api.Exit) {
	stopping, outOfMemory, lastError := false, false, ""
	for line := range bytes.Lines(entries) {
		var e struct {
			ID      string `json:"MESSAGE_ID"`
			Message string `json:"MESSAGE"`
			Command string `json:"COMMAND"`
			Code    string `json:"EXIT_CODE"`
			Status  string `json:"EXIT_STATUS"`
			Micros  int64  `json:"__REALTIME_TIMESTAMP,string"`
		}
		_ = json.Unmarshal(line, &e) // a message that is not UTF-8 is an array
		now := api.Exit{At: time.UnixMicro(e.Micros).UTC()}
		switch {
		case e.ID == unitStarted:
			stopping, outOfMemory = false, false
		case e.ID == unitStopping:
			stopping = true
		case e.ID == unitOutOfMemory:
			if outOfMemory = true; exit.Cause == api.Killed && now.At.Sub(exit.At) < time.Second { // either may come first
				exit.Cause = api.OutOfMemory
			}
		case e.ID == unitSucceeded:
			now.Cause = api.Stopped
		case e.ID != unitProcessExit || e.Command != "ExecStart":
			if text, is := strings.CutPrefix(e.Message, "failoverd: "); is {
				lastError = text
			} else if text, is := strings.CutPrefix(e.Message, "fatal error: "); is { // of Go's runtime
				lastError = text
			}
		case stopping:
			now.Cause = api.Stopped
		case outOfMemory:
			now.Cause = api.OutOfMemory
		case e.Code == "exited":
			now.Cause, now.Detail = api.Failed, cmp.Or(lastError, "status "+e.Status)
		case e.Status == "9":
			now.Cause = api.Killed
		default:
			now.Cause, now.Detail = api.Crashed, "signal "+e.Status
		}
		if now.Cause != "" {
			exit, lastError = now, ""
		}
	}
	return exit
}

// readFrom returns what was appended to a log after it had so many bytes, up to a limit.
func readFrom(path string, size int64) []byte {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	text, _ := io.ReadAll(io.NewSectionReader(file, size, 256<<10)) // a part of it serves too
	return text
}

// exitPattern takes nothing of a crash report that may hold a client's values.
var exitPattern = regexp.MustCompile(`(Assertion failure: [\w.]+:\d+)|mysqld got (signal \d+)|(: Shutdown complete)`)

// exitInErrorLog returns the first end that lines of mysqld's error log tell of.
func exitInErrorLog(text []byte) api.Exit {
	switch found := exitPattern.FindSubmatch(text); {
	case found == nil:
		return api.Exit{}
	case found[3] != nil:
		return api.Exit{Cause: api.Stopped}
	default:
		return api.Exit{Cause: api.Crashed, Detail: string(found[1]) + string(found[2])}
	}
}
