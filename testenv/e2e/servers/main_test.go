package servers

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// borrowWithoutProduct lends the package's deployment with an empty journal. The test applies the inventory, and starts the web servers.
func borrowWithoutProduct(t *testing.T, o stage.Options) *e2e.Bed {
	t.Helper()
	o.Observe = true // so no web server starts, which would keep the old journal's epoch
	b := e2e.On(t, e2e.Borrow(t, o))
	require.NoError(t, b.RenewWatchers(t.Context()))
	return b
}
