package serve

import (
	"bytes"
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cluster"
)

type emptyNode struct{ founded atomic.Int32 }

func (n *emptyNode) Found() error { n.founded.Add(1); return nil }

func (n *emptyNode) Peers() []cluster.Peer { return make([]cluster.Peer, n.founded.Load()) }

func TestNewWatcherBootstrapsOnceWhenTheMarkerFileAppears(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		node := &emptyNode{}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go watchBootstrapFile(ctx, node, dir, hclog.New(&hclog.LoggerOptions{Output: &log}))
		time.Sleep(time.Second)
		synctest.Wait()
		assert.Zero(t, node.founded.Load(), "without the mark")
		assert.Contains(t, log.String(), "failoverd watchers bootstrap")
		for range 2 {
			require.NoError(t, MarkFirstStart(dir))
			require.NoError(t, MarkFirstStart(dir))
			time.Sleep(5 * time.Second)
			assert.EqualValues(t, 1, node.founded.Load())
			assert.NoFileExists(t, filepath.Join(dir, bootstrapFile))
		}
	})
}
