package console

import (
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Verdict names the rule that fits a chain, and the server that it is about.
func Verdict(v topology.Verdict) string {
	if v.Server == "" {
		return string(v.Rule)
	}
	return string(v.Rule) + " " + v.Server
}

// Action names what a rule asks for, as the history names the plan that does it.
func Action(a topology.Action) string { return promote.Plan{Kind: promote.Kind(a)}.Name() }

// VerdictStyle is good when nothing is to be done, and bad when the chain lost something.
func VerdictStyle(v topology.Verdict) Style {
	switch v.Action {
	case topology.None:
		return Good
	case topology.Failover, topology.Alert, topology.Fence, topology.Quarantine:
		return Bad
	}
	return Warn
}

// Progress says how far an open plan is.
func Progress(open promote.Progress) string {
	text := fmt.Sprintf("plan %d, %s", open.Plan.ID, open.Plan.Name())
	if open.Plan.From != "" {
		text += fmt.Sprintf(" %s → %s", open.Plan.From, open.Plan.Target)
	}
	if open.Undoing {
		text += " (taken back: " + open.AbortWhy + ")"
	}
	steps := open.Steps()
	if open.Next < len(steps) {
		text += fmt.Sprintf(": step %d of %d, %s", open.Next+1, len(steps), PlainStep(steps[open.Next].String()))
	}
	return text
}

// Waiting distinguishes a step that only takes time from one that waits for a server. A watcher of the first release
// shows this only in the text.
func Waiting(waiting string, underway bool) string {
	// What follows is why the server cannot be asked, which goes by itself.
	text, _, ok := strings.Cut(waiting, ": "+promote.ErrUnderway.Error())
	if underway || ok {
		return Cause(text)
	}
	return "waiting: " + Cause(waiting)
}

// Promise says where an acknowledged write is, empty when that is not known.
func Promise(p topology.Promise) string {
	switch p {
	case topology.OnDisk:
		return "acknowledged writes are on the disks of master and acker (sync_relay_log = 1)"
	case topology.InMemory:
		return "acknowledged writes are on the master's disk and with a running acker"
	}
	return ""
}

// Throttle says that commits are delayed by so many microseconds, and why.
func Throttle(micros int64) string {
	return fmt.Sprintf("flow control delays commits by %.1f ms, so that the candidate keeps up", float64(micros)/1000)
}

// Estimate is a time in milliseconds that is only roughly known, so that a page does not change with every refresh.
func Estimate(ms int64) string {
	if ms < 1000 {
		return "<1s"
	}
	return "~" + (time.Duration(ms) * time.Millisecond).Round(time.Second).String()
}
