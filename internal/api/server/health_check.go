package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/requests"
)

const (
	healthCheckPath = "/v1/products/{product}/servers/{server}/"
	throttlePath    = "/v1/products/{product}/throttle"
	// defaultThrottleLag is the replica lag that a throttle check tolerates unless the request gives a limit.
	defaultThrottleLag = time.Second
	// checkTimeout is shorter than the timeout of load balancers, so that they get the reason for a failure.
	checkTimeout = 1500 * time.Millisecond
	// relayedHeader names the watcher that relayed a health check. A relayed check is not relayed again.
	relayedHeader = "Failoverd-Relayed-By"
)

// healthChecks returns the routes that load balancers and online schema change tools poll. Other watchers relay them to the leader.
func (h *handler) healthChecks() []route {
	return []route{
		{"GET " + healthCheckPath + "writer", readers, here, checkTimeout, noBody[api.InRole](h.checkWriter),
			"Health check for load balancers: 200 if the server is the writable master, else 503."},
		{"GET " + healthCheckPath + "reader", readers, here, checkTimeout, noBody[api.InRole](h.checkReader).withQuery(query{
			"lag": "how old its data may be, such as 5s", "zone": "only in this zone"}),
			"Health check for load balancers: 200 if clients may read from the server, else 503."},
		{"GET " + throttlePath, readers, here, checkTimeout, noBody[api.Ack](h.checkThrottle).withQuery(query{
			"lag": "how far a replica may be behind, 1s unless given"}),
			"Throttle for gh-ost: 200 if the master is writable, no plan is open and no replica lags, else 503."},
	}
}

// asOptions turns a GET pattern into one for OPTIONS, which HAProxy uses by default.
func asOptions(pattern string) string {
	return http.MethodOptions + strings.TrimPrefix(pattern, http.MethodGet)
}

// Checks returns a handler for the read-only routes that need no client certificate: the health checks, /livez and /readyz.
func (a Handler) Checks() http.Handler {
	mux := http.NewServeMux()
	for _, r := range a.handler.healthChecks() {
		mux.Handle(r.pattern, a.handler.serveWithoutAuth(r))
		mux.Handle(asOptions(r.pattern), a.handler.serveWithoutAuth(r))
	}
	mux.HandleFunc("GET /livez", serveLivez)
	mux.HandleFunc("GET /readyz", a.handler.serveReadyz)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeError(w, api.Errorf(api.NotFound, "there is no %s %s here", r.Method, r.URL.Path).
			WithHelp("this address serves only health checks, such as /v1/products/shop/servers/db1/writer"))
	})
	return mux
}

// checkWriter answers a load balancer's health check. It succeeds only if the server in the path is the writable master.
func (h *handler) checkWriter(ctx context.Context, c *call) (any, error) {
	if _, err := c.parameters(); err != nil {
		return nil, err
	}
	if !h.Node.IsLeader() {
		return relayToLeader[api.InRole](ctx, h, c.request)
	}
	return h.Control.CheckWriter(ctx, c.product(), c.request.PathValue("server"))
}

// checkReader answers a load balancer's health check. It succeeds only if clients may read from the server in the path.
func (h *handler) checkReader(ctx context.Context, c *call) (any, error) {
	query, err := c.parameters("lag", "zone")
	if err != nil {
		return nil, err
	}
	var limits control.ReaderLimits
	if zone, given := query["zone"]; given {
		limits.Zone = &zone
	}
	if text, given := query["lag"]; given {
		lag, err := parseLag(text)
		if err != nil {
			return nil, err
		}
		limits.MaxLag = &lag
	}
	if !h.Node.IsLeader() {
		return relayToLeader[api.InRole](ctx, h, c.request)
	}
	return h.Control.CheckReader(ctx, c.product(), c.request.PathValue("server"), limits)
}

// checkThrottle answers the poll of an online schema change tool, such as gh-ost. It succeeds only if the tool may go on writing.
func (h *handler) checkThrottle(ctx context.Context, c *call) (any, error) {
	query, err := c.parameters("lag")
	if err != nil {
		return nil, err
	}
	maxLag := defaultThrottleLag
	if text, given := query["lag"]; given {
		if maxLag, err = parseLag(text); err != nil {
			return nil, err
		}
	}
	if !h.Node.IsLeader() {
		return relayToLeader[api.Ack](ctx, h, c.request)
	}
	return h.Control.CheckThrottle(ctx, c.product(), maxLag)
}

// parseLag reads the query parameter "lag".
func parseLag(text string) (time.Duration, error) {
	lag, err := time.ParseDuration(text)
	if err != nil || lag < 0 {
		return 0, api.BadRequestf("lag: %q is not a duration such as 5s or 1m", text)
	}
	return lag, nil
}

// relayToLeader forwards a health check to the leader and returns its answer. It fails with NoQuorum if the leader is unreachable.
func relayToLeader[Answer api.InRole | api.Ack](ctx context.Context, h *handler, r *http.Request) (any, error) {
	id, address := h.Node.Leader()
	unknown := func(format string, args ...any) error {
		return &api.Error{Code: api.NoQuorum, Message: fmt.Sprintf("%s does not lead and cannot know who has which role: ", h.Node.ID()) +
			fmt.Sprintf(format, args...), Help: api.HelpNoQuorum}
	}
	switch {
	case id == "" || id == h.Node.ID():
		return nil, unknown("no watcher leads at the moment")
	case h.Peers == nil || address == "" || r.Header.Get(relayedHeader) != "":
		return nil, unknown("%s leads", id)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(address, "/")+r.URL.RequestURI(), nil)
	if err != nil {
		return nil, requests.InternalError(err)
	}
	request.Header.Set(relayedHeader, h.Node.ID())
	response, err := h.Peers.Do(request)
	if err != nil {
		return nil, unknown("%s leads and does not answer: %v", id, errors.Unwrap(err))
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBody))
	if err != nil {
		return nil, unknown("%s leads and its answer broke off: %v", id, err)
	}
	if response.StatusCode != http.StatusOK {
		return nil, api.ReadError(response, body)
	}
	var answer Answer
	if err := json.Unmarshal(body, &answer); err != nil {
		return nil, unknown("%s leads and did not answer as a watcher does: %v", id, err)
	}
	return answer, nil
}
