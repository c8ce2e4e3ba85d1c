package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Timeout bounds each wait. On an idle machine most waits end within a second.
const Timeout = 3 * time.Minute

// AwaitWrites waits until the latest write of every web server was acknowledged, in this epoch or a later one.
func AwaitWrites(t *testing.T, s *stage.Stage, epoch uint64) {
	t.Helper()
	require.Eventually(t, func() bool {
		for _, writes := range Ledgers(t, s) {
			n := len(writes)
			if n == 0 || writes[n-1].Epoch < epoch || writes[n-1].Outcome != ledger.Acked {
				return false
			}
		}
		return true
	}, Timeout, 50*time.Millisecond)
}

// AwaitEpoch waits until the product has reached the epoch and no plan is open.
func AwaitEpoch(t *testing.T, s *stage.Stage, epoch uint64) {
	t.Helper()
	require.NoError(t, s.Await(t.Context(), fmt.Sprintf("epoch %d", epoch), func(p api.Product) bool {
		return p.Epoch >= epoch && p.Open == nil
	}))
}

// AwaitBinlogShipped waits until every store has the binary log up to the moment.
func AwaitBinlogShipped(t *testing.T, s *stage.Stage, moment time.Time) {
	t.Helper()
	_, err := s.AwaitCopies(t.Context(), "the binary log in the stores", 2*time.Minute, func(c api.Copies) bool {
		for _, store := range c.Stores {
			if store.ShippedMs < 0 || time.Now().Add(-time.Duration(store.ShippedMs)*time.Millisecond).Before(moment) {
				return false
			}
		}
		return len(c.Stores) > 0
	})
	require.NoError(t, err)
}

// AwaitHealthy waits until the chain is healthy and protected, all servers are in rotation, and no plan is open.
func AwaitHealthy(t *testing.T, s *stage.Stage) {
	t.Helper()
	require.NoError(t, s.Await(t.Context(), "health", func(p api.Product) bool {
		in := !slices.ContainsFunc(p.Servers, func(server api.Server) bool { return server.Standing != topology.In })
		return in && p.Verdict.Rule == "healthy" && p.Protected && p.Open == nil
	}))
}
