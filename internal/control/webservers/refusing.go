package webservers

import (
	"cmp"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/printable"
)

// unconfirmedVersion is a config version that was sent to a web server, which has not yet confirmed that it uses the version.
type unconfirmedVersion struct {
	version   uint64
	since, at time.Time // when the version was first sent, and when the web server last polled
}

// rejectingAfter is how long a web server may keep polling with an old config, after it was sent a newer one, until it counts as
// rejecting the newer one. The delay is needed because a single repeated poll may only mean that a response was lost.
const rejectingAfter = time.Minute

// isRejected reports whether the web server rejects this config version: rejectingAfter has passed, and it still polls with an older one.
func (o unconfirmedVersion) isRejected(now time.Time) bool {
	return o.version > 0 && o.at.Sub(o.since) >= rejectingAfter && now.Sub(o.at) <= rejectingAfter
}

// RecordPoll notes a web server's poll for the config of these products, to detect a rejected config. has is the config version that the
// web server uses.
func (w *Tracker) RecordPoll(who FollowerID, products []string, has uint64, now time.Time) {
	if w.feed == nil {
		return
	}
	newest := w.feed.Since(products)
	if newest == 0 {
		return
	}
	who.ID = printable.Reason(who.ID)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.recordNewVersion(now)
	was := w.states[who]
	switch {
	case was != nil && has < was.unconfirmed.version && now.Sub(was.unconfirmed.at) <= rejectingAfter: // it asks again for the same version
		was.unconfirmed.at = now
	case has < newest:
		w.stateOf(who).unconfirmed = unconfirmedVersion{newest, now, now}
	case was != nil:
		was.unconfirmed = unconfirmedVersion{}
	}
}

// Refusing returns the web servers that reject the newest config, sorted by name.
func (w *Tracker) Refusing(now time.Time) []api.Refusing {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dropSilent(now)
	var out []api.Refusing
	for who, r := range w.states {
		if r.unconfirmed.isRejected(now) {
			out = append(out, api.Refusing{Name: who.Name, Host: who.Host, Since: r.unconfirmed.since})
		}
	}
	slices.SortFunc(out, func(one, other api.Refusing) int {
		return cmp.Or(cmp.Compare(one.Name, other.Name), cmp.Compare(one.Host, other.Host))
	})
	return out
}
