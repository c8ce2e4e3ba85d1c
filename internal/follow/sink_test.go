package follow_test

import (
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/follow/consul"
)

// consulTarget returns a target for a Consul agent that never has keys, and a function that returns the transactions that it has got.
func (w *world) consulTarget() (target follow.Target, written func() string) {
	transactions := &logBuffer{}
	agent := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			rw.WriteHeader(http.StatusNotFound)
			return
		}
		_, _ = io.Copy(transactions, r.Body)
		_, _ = io.WriteString(rw, "{}")
	}))
	w.t.Cleanup(agent.Close)
	return follow.Target{Consul: &consul.Config{URL: agent.URL}}, transactions.String
}

func TestSinkIsWrittenByEachKindOfRunButADryRun(t *testing.T) {
	w := newWorld(t)
	target, written := w.consulTarget()
	has := func(host string) bool {
		return strings.Contains(written(), base64.StdEncoding.EncodeToString([]byte(host)))
	}
	w.put(w.render(1, "127.0.0.1"))

	var out strings.Builder
	dry := w.config(target)
	dry.Noop, dry.Out = true, &out
	require.NoError(t, follow.RunOnce(t.Context(), dry, w.logger()))
	assert.Contains(t, out.String(), "consul "+target.Consul.URL+"/mysql/master: ")
	assert.Contains(t, out.String(), "127.0.0.1")
	assert.Empty(t, written())

	require.NoError(t, follow.RunOnce(t.Context(), w.config(target), w.logger()))
	assert.True(t, has("127.0.0.1"), written())

	w.run(w.config(target))
	w.put(w.render(2, "127.0.0.2"))
	w.eventually(func() bool { return has("127.0.0.2") }, "the new writer is written")
}
