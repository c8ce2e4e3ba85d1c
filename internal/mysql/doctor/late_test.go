package doctor

import (
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// assertOnlyLate checks that a timeout has left one finding without a repair, and no advice about accounts.
func assertOnlyLate(t *testing.T, findings []Finding) {
	t.Helper()
	late := 0
	for _, f := range findings {
		if f.Found == notInTime {
			late++
			assert.NotEqual(t, OK, f.Level)
			assert.Empty(t, f.Mend)
		}
		assert.NotRegexp(t, "GRANT|ALTER USER|failoverd grants", f.Mend, "%+v", f)
	}
	assert.Equal(t, 1, late, "%+v", findings)
}

func TestTimeoutIsNotTakenForAMissingPrivilege(t *testing.T) {
	a, _, _ := replicating(t)
	server := mysqltest.ServerOf(a.mysqld)
	t.Run("the accounts cannot be read in time", func(t *testing.T) {
		cn, err := a.mysqld.DB().Conn(t.Context())
		require.NoError(t, err)
		defer cn.Close()
		_, err = cn.ExecContext(t.Context(), "LOCK TABLES mysql.user WRITE")
		require.NoError(t, err)
		findings := Examine(t.Context(), server, credentials).Findings
		_, err = cn.ExecContext(t.Context(), "UNLOCK TABLES")
		require.NoError(t, err)
		assertOnlyLate(t, findings)
	})
	t.Run("only the first login is answered", func(t *testing.T) {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer listener.Close()
		to, err := net.Dial("tcp", a.mysqld.Addr())
		require.NoError(t, err)
		defer to.Close()
		go func() {
			if from, err := listener.Accept(); err == nil {
				defer from.Close()
				go func() { _, _ = io.Copy(to, from) }()
				_, _ = io.Copy(from, to)
			}
		}()
		server.Host, server.Port = "127.0.0.1", listener.Addr().(*net.TCPAddr).Port
		assertOnlyLate(t, Examine(t.Context(), server, credentials).Findings)
	})
}
