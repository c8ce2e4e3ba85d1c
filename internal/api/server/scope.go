package server

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/publish"
)

// scopedRoutes lists the routes without a product in their path that a product-bound certificate may use. Their handlers omit the other
// products, or return no product data. Any other such route is refused to that certificate.
var scopedRoutes = []string{
	"GET /v1/status", "GET /v1/health", "GET /v1/history", "GET /v1/events", "GET /v1/plans/{id}", "GET /v1/inventory", "GET /v1/brake",
	publish.FeedPath, "GET /v1/config/versions", "GET /v1/config/versions/{version}",
	"GET " + wire.ReportPath, reportFollower, waitFollower,
	"GET /metrics", "GET " + discoveryPath, "GET /v1/openapi.json",
	"POST /v1/panel/links", "GET /v1/panel/sessions", "DELETE /v1/panel/sessions/{id}",
	"GET " + api.SelfPath, "GET " + api.PinsPath, reportCertificate, pollOptions, pollAuthorities,
	"POST /v1/reinit", joinAfterReinit,
	"POST /v1/rewind", "POST /v1/hand-over", "POST /v1/leave", waitGuard, reportRestart, enrollServer, mysqlKeys, refreshHost,
}

// A certificate that is limited to products may not use these routes: they make the watchers log in at an unknown server, with passwords
// that other products may share.
const (
	addServer      = "POST /v1/products/{product}/servers"
	unverifyServer = "POST /v1/products/{product}/unverify"
)

// checkScope returns an error if the certificate is bound to products, and the request is about more than those.
func checkScope(who pki.Identity, r *http.Request) *api.Error {
	if len(who.Products) == 0 {
		return nil
	}
	named := r.URL.Query()["product"]
	if product := r.PathValue("product"); product != "" && r.Pattern != addServer && r.Pattern != unverifyServer {
		named = append(named, product)
	} else if !slices.Contains(scopedRoutes, r.Pattern) {
		return outOfScopeError(who, "this concerns all products")
	}
	for _, product := range named {
		if !who.Covers(product) {
			return outOfScopeError(who, fmt.Sprintf("not for %q", product))
		}
	}
	if r.Pattern == publish.FeedPath && len(named) == 0 {
		// A follower of all products would take a part for the whole, and drop the others from its files.
		return outOfScopeError(who, "the whole config was asked for").
			WithHelp("name the products: \"products: [%s]\" in follow.yaml", strings.Join(who.Products, ", "))
	}
	return nil
}

// outOfScopeError returns the Forbidden error for a request beyond the products that who's certificate allows. what gives the detail.
func outOfScopeError(who pki.Identity, what string) *api.Error {
	return api.Errorf(api.Forbidden, "the certificate of %q is for %s only: %s", who.Name, strings.Join(who.Products, ", "), what).
		WithHelp("it takes a certificate with another --product, or without one: \"failoverd tls cert\"")
}
