package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// PollEvery is how often the leader is asked while a command waits.
const PollEvery = 300 * time.Millisecond

// LeaderWait describes a command's wait for work that the leader does.
type LeaderWait struct {
	// Work names the work, such as "the rolling restart". Hint tells the user how to go on if the command ends before the work does.
	Work, Hint string
	// Every is the pause between two polls. A long poll needs none.
	Every time.Duration
	// Limit is the timeout. It counts from the start of the wait or, if SinceProgress is true, from the last progress.
	Limit         time.Duration
	SinceProgress bool
	// Silence is how long polls may keep failing. 0 means leaderTimeout.
	Silence time.Duration

	// WaitsFor is what the work waits for, as the last poll has set it.
	WaitsFor string
	Line     *ProgressLine // displays WaitsFor
	progress *idleTimeout  // expires after Limit
}

// PollResult tells await how to go on after a poll.
type PollResult int

const (
	// Pending asks for another poll after the pause. With an error, the poll got no answer.
	Pending PollResult = iota
	// PollAgain asks for another poll at once, even if the limit is over.
	PollAgain
	// Ended ends the wait with the poll's error, or with nil.
	Ended
)

// PendingIfRetryable classifies the error of a poll: pending (poll again) if no leader was reachable, and ended otherwise.
func PendingIfRetryable(err error) (PollResult, error) {
	if api.IsRetryable(err) {
		return Pending, err
	}
	return Ended, err
}

// Await calls poll until the work has ended. It fails with exit code 4 after Ctrl-C, when no leader answers, or at the timeout.
func (c *Kit) Await(ctx context.Context, w *LeaderWait, poll func() (PollResult, error)) error {
	w.Line, w.progress = c.NewProgressLine(), NewIdleTimeout(w.Limit)
	defer w.Line.End()
	for answers := NewIdleTimeout(cmp.Or(w.Silence, c.Limit(leaderTimeout))); ; {
		result, err := poll()
		if err == nil {
			answers.Reset()
		}
		switch {
		case result == Ended && (err == nil || ctx.Err() == nil):
			return err
		case ctx.Err() != nil:
			return w.unfinishedf("interrupted before the end of %s", w.Work)
		case result == PollAgain:
			continue
		case err != nil && (answers.Expired() || w.progress.Expired()):
			return w.noAnswerError(ctx, err)
		case err != nil:
			w.Line.Show("waiting: " + err.Error())
		case w.progress.Expired():
			return w.timeoutError()
		}
		retry.Sleep(ctx, w.Every)
	}
}

// NoteProgress restarts the timeout, because the awaited work has made progress.
func (w *LeaderWait) NoteProgress() { w.progress.Reset() }

// Show displays on the progress line what the work is waiting for.
func (w *LeaderWait) Show(waitsFor string) {
	w.WaitsFor = waitsFor
	w.Line.Show(waitsFor)
}

// PrintWaiting prints what the work waits for on a line of its own, if that has changed.
func (c *Kit) PrintWaiting(w *LeaderWait, waitsFor string) {
	if w.Line.End(); waitsFor != w.WaitsFor {
		c.Say("  … ", waitsFor)
	}
	w.WaitsFor = waitsFor
}

// noAnswerError returns the error of a wait whose polls keep failing. A poll's own ExitError is returned unchanged.
func (w *LeaderWait) noAnswerError(ctx context.Context, err error) error {
	if own, is := errors.AsType[*ExitError](err); is {
		return own
	}
	cause := ToExitError(ctx, err)
	unknown := w.unfinishedf("the outcome of %s is unknown: %s", w.Work, cause.Message)
	unknown.Reasons = cause.Reasons
	return unknown
}

// timeoutError returns the error of a wait that has timed out.
func (w *LeaderWait) timeoutError() error {
	state := "is not finished after"
	if w.SinceProgress {
		state = "has got no further for"
	}
	return w.unfinishedf("%s %s %s%s", w.Work, state, w.Limit, strings.TrimSuffix(": "+w.WaitsFor, ": "))
}

// unfinishedf returns an error with exit code 4 (not finished) and the wait's hint.
func (w *LeaderWait) unfinishedf(format string, args ...any) *ExitError {
	return Exitf(ExitUnknown, format, args...).WithHint("%s", w.Hint)
}

// RetryUpTo calls try until it returns again = false or limit has passed, and returns its last error. It is for temporary refusals.
func (c *Kit) RetryUpTo(ctx context.Context, limit time.Duration, try func(*ProgressLine) (again bool, err error)) error {
	line := c.NewProgressLine()
	defer line.End()
	for end := time.Now().Add(limit); ; {
		if again, err := try(line); !again || time.Now().After(end) {
			return err
		}
		if !retry.Sleep(ctx, PollEvery) {
			return ctx.Err()
		}
	}
}

// HasCode reports whether err is an API error with one of the codes.
func HasCode(err error, codes ...api.Code) bool {
	answer, is := errors.AsType[*api.Error](err)
	return is && slices.Contains(codes, answer.Code)
}
