package snapshot

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/testenv/s3"
)

// meter stands before a store, and counts what a vendor would bill.
type meter struct {
	*httptest.Server
	// store is the URL of the store through the meter.
	store                   string
	written, read, requests atomic.Int64
	// The uploads of data since resetUploads had so many bytes, and lasted from first to last. wrote is the latest of the binary log. All
	// times are Unix nanoseconds.
	uploaded, first, last, wrote atomic.Int64
}

// newMeter calls delay before it passes an answer on.
func newMeter(service *s3.Strict, prefix string, delay func(*http.Response)) *meter {
	m := &meter{}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(service.Endpoint, "http://")})
	proxy.ModifyResponse = func(answer *http.Response) error {
		delay(answer)
		m.requests.Add(1)
		if r := answer.Request; r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/data/") {
			m.uploaded.Add(r.ContentLength)
			m.last.Store(time.Now().UnixNano())
		} else if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/binlog/") {
			m.wrote.Store(time.Now().UnixNano())
		}
		if m.written.Add(max(answer.Request.ContentLength, 0)); answer.Request.Method == http.MethodGet {
			m.read.Add(max(answer.ContentLength, 0))
		}
		return nil
	}
	m.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/data/") && (r.Method == http.MethodPut || r.Method == http.MethodPost) {
			m.first.CompareAndSwap(0, time.Now().UnixNano())
		}
		proxy.ServeHTTP(w, r)
	}))
	m.store = strings.Replace(service.URL(prefix), service.Endpoint, m.URL, 1)
	return m
}

func (m *meter) resetUploads() {
	m.uploaded.Store(0)
	m.first.Store(0)
}

func (m *meter) uploads() (bytes int64, took time.Duration) {
	return m.uploaded.Load(), time.Duration(m.last.Load() - m.first.Load())
}

func (m *meter) lastWrite() time.Time { return time.Unix(0, m.wrote.Load()) }
