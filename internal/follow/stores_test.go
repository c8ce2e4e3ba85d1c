package follow_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// Whatever one store holds, the last good config stays, and the other store's next one is taken.
func TestFollowerIgnoresBadConfigInOneOfTwoStores(t *testing.T) {
	for name, tt := range map[string]struct {
		object func(old, now []byte) []byte
		silent bool
	}{
		"corrupt":   {object: func(_, now []byte) []byte { return bytes.Replace(now, []byte("db2"), []byte("db9"), 1) }},
		"unsigned":  {object: func(_, _ []byte) []byte { return []byte("{}\n") }},
		"cut short": {object: func(_, now []byte) []byte { return now[:len(now)/2] }},
		"older":     {object: func(old, _ []byte) []byte { return old }, silent: true}, // as in any store that is behind; the watchers tell of it
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			other := objecttest.NewMemory()
			cfg := w.config(w.target())
			cfg.Endpoints, cfg.Stores, cfg.Opened = nil, []config.Store{{Name: "second", URL: "file:///second"}},
				map[string]object.Store{"second": other}
			put := func(body []byte) {
				_, err := other.Put(t.Context(), publish.HeadKey, body, object.Always)
				require.NoError(t, err)
			}
			old := w.render(1, "db1").Bytes
			w.put(w.render(2, "db2"))
			w.run(cfg)
			w.eventuallyReads("web.conf", "writer=db2:3306\n")
			put(tt.object(old, w.head.Bytes))
			if !tt.silent {
				w.eventually(func() bool { return strings.Contains(w.log.String(), "config refused") }, "it is reported")
			}
			w.put(w.render(3, "db3"))
			w.eventuallyReads("web.conf", "writer=db3:3306\n")
			put(w.render(4, "db4").Bytes) // it is whole again, and ahead
			w.eventuallyReads("web.conf", "writer=db4:3306\n")
			assert.NotContains(t, w.read("reloads"), "db1")
		})
	}
}
