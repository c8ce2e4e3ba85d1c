package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
)

// New returns an HTTP server for addr that is not started yet. It fails if tlsConfig is nil and addr is not a loopback address.
func New(addr string, handler http.Handler, tlsConfig *tls.Config, logger hclog.Logger) (*http.Server, error) {
	if tlsConfig == nil && !api.IsLoopback(addr) {
		return nil, fmt.Errorf("the API would listen on %s in plain text: use a loopback address, or give it certificates (\"failoverd tls\")",
			addr)
	}
	return newServer(addr, handler, tlsConfig, logger), nil
}

// NewForChecks returns a plain-text HTTP server for the routes of a that need no certificate, such as the load balancers' health checks.
func NewForChecks(addr string, a Handler, logger hclog.Logger) *http.Server {
	return newServer(addr, a.Checks(), nil, logger)
}

func newServer(addr string, handler http.Handler, tlsConfig *tls.Config, logger hclog.Logger) *http.Server {
	return &http.Server{
		Addr:              addr,
		Handler:           handler,
		TLSConfig:         tlsConfig,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       15 * time.Second,
		WriteTimeout:      15 * time.Second, // long polls set their own
		IdleTimeout:       90 * time.Second,
		MaxHeaderBytes:    64 << 10,
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, connectedAtKey{}, time.Now())
		},
		ErrorLog: logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
}
