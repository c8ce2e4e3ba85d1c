package webservers

import (
	"time"

	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/host/printable"
)

// A follower asks for the next config as soon as a poll ends. One that passes is gone when it has no poll open for this long.
const (
	// goneAfterHangUp holds when it has closed the connection, as the system does for a killed process.
	goneAfterHangUp = 3 * time.Second
	// goneAfterAnswer outlasts the backoff of a follower that refuses the config.
	goneAfterAnswer = 15 * time.Second
)

// BeginPoll notes that a web server waits for a config. Call end when that request is over; hungUp says that the web server ended it.
func (w *Tracker) BeginPoll(who FollowerID) (end func(hungUp bool, now time.Time)) {
	if !hosts.IsPassing(who.Name) {
		return func(bool, time.Time) {}
	}
	who.ID = printable.Reason(who.ID)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.polls[who]++
	return func(hungUp bool, now time.Time) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.polls[who]--; w.polls[who] == 0 {
			delete(w.polls, who)
		}
		if r := w.states[who]; r != nil && hungUp {
			r.nextPollBy = now.Add(goneAfterHangUp)
		} else if r != nil {
			r.nextPollBy = now.Add(goneAfterAnswer)
		}
	}
}

// hasPassed reports whether a web server that comes and goes is gone. The caller holds w.mu.
func (w *Tracker) hasPassed(who FollowerID, r *followerState, now time.Time) bool {
	return hosts.IsPassing(who.Name) &&
		(now.Sub(r.reportedAt) > followerSilenceTimeout || w.polls[who] == 0 && !r.nextPollBy.IsZero() && now.After(r.nextPollBy))
}
