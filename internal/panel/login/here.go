package login

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

// ServeLocal serves the panel on a loopback address until ctx ends. It returns a one-time login URL, whose session is valid for lasts, and
// a function that waits for the server to stop.
func ServeLocal(ctx context.Context, addr string, session journal.Session, lasts time.Duration,
	pages http.Handler) (url string, wait func() error, err error) {
	if !api.IsLoopback(addr) {
		return "", nil, fmt.Errorf("the panel would listen on %s in plain text: use a loopback address", addr)
	}
	sessions, path := NewLocalSessions(session, lasts)
	server := &http.Server{Handler: localOnly(New(pages, Options{Sessions: sessions.Sessions, Watchers: sessions})),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 15 * time.Second, WriteTimeout: 15 * time.Second, IdleTimeout: 90 * time.Second}
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return "", nil, fmt.Errorf("listen for the panel: %w", err)
	}
	server.BaseContext = func(net.Listener) context.Context { return ctx }
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(listener) }()
	context.AfterFunc(ctx, func() {
		soon, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = server.Shutdown(soon)
		_ = server.Close() // open pages keep a connection
	})
	return "http://" + listener.Addr().String() + path, func() error {
		if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	}, nil
}

// localOnly refuses requests whose Host is not a loopback address. This stops DNS rebinding: a foreign page in a local browser whose host
// name resolves to this machine.
func localOnly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !api.IsLoopback(r.Host) {
			http.Error(w, "plain text is for loopback addresses only", http.StatusForbidden)
			return
		}
		http.NewCrossOriginProtection().Handler(next).ServeHTTP(w, r)
	})
}
