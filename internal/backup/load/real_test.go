package load

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

func TestMain(m *testing.M) { os.Exit(loadtest.Run(m)) }

// newTarget is the server that is filled, closed with the test.
func newTarget(t *testing.T, s *testenv.Server, opts Options) *Server {
	t.Helper()
	server, err := New(mysql.Config{Addr: s.Addr(), Account: loadtest.Loader}, opts)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	return server
}
