package server

import (
	"context"
	"net"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
)

// Members lists and changes the members of the Raft cluster. A failed change has no effect, unless the error is api.ErrUnknownOutcome.
type Members interface {
	// Watchers returns the members.
	Watchers() []api.Watcher
	// Join adds a watcher as a voter.
	Join(ctx context.Context, id, raft string) error
	// Remove takes a watcher out of the cluster.
	Remove(ctx context.Context, id string) error
	// Transfer hands the leadership to a watcher, or to any other if to is empty.
	Transfer(ctx context.Context, to string) error
}

// addWatcher adds a watcher to the cluster.
func (h *handler) addWatcher(ctx context.Context, _ *call, ask api.JoinRequest) (any, error) {
	if ask.ID == "" {
		return nil, api.BadRequestf("id is missing: the new watcher's")
	}
	if _, port, err := net.SplitHostPort(ask.Raft); err != nil || port == "" {
		return nil, api.BadRequestf("raft: %q is not host:port", ask.Raft)
	}
	return api.Ack{OK: true}, h.Members.Join(ctx, ask.ID, ask.Raft)
}

// removeWatcher removes a watcher from the cluster.
func (h *handler) removeWatcher(ctx context.Context, c *call) (any, error) {
	id := c.request.PathValue("id")
	if err := h.checkWatcherExists(id); err != nil {
		return nil, err
	}
	return api.Ack{OK: true}, h.Members.Remove(ctx, id)
}

// transferLeadership gives the Raft leadership to another watcher.
func (h *handler) transferLeadership(ctx context.Context, _ *call, ask api.TransferRequest) (any, error) {
	if ask.To != "" {
		if err := h.checkWatcherExists(ask.To); err != nil {
			return nil, err
		}
	}
	return api.Ack{OK: true}, h.Members.Transfer(ctx, ask.To)
}

// checkWatcherExists returns a NotFound error unless the cluster has a watcher with this ID.
func (h *handler) checkWatcherExists(id string) error {
	if slices.ContainsFunc(h.Members.Watchers(), func(w api.Watcher) bool { return w.ID == id }) {
		return nil
	}
	return &api.Error{Code: api.NotFound, Message: "there is no watcher " + id, Help: "\"failoverd watchers\" lists them"}
}
