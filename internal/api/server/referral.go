package server

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
)

// confirmTimeout is how long a read waits for a majority to confirm the leadership.
const confirmTimeout = time.Second

// handleOrRedirect reports whether this watcher should handle the request itself; the argument to says which watcher answers the route.
// When it returns false, it has already written the response: a redirect to the leader, or a NoQuorum error.
func (h *handler) handleOrRedirect(w http.ResponseWriter, r *http.Request, to answeredBy) bool {
	reads := !isMutating(r.Method) // a change is confirmed by its commit
	if to == here || (to == leaderFirst && r.URL.Query().Get("local") == "1") ||
		(h.Node.IsLeader() && (!reads || h.confirmLeadership(r.Context()))) {
		return true
	}
	id, url := h.Node.Leader()
	another := id != "" && id != h.Node.ID()
	if another && url != "" {
		w.Header().Set("Location", strings.TrimSuffix(url, "/")+r.URL.RequestURI())
		w.WriteHeader(http.StatusTemporaryRedirect)
		return false
	}
	if reads {
		h.addPeerHeaders(w)
	}
	switch {
	case to == leaderFirst && !h.Node.IsLeader(): // one that takes itself for the leader would show its old verdicts
		w.Header().Set(api.LeaderlessHeader, h.Node.ID())
		return true
	case another:
		writeError(w, api.Errorf(api.NoQuorum, "watcher %s leads, and %s has not heard the address of its API", id, h.Node.ID()).
			WithHelp("give its address too, with --endpoints"))
		return false
	}
	writeError(w, &api.Error{Code: api.NoQuorum, Message: "no watcher leads at the moment, nothing was changed", Help: api.HelpNoQuorum})
	return false
}

// confirmLeadership reports whether a majority still accepts this watcher as the leader. One that was frozen or cut off may be deposed.
func (h *handler) confirmLeadership(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	err := h.Node.Confirm(ctx)
	if err != nil && ctx.Err() != nil { // a slow disk holds the question up, but not the heartbeats
		return api.Status{Watcher: h.Node.ID(), Leads: true, Watchers: h.Members.Watchers()}.Answering().Majority()
	}
	return err == nil
}

// addPeerHeaders adds the other watchers' URLs to the response, so that the client can try them.
func (h *handler) addPeerHeaders(w http.ResponseWriter) {
	for _, peer := range h.Members.Watchers() {
		if peer.ID != h.Node.ID() && peer.API != "" {
			w.Header().Add(api.PeersHeader, strings.TrimSuffix(peer.API, "/"))
		}
	}
}
