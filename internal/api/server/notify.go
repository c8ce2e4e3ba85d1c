package server

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/metrics"
)

// Notifier sends incident notifications to the configured receivers.
type Notifier interface {
	// Names returns the names of the receivers.
	Names() []string
	// Test sends a test message to the named targets.
	Test(ctx context.Context, names []string) []api.Delivery
	metrics.Notifier
}

// testNotify sends a test notification to the receiver ask.Target, or to all receivers if that is empty. A receiver that only other
// watchers have fails the test.
func (h *handler) testNotify(ctx context.Context, c *call, ask api.TestRequest) (any, error) {
	var own []string
	if h.Notifier != nil {
		own = h.Notifier.Names()
	}
	names, missingAt := slices.Clone(own), map[string][]string{}
	for _, r := range h.Control.Receivers(c.caller()) {
		if missingAt[r.Name] = r.MissingAt; !slices.Contains(names, r.Name) {
			names = append(names, r.Name)
		}
	}
	switch {
	case len(names) == 0:
		return nil, api.Errorf(api.Refused, "%s leads and has no receivers of messages", h.Node.ID()).
			WithHelp("\"failoverd notify add\" adds one")
	case ask.Target != "" && !slices.Contains(names, ask.Target):
		return nil, api.Errorf(api.NotFound, "there is no receiver %q: there are %s", ask.Target, strings.Join(names, ", ")).
			WithHelp("\"failoverd notify add\" adds one")
	case ask.Target != "":
		names = []string{ask.Target}
	}
	var all []api.Delivery
	if own = slices.DeleteFunc(own, func(name string) bool { return !slices.Contains(names, name) }); len(own) > 0 {
		all = h.Notifier.Test(ctx, own)
	}
	for _, name := range names[len(own):] {
		all = append(all, api.Delivery{Target: name, Error: fmt.Sprintf("%s leads, and does not have it", h.Node.ID())})
	}
	for i := range all {
		all[i].MissingAt = missingAt[all[i].Target]
	}
	return all, nil
}

// getSettings returns what the other watchers compare with their own settings.
func (h *handler) getSettings(context.Context, *call) (any, error) {
	if h.Settings != nil {
		if settings, known := h.Settings(); known {
			return settings, nil
		}
	}
	return nil, api.Errorf(api.Refused, "%s has not read its hooks yet", h.Node.ID())
}
