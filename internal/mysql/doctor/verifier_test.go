package doctor

import (
	"crypto/x509"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// judge requires a certificate of every server, and admits what it is told to.
type judge struct {
	admits, refusedBefore bool
}

func (j judge) Verify(_ string, chain []*x509.Certificate) bool { return j.admits && len(chain) > 0 }
func (judge) Requires(string) bool                              { return true }
func (j judge) Refused(string) bool                             { return j.refusedBefore }

func TestServerThatIsNotVerifiedIsAliveAndGetsNoLogin(t *testing.T) {
	c, ctx := mysqltest.Chain(t), t.Context()
	a := c.Server("a")
	logins := func(j judge, admitted bool) {
		t.Helper()
		cfg := mysql.Config{Addr: a.Addr(), Account: credentials.Replication.Account.WithVerifier(j), Timeout: time.Minute,
			StatusTimeout: time.Minute}
		session := conn.Open(ctx, cfg.Login(), conn.ForReading)
		defer session.Close()
		probe, err := mysql.NewProbe(cfg)
		require.NoError(t, err)
		defer probe.Close()
		contact, pinged := probe.Ping(ctx)
		read := cfg.ReadBinlog(ctx, gtidset.Set{}, func([]byte) (bool, error) { return false, nil },
			func() (bool, error) { return false, nil })
		for _, err := range []error{session.Err, pinged, read} {
			if admitted {
				assert.NoError(t, err, "%+v", j)
			} else {
				assert.ErrorContains(t, err, conn.ErrUnverified.Error(), "%+v", j)
			}
		}
		assert.Equal(t, map[bool]topology.Contact{true: topology.Answered, false: topology.Denied}[admitted], contact)
	}
	for _, before := range []bool{false, true} {
		logins(judge{admits: true, refusedBefore: before}, true)
		logins(judge{refusedBefore: before}, false)
	}

	t.Cleanup(func() { mysqltest.AsRoot(t, a, "SET GLOBAL tls_version = DEFAULT", "ALTER INSTANCE RELOAD TLS") })
	mysqltest.AsRoot(t, a, "SET GLOBAL tls_version = ''", "ALTER INSTANCE RELOAD TLS NO ROLLBACK ON ERROR")
	logins(judge{admits: true}, false)
	logins(judge{admits: true, refusedBefore: true}, false)
}
