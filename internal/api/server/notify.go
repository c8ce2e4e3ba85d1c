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

// testNotify sends a test notification to the receiver ask.Target, or to all receivers if that is empty.
func (h *handler) testNotify(ctx context.Context, _ *call, ask api.TestRequest) (any, error) {
	var names []string
	if h.Notifier != nil {
		names = h.Notifier.Names()
	}
	help := "list receivers under \"notify\" in watcher.yaml, on every watcher"
	switch {
	case len(names) == 0:
		return nil, &api.Error{Code: api.Refused, Message: fmt.Sprintf("%s leads and has no receivers of messages", h.Node.ID()), Help: help}
	case ask.Target != "" && !slices.Contains(names, ask.Target):
		return nil, &api.Error{Code: api.NotFound, Message: fmt.Sprintf("there is no receiver %q: there are %s", ask.Target,
			strings.Join(names, ", ")), Help: help}
	case ask.Target != "":
		names = []string{ask.Target}
	}
	return h.Notifier.Test(ctx, names), nil
}
