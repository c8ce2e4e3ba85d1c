package console

import (
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Verdict formats a verdict as the name of the matching rule, followed by the server if it names one.
func Verdict(v topology.Verdict) string {
	if v.Server == "" {
		return string(v.Rule)
	}
	return string(v.Rule) + " " + v.Server
}

// Action returns the display name of an automatic action, such as a failover. The history uses the same name.
func Action(a topology.Action) string { return promote.Plan{Kind: promote.Kind(a)}.Name() }

// VerdictStyle returns the colour of a verdict: good if no action is needed, bad for a failover, alert, fence or quarantine, else warn.
func VerdictStyle(v topology.Verdict) Style {
	switch v.Action {
	case topology.None:
		return Good
	case topology.Failover, topology.Alert, topology.Fence, topology.Quarantine:
		return Bad
	}
	return Warn
}

// Progress describes a running plan, such as a failover, and its current step in one line.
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
		text += fmt.Sprintf(": step %d of %d, %s", open.Next+1, len(steps), DescribeStep(steps[open.Next].String()))
	}
	return text
}

// Waiting formats what a running plan waits for, with the prefix "waiting: ". It omits the prefix if nothing is wrong and the step only
// takes time. underway or the text says so.
func Waiting(waiting string, underway bool) string {
	// What follows is why the server cannot be asked, which goes by itself.
	text, _, ok := strings.Cut(waiting, ": "+topology.ErrUnderway.Error())
	if underway || ok {
		return StepCause(text)
	}
	return "waiting: " + StepCause(waiting)
}

// DescribeDurability describes whether acknowledged writes are on the acker's disk or only in its memory ("" if unknown).
func DescribeDurability(p topology.Promise) string {
	switch p {
	case topology.OnDisk:
		return "acknowledged writes are on the disks of master and replica (sync_relay_log = 1)"
	case topology.InMemory:
		return "acknowledged writes are on the master's disk and with a running replica"
	}
	return ""
}

// DescribeCatchingUp returns a status sentence for each thing that failoverd does because a server lags. throttleMicros is the delay of the
// master's commits, and throttlePaused is true while that pauses. relaxed names the servers that may skip their syncs.
func DescribeCatchingUp(throttleMicros int64, throttlePaused bool, relaxed []string) (sentences []string) {
	for _, name := range relaxed {
		sentences = append(sentences, name+" has fallen behind, and catches up without a sync for each commit")
	}
	switch {
	case throttleMicros > 0:
		sentences = append(sentences,
			fmt.Sprintf("flow control delays commits by %.1f ms, so that the candidate keeps up", float64(throttleMicros)/1000))
	case throttlePaused:
		sentences = append(sentences, "flow control pauses for a minute, because its delay of commits made sessions back up at the master")
	}
	return sentences
}

// RoughDuration formats milliseconds roughly, such as "~3s", so that a page does not change with every refresh.
func RoughDuration(ms int64) string {
	if ms < 1000 {
		return "<1s"
	}
	return "~" + (time.Duration(ms) * time.Millisecond).Round(time.Second).String()
}
