package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

const (
	// recheckEvery is how often the certificate of a request that is still open is checked again.
	recheckEvery = time.Second
	// reportEvery is the minimum time between two reports of the use of a revoked certificate. reportTimeout limits one report.
	reportEvery   = 10 * time.Second
	reportTimeout = 2 * time.Second
)

// errRevoked is the cause with which the context of a request ends when its certificate is revoked.
var errRevoked = errors.New("the certificate was revoked")

func (h *handler) listRevocations(context.Context, *call) (any, error) {
	return h.Control.Hosts.Revocations(), nil
}

// revoke handles the request to revoke certificates.
func (h *handler) revoke(ctx context.Context, c *call, ask api.RevokeRequest) (any, error) {
	return h.Control.Hosts.Revoke(ctx, c.caller(), ask, h.Certificates.contacts())
}

// recordRefusal takes another watcher's report that it refused a revoked certificate, for the history.
func (h *handler) recordRefusal(ctx context.Context, _ *call, refusal journal.Refusal) (any, error) {
	return api.Ack{OK: true}, h.Control.Hosts.RecordRefusal(ctx, refusal)
}

func (h *handler) isRevoked(who pki.Identity) bool {
	return who.Role != "" && h.Journal.State().IsRevoked(requests.CredentialOf(who))
}

// serveUntilRevoked serves a request, and ends its context if the certificate is revoked meanwhile, as during a long poll or a stream.
func (h *handler) serveUntilRevoked(w http.ResponseWriter, r *http.Request, who pki.Identity, next http.Handler) {
	ctx, end := context.WithCancelCause(r.Context())
	defer end(nil)
	go func() {
		for again := time.Tick(recheckEvery); ctx.Err() == nil; {
			select {
			case <-again:
				if h.isRevoked(who) {
					end(errRevoked)
				}
			case <-ctx.Done():
			}
		}
	}()
	next.ServeHTTP(w, r.WithContext(ctx))
	if answered := w.Header().Get("Content-Type") != ""; wasRevoked(ctx) && !answered {
		h.refuseRevoked(w, r, who)
	}
}

// wasRevoked reports whether the context of a request has ended because its certificate was revoked.
func wasRevoked(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errRevoked) }

// refuseRevoked answers 403 to a caller whose certificate is revoked, and reports the attempt for the history.
func (h *handler) refuseRevoked(w http.ResponseWriter, r *http.Request, who pki.Identity) {
	revocation, _ := h.Journal.State().RevocationOf(requests.CredentialOf(who))
	why := fmt.Sprintf("the certificate of %s %q was revoked on %s by %s", who.Role, who.Name,
		revocation.At.UTC().Format("2006-01-02 15:04 MST"), revocation.Actor)
	if h.reported.isDue(revocation.ID, h.Now()) {
		h.Logger.Warn("request forbidden", "actor", who.Name, "role", who.Role, "method", r.Method, "path", r.URL.Path,
			"from", r.RemoteAddr, "why", why)
		if err := h.reportRefusal(r, revocation); err != nil {
			h.Logger.Warn("refusal not recorded", "actor", who.Name, "error", err)
		}
	}
	help := "a renewal does not help: ask for a new certificate with a new key (\"failoverd tls cert --replace\")"
	if who.Issued {
		help = "enroll this host again, with a new key and a token from \"failoverd token create\""
	}
	if hosts.IsPassing(who.Name) {
		help = "give this follower a token from \"failoverd token create --role web --many\""
	}
	w.Header().Set("Connection", "close") // the next connection may show a new certificate
	writeError(w, &api.Error{Code: api.Forbidden, Message: why, Help: help, Revoked: true})
}

// reportRefusal asks the leader to record in the history that a revoked certificate was used, if such an entry is due.
func (h *handler) reportRefusal(r *http.Request, revocation journal.Revocation) error {
	if !revocation.RefusalIsDue(h.Now()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), reportTimeout)
	defer cancel()
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	refusal := journal.Refusal{Revocation: revocation.ID, Watcher: h.Node.ID(), From: from, Request: r.Method + " " + r.URL.EscapedPath()}
	if h.Node.IsLeader() {
		return h.Control.Hosts.RecordRefusal(ctx, refusal)
	}
	_, leader := h.Node.Leader()
	if leader == "" || h.Peers == nil {
		return api.ErrNoQuorum
	}
	body, err := json.Marshal(refusal)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(leader, "/")+api.RefusalsPath, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := h.Peers.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the leader answered %s", response.Status)
	}
	return nil
}

// refusalRateLimit limits how often the use of each revoked certificate is logged and reported.
type refusalRateLimit struct {
	mu sync.Mutex
	at map[uint64]time.Time // time of the last report, by revocation
}

// isDue reports whether reportEvery has passed since it last returned true for this revocation.
func (l *refusalRateLimit) isDue(revocation uint64, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.at[revocation]).Abs() < reportEvery {
		return false
	}
	if l.at == nil {
		l.at = map[uint64]time.Time{}
	}
	l.at[revocation] = now
	return true
}
