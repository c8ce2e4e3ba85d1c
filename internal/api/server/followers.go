package server

import (
	"context"
	"net"
	"net/http"
	"strconv"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/webservers"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/pki"
)

// maxReport is the size limit of a web server's report.
const maxReport = 256 << 10

// reportFollower takes a web server's report of the config that it uses.
func (h *handler) reportFollower(_ context.Context, c *call, ask wire.Report) (any, error) {
	return api.Ack{OK: true}, h.Control.ReportFollower(c.caller(), followerID(c.request, ask.ID), ask)
}

// listFollowers lists the followers and the config that each uses.
func (h *handler) listFollowers(_ context.Context, c *call) (any, error) {
	query := c.request.URL.Query()
	return h.Control.FollowersFor(c.caller(), query.Get("product"), query.Get("brief") == "1"), nil
}

// trackFollowers wraps the handler that serves the published config. It records which version each polling web server has.
func (h *handler) trackFollowers(feed http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		has, err := strconv.ParseUint(query.Get("after"), 10, 64)
		if err == nil && query.Has("wait") && pki.Role(r.TLS) != pki.RoleViewer { // a request without wait is not from a follower
			who := followerID(r, r.Header.Get(wire.IDHeader))
			h.Control.WebServers.RecordPoll(who, query["product"], has, h.Now())
			end := h.Control.WebServers.BeginPoll(who)
			defer func() { end(r.Context().Err() != nil, h.Now()) }()
		}
		feed.ServeHTTP(w, r)
	})
}

// followerID identifies the web server that sent r by its certificate, its address and id, the ID that it reports for itself.
func followerID(r *http.Request, id string) webservers.FollowerID {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	return webservers.FollowerID{Name: pki.Subject(r.TLS), Host: host, ID: id}
}
