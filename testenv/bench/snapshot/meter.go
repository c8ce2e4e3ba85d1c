package snapshot

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/failoverd/failoverd/testenv"
)

// meter stands before a store, and counts what a vendor would bill.
type meter struct {
	*httptest.Server
	// store is the URL of the store through the meter.
	store                   string
	written, read, requests atomic.Int64
}

func newMeter(service *testenv.StrictS3, prefix string) *meter {
	m := &meter{}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(service.Endpoint, "http://")})
	proxy.ModifyResponse = func(answer *http.Response) error {
		m.requests.Add(1)
		if m.written.Add(max(answer.Request.ContentLength, 0)); answer.Request.Method == http.MethodGet {
			m.read.Add(max(answer.ContentLength, 0))
		}
		return nil
	}
	m.Server = httptest.NewServer(proxy)
	m.store = strings.Replace(service.URL(prefix), service.Endpoint, m.URL, 1)
	return m
}
