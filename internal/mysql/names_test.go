package mysql

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/test/dnstest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestServerWhoseNameIsGoneIsJudgedByWhoAnswersAtItsLastAddress(t *testing.T) {
	s := mysqltest.Chain(t).Servers[2]
	addr, known := dnstest.Name(s.Addr())
	becomes := func(want topology.Contact, as Account, why string) {
		t.Helper()
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			probe, err := NewProbe(Config{Addr: addr, Account: as, StatusTimeout: time.Minute})
			require.NoError(c, err)
			defer probe.Close()
			contact, err := probe.Ping(t.Context())
			assert.Equal(c, want, contact, "%v", err)
		}, 30*time.Second, 100*time.Millisecond, why)
	}
	unknown := Account{User: "unknown"}
	known(false)
	becomes(topology.Unclear, credentials.Probe, "no address was ever known")
	known(true)
	becomes(topology.Answered, credentials.Probe, "DNS works")
	becomes(topology.Denied, unknown, "a refused login at a confirmed address is a sign of life")

	known(false)
	becomes(topology.Silent, unknown, "a stranger would refuse the login too")
	becomes(topology.Answered, credentials.Probe, "it has its UUID")
	s.Kill()
	becomes(topology.Refused, credentials.Probe, "it is dead")

	require.NoError(t, os.Remove(filepath.Join(s.Dir, "data", "auto.cnf")))
	require.NoError(t, s.Start(t.Context()))
	becomes(topology.Silent, credentials.Probe, "a copy with the same accounts has its address")
	server, err := Open(Config{Addr: addr, Account: credentials.Control})
	require.NoError(t, err)
	defer server.Close()
	assert.ErrorIs(t, server.SetSuperReadOnly(t.Context(), false), conn.ErrStranger)

	known(true)
	becomes(topology.Answered, credentials.Probe, "DNS says that the name is the new server's")
}
