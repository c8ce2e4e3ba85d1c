package main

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

// pollEvery is how often the leader is asked while a command waits.
const pollEvery = 300 * time.Millisecond

// leaderWait describes a command's wait for work that the leader does.
type leaderWait struct {
	// work names the work, such as "the rolling restart". hint tells the user how to go on if the command ends before the work does.
	work, hint string
	// every is the pause between two polls. A long poll needs none.
	every time.Duration
	// limit is the timeout. It counts from the start of the wait or, if sinceProgress is true, from the last progress.
	limit         time.Duration
	sinceProgress bool
	// silence is how long polls may keep failing. 0 means leaderTimeout.
	silence time.Duration

	// waitsFor is what the work waits for, as the last poll has set it.
	waitsFor string
	line     *progressLine // displays waitsFor
	progress *idleTimeout  // expires after limit
}

// pollResult tells await how to go on after a poll.
type pollResult int

const (
	// pending asks for another poll after the pause. With an error, the poll got no answer.
	pending pollResult = iota
	// pollAgain asks for another poll at once, even if the limit is over.
	pollAgain
	// ended ends the wait with the poll's error, or with nil.
	ended
)

// pendingIfRetryable classifies the error of a poll: pending (poll again) if no leader was reachable, and ended otherwise.
func pendingIfRetryable(err error) (pollResult, error) {
	if api.IsRetryable(err) {
		return pending, err
	}
	return ended, err
}

// await calls poll until the work has ended. It fails with exit code 4 after Ctrl-C, when no leader answers, or at the timeout.
func (c *cli) await(ctx context.Context, w *leaderWait, poll func() (pollResult, error)) error {
	w.line, w.progress = c.newProgressLine(), newIdleTimeout(w.limit)
	defer w.line.end()
	for answers := newIdleTimeout(cmp.Or(w.silence, c.limit(leaderTimeout))); ; {
		result, err := poll()
		if err == nil {
			answers.reset()
		}
		switch {
		case result == ended && (err == nil || ctx.Err() == nil):
			return err
		case ctx.Err() != nil:
			return w.unfinishedf("interrupted before the end of %s", w.work)
		case result == pollAgain:
			continue
		case err != nil && (answers.expired() || w.progress.expired()):
			return w.noAnswerError(ctx, err)
		case err != nil:
			w.line.show("waiting: " + err.Error())
		case w.progress.expired():
			return w.timeoutError()
		}
		retry.Sleep(ctx, w.every)
	}
}

// noteProgress restarts the timeout, because the awaited work has made progress.
func (w *leaderWait) noteProgress() { w.progress.reset() }

// show displays on the progress line what the work is waiting for.
func (w *leaderWait) show(waitsFor string) {
	w.waitsFor = waitsFor
	w.line.show(waitsFor)
}

// printWaiting prints what the work waits for on a line of its own, if that has changed.
func (c *cli) printWaiting(w *leaderWait, waitsFor string) {
	if w.line.end(); waitsFor != w.waitsFor {
		c.say("  … ", waitsFor)
	}
	w.waitsFor = waitsFor
}

// noAnswerError returns the error of a wait whose polls keep failing. A poll's own exitError is returned unchanged.
func (w *leaderWait) noAnswerError(ctx context.Context, err error) error {
	if own, is := errors.AsType[*exitError](err); is {
		return own
	}
	cause := toExitError(ctx, err)
	unknown := w.unfinishedf("the outcome of %s is unknown: %s", w.work, cause.message)
	unknown.reasons = cause.reasons
	return unknown
}

// timeoutError returns the error of a wait that has timed out.
func (w *leaderWait) timeoutError() error {
	state := "is not finished after"
	if w.sinceProgress {
		state = "has got no further for"
	}
	return w.unfinishedf("%s %s %s%s", w.work, state, w.limit, strings.TrimSuffix(": "+w.waitsFor, ": "))
}

// unfinishedf returns an error with exit code 4 (not finished) and the wait's hint.
func (w *leaderWait) unfinishedf(format string, args ...any) *exitError {
	return exitf(exitUnknown, format, args...).withHint("%s", w.hint)
}

// retryUpTo calls try until it returns again = false or limit has passed, and returns its last error. It is for temporary refusals.
func (c *cli) retryUpTo(ctx context.Context, limit time.Duration, try func(*progressLine) (again bool, err error)) error {
	line := c.newProgressLine()
	defer line.end()
	for end := time.Now().Add(limit); ; {
		if again, err := try(line); !again || time.Now().After(end) {
			return err
		}
		if !retry.Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
	}
}

// hasCode reports whether err is an API error with one of the codes.
func hasCode(err error, codes ...api.Code) bool {
	answer, is := errors.AsType[*api.Error](err)
	return is && slices.Contains(codes, answer.Code)
}
