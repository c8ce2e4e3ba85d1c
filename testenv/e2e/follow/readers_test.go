package follow

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/freeport"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestSilentReplicaLeavesTheReadersAndComesBack(t *testing.T) {
	testenv.Long(t)
	s := e2e.Borrow(t, stage.Options{Webs: -1})
	slave := s.Chain.At(testenv.Slave)
	isReader := func() bool {
		return slices.ContainsFunc(e2e.PublishedHead(t, s).Document.Products["shop"].Readers, func(r publish.Server) bool {
			return r.Host == slave.Host && r.Port == slave.Port
		})
	}
	readers := &proxied{t: t, addr: freeport.Address(t)}
	startProxy(t, s, "proxies: [{readers: "+readers.addr+", zone: "+slave.Zone+"}]")
	pool := readers.open("")
	var slaveID, id int
	require.NoError(t, slave.DB().QueryRowContext(t.Context(), "SELECT @@server_id").Scan(&slaveID))
	read := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // less than a former reader's minute of grace
		defer cancel()
		return pool.QueryRowContext(ctx, "SELECT @@server_id").Scan(&id)
	}
	require.Eventually(t, func() bool { return read() == nil }, e2e.Timeout, 20*time.Millisecond)
	require.Equal(t, slaveID, id)

	require.NoError(t, slave.Freeze())
	require.NotErrorIs(t, read(), context.DeadlineExceeded, "the pooled connection is cut")
	require.NoError(t, read())
	assert.NotEqual(t, slaveID, id)
	require.Eventually(t, func() bool { return !isReader() }, e2e.Timeout, 20*time.Millisecond)

	require.NoError(t, slave.Thaw())
	require.Eventually(t, isReader, e2e.Timeout, 20*time.Millisecond)
}
