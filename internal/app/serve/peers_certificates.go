package serve

import (
	"context"
	"net/http"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// seeCertificatesEvery is how long a watcher's renewed certificate may stay unknown to the others.
const seeCertificatesEvery = 15 * time.Second

// seeCertificates makes a new connection to each other watcher now and then, until ctx ends. Only a handshake shows a certificate, and
// the connections that do the work are kept when one is about to end.
func (p *peerClient) seeCertificates(ctx context.Context) {
	transport := p.client.Transport.(*http.Transport).Clone()
	transport.DisableKeepAlives = true
	client := http.Client{Transport: transport, Timeout: 2 * time.Second}
	for retry.Sleep(ctx, seeCertificatesEvery) {
		for _, id := range p.Others() {
			request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.apiURL(id)+"/livez", nil)
			if err != nil {
				continue
			}
			if response, err := client.Do(request); err == nil { // a watcher that does not answer is a problem of its own
				response.Body.Close()
			}
		}
	}
}
