package storeurl

import (
	"crypto/rand"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/emulators"
)

func TestAzuritePassesConformanceSuite(t *testing.T) {
	conform(t, emulators.Azure, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Ms-Error-Code", "ServerBusy")
		w.WriteHeader(http.StatusServiceUnavailable)
	})
}

func TestFakeGCSPassesConformanceSuite(t *testing.T) {
	conform(t, emulators.Google, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) })
}

func conform(t *testing.T, start emulators.Start, throttle http.HandlerFunc) {
	testenv.Long(t)
	emulator := start(t, "127.0.0.1")
	name, value, _ := strings.Cut(emulator.Variable, "=")
	t.Setenv(name, value)
	at := func(t *testing.T, addr string) object.Store {
		store, err := Open(t.Context(), strings.Replace(emulator.URL("a+b/"+rand.Text()), emulator.Addr, addr, 1), s3.Options{})
		require.NoError(t, err)
		return store
	}
	objecttest.Conform(t, func(t *testing.T) object.Store { return at(t, emulator.Addr) }, objecttest.Discarded)
	objecttest.ConformUnderFaults(t, emulator.Addr, throttle, at)
	assert.Equal(t, s3.Yes, Examine(t.Context(), emulator.URL("examined"), s3.Options{}).Parts.Answer)
	typo := Examine(t.Context(), strings.Replace(emulator.URL(""), "failoverd", "typo", 1), s3.Options{})
	assert.ErrorContains(t, typo.Unusable, "typo does not exist")
}
