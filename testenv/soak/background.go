package soak

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/soak/twin"
)

const (
	// attention is how long a person watches some work before they go on in another terminal.
	attention = 4 * time.Second
	// retryEvery is how soon they try again.
	retryEvery = 3 * time.Second
)

// task is a piece of work that can be repeated.
type task func(context.Context) error

// background is the work that goes on beside a round's next steps.
type background struct {
	// spawn runs a function until the round ends.
	spawn func(func(context.Context))
	// unfinished counts the work that has begun and not ended.
	unfinished atomic.Int32
	// These are closed when the DBA's latest statements, change of settings and undo are through. They are nil before the first.
	lastIntent, lastSetting, lastUndo <-chan struct{}
}

func (b *background) startBackground(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	b.spawn = func(work func(context.Context)) { all.Go(func() { work(ctx) }) }
	return func() {
		cancel()
		all.Wait()
	}
}

// meanwhile does tasks one after the other, in the background. Each is tried until it succeeds, and the mending waits for the last.
func (r *round) meanwhile(what string, tasks ...task) <-chan struct{} {
	done, operation := make(chan struct{}), r.doing
	r.unfinished.Add(1)
	r.spawn(func(ctx context.Context) {
		defer close(done)
		defer r.unfinished.Add(-1)
		for _, t := range tasks {
			for err := t(ctx); err != nil; err = t(ctx) {
				r.notef("%s: not yet: %.300s", what, oneLine(err.Error()))
				if testenv.Pause(ctx, retryEvery) != nil {
					return
				}
			}
		}
		r.notef("%s: finished", what)
		r.prolong(operation)
	})
	r.afterwards(func(context.Context) error {
		select {
		case <-done:
			return nil
		default:
			return fmt.Errorf("%s is not finished", what)
		}
	})
	return done
}

// watch waits for work in the background, for as long as a person would.
func watch(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
	case <-time.After(attention):
	case <-ctx.Done():
	}
	return nil
}

// after returns the task of waiting for earlier work, if there is any.
func after(earlier <-chan struct{}) task {
	return func(ctx context.Context) error {
		if earlier == nil {
			return nil
		}
		select {
		case <-earlier:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func pauseFor(d time.Duration) task {
	return func(ctx context.Context) error { return testenv.Pause(ctx, d) }
}

// insistOn returns the task of a command that changes something. A refusal ends it. But once it may have changed a part, it is repeated
// until it succeeds, and then succeeded is called.
func (r *round) insistOn(line string, succeeded func()) task {
	begun := false
	return func(ctx context.Context) error {
		err := r.longCommand(ctx, wordsOf(line)...)
		switch {
		case err == nil:
			succeeded()
		case changedNothing(err) && !begun:
			r.skip(line, err)
			return nil
		}
		begun = true
		return err
	}
}

// intend has the DBA run statements at the master, after the earlier ones and until they are through. Then the twin gets them.
// Before that come the tasks.
func (r *round) intend(what string, statements []string, before ...task) <-chan struct{} {
	atMaster := func(ctx context.Context) error { return r.atMaster(ctx, statements...) }
	atTwin := func(ctx context.Context) error { return r.twin.Run(ctx, statements...) }
	r.lastIntent = r.meanwhile(what, append(before, after(r.lastIntent), atMaster, atTwin)...)
	return r.lastIntent
}

// atMaster runs statements as the DBA, at the server that the application writes to.
func (r *round) atMaster(ctx context.Context, statements ...string) error {
	ctx, cancel := context.WithTimeout(ctx, rescueAtMost)
	defer cancel()
	s, err := r.ground.writer(ctx)
	if err != nil {
		return err
	}
	return twin.Run(ctx, s, statements...)
}
