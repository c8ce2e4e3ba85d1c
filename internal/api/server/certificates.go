package server

import (
	"cmp"
	"crypto/tls"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/pki"
)

// Certificates tracks the certificates of a watcher, its peers and its clients, to warn before they expire.
type Certificates struct {
	// Own lists the files of this watcher's certificate and of the CA's.
	Own []string

	mu   sync.Mutex
	seen map[[2]string]seenCertificate // the latest certificate for each role and name
}

// seenCertificate is a certificate and the time of the last connection that presented it.
type seenCertificate struct {
	api.Certificate
	identity pki.Identity
	at       time.Time
	// connected is when the newest connection that presented it began.
	connected time.Time
}

// inUseFor is how long a certificate counts as in use after a connection last presented it.
const inUseFor = 24 * time.Hour

// inUse reports whether the certificate was presented within the last inUseFor, or less than inUseFor before it expires.
// The second case keeps a certificate listed when its owner can no longer connect because it has expired.
func (s seenCertificate) inUse(now time.Time) bool {
	return now.Sub(s.at) < inUseFor || s.Expires.Sub(s.at) < inUseFor
}

// maxCertificates limits the number of tracked certificates, to bound memory use.
const maxCertificates = 10_000

// Record records the certificate of the other end of a connection that began at connected. The newest connection counts: an older one
// shows for as long as it lasts what may have been renewed since.
func (c *Certificates) Record(state tls.ConnectionState, connected, now time.Time) {
	who := pki.Identify(&state)
	if c == nil || who.Role == "" || hosts.IsPassing(who.Name) { // those end within a day, and their token is watched instead
		return
	}
	met := api.Certificate{Role: who.Role, Name: who.Name, Begins: who.Begins, Expires: who.Expires, Enrolled: who.Issued}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil || len(c.seen) >= maxCertificates {
		c.seen = map[[2]string]seenCertificate{}
	}
	owner := [2]string{met.Role, met.Name}
	seen := c.seen[owner]
	if seen.at = now; !connected.Before(seen.connected) || seen.connected.After(now) { // the clock may have been set back
		seen = seenCertificate{met, who, now, connected}
	}
	c.seen[owner] = seen
}

// connectedAtKey is the context key of the time at which a connection was accepted.
type connectedAtKey struct{}

// connectedAt returns when the request's connection was accepted, or now if that is not known.
func connectedAt(r *http.Request, now time.Time) time.Time {
	if began, known := r.Context().Value(connectedAtKey{}).(time.Time); known {
		return began
	}
	return now
}

// maxConnectionAge is the age from which a client's connection is closed after a response, so that renewed certificates take effect.
const maxConnectionAge = 5 * time.Minute

// closeOldConnection closes an old connection after this response, so that the client presents its renewed certificate.
// It does nothing if either side's certificate expires within an hour, because reconnecting might fail.
func (c *Certificates) closeOldConnection(w http.ResponseWriter, r *http.Request, now time.Time) {
	if c == nil || now.Sub(connectedAt(r, now)) < maxConnectionAge {
		return
	}
	ends := []time.Time{}
	for _, shown := range r.TLS.PeerCertificates {
		ends = append(ends, shown.NotAfter)
	}
	for _, file := range c.Own {
		if own, err := pki.Inspect(file); err == nil {
			ends = append(ends, own.NotAfter)
		}
	}
	if !slices.ContainsFunc(ends, now.Add(time.Hour).After) {
		w.Header().Set("Connection", "close")
	}
}

// contacts returns the most recently seen certificate of each owner, and when it was seen.
func (c *Certificates) contacts() []hosts.CertificateUse {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []hosts.CertificateUse
	for _, met := range c.seen {
		out = append(out, hosts.CertificateUse{Identity: met.identity, At: met.at})
	}
	return out
}

// certificatesInUse returns the certificates in use that are not revoked, sorted by expiry.
func (h *handler) certificatesInUse(now time.Time) []api.Certificate {
	c := h.Certificates
	if c == nil {
		return nil
	}
	known := map[[2]string]api.Certificate{}
	c.mu.Lock()
	for key, met := range c.seen {
		if met.inUse(now) && !h.isRevoked(met.identity) {
			known[key] = met.Certificate
		}
	}
	c.mu.Unlock()
	for _, file := range c.Own {
		if own, err := pki.Inspect(file); err == nil { // an unreadable file causes an error at each connection
			known[[2]string{own.Role, own.Name}] = api.Certificate{Role: own.Role, Name: own.Name, Begins: own.NotBefore, Expires: own.NotAfter,
				Enrolled: own.Issued}
		}
	}
	return slices.SortedFunc(maps.Values(known), func(a, b api.Certificate) int {
		return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name))
	})
}
