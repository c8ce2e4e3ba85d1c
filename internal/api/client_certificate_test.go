package api

import (
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWatcherWithAnExpiredCertificateIsBlamedAndPassedOver(t *testing.T) {
	expired := httptest.NewUnstartedServer(nil)
	expired.Config.ErrorLog = log.New(io.Discard, "", 0)
	expired.Listener = tls.NewListener(expired.Listener,
		&tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, errors.New("expired") }})
	expired.Start()
	defer expired.Close()
	sound := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }))
	defer sound.Close()
	ask := func(watchers ...string) error {
		c, err := NewClient(watchers, &tls.Config{})
		require.NoError(t, err)
		c.RetryFor = time.Millisecond
		_, err = c.Status(t.Context(), false)
		return err
	}
	addr := expired.Listener.Addr().String()
	assert.ErrorContains(t, ask(addr), "the certificate of the watcher at "+addr+" has expired")
	assert.NoError(t, ask(addr, sound.URL))
}
