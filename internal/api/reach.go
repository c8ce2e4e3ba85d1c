package api

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"
)

// reachTimeout is how long a watcher may take for a sign of life.
const reachTimeout = 2 * time.Second

// WithReach returns s with the presence of those watchers of which it knows nothing, as seen from here. Only a leader hears all watchers.
func (c *Client) WithReach(ctx context.Context, s Status) Status {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	s.Watchers = slices.Clone(s.Watchers)
	var all sync.WaitGroup
	for i, w := range s.Watchers {
		if s.PresenceOf(w) != PresenceUnknown || w.API == "" {
			continue
		}
		all.Go(func() {
			if s.Watchers[i].Presence = PresenceSilent; c.responds(ctx, strings.TrimSuffix(w.API, "/")+"/livez") {
				s.Watchers[i].Presence = PresenceAnswers
			}
		})
	}
	all.Wait()
	return s
}
