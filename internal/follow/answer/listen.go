package answer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/host/socket"
	"github.com/failoverd/failoverd/internal/publish"
)

const (
	// headerTimeout limits how long a client may take to send its request headers.
	headerTimeout = 5 * time.Second
	idleTimeout   = 2 * time.Minute
	// shutdownTimeout limits how long running requests may delay shutdown.
	shutdownTimeout = 500 * time.Millisecond
)

// CheckAddress returns an error unless address is a loopback IP with a port, or the path of a Unix socket.
func CheckAddress(address string) error {
	if filepath.IsAbs(address) {
		return socket.CheckPath(address)
	}
	// Nobody has to prove who they are here, so that other machines must not get in.
	if at, err := netip.ParseAddrPort(address); err != nil || !at.Addr().IsLoopback() {
		return errors.New("is neither a port of this machine alone, such as 127.0.0.1:7481 or [::1]:7481, nor the path of a Unix socket; " +
			"other machines can ask the watchers")
	}
	return nil
}

// Listen opens all addresses, or none. It replaces a stale Unix socket of a killed process.
func Listen(addresses []string) (listeners []net.Listener, err error) {
	for _, address := range addresses {
		listener, err := listen(address)
		if err != nil {
			for _, l := range listeners {
				_ = l.Close() // it was never used
			}
			return nil, fmt.Errorf("listen on %s: %w", address, err)
		}
		listeners = append(listeners, listener)
	}
	return listeners, nil
}

// listen listens on a Unix socket if address is an absolute path, and on TCP otherwise.
func listen(address string) (net.Listener, error) {
	if err := CheckAddress(address); err != nil {
		return nil, err
	}
	if !filepath.IsAbs(address) {
		return net.Listen("tcp", address)
	}
	return socket.Listen(address)
}

// Serve runs the HTTP server until ctx ends, then closes the listeners. It returns an error only if a listener fails.
func Serve(ctx context.Context, listeners []net.Listener, feed *publish.Feed) error {
	server := &http.Server{Handler: Handler(feed), ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout}
	serving, ctx := errgroup.WithContext(ctx)
	for _, listener := range listeners {
		serving.Go(func() error { return server.Serve(listener) })
	}
	serving.Go(func() error {
		<-ctx.Done()
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		_ = server.Shutdown(last) // who still waits for news is cut off
		return server.Close()
	})
	if err := serving.Wait(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
