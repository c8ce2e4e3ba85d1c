package dump

import (
	"database/sql"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestBackupAccountLogsInFromItsHostsAndNeverExpires(t *testing.T) {
	master, _ := servers(t)
	near, far := mysql.Account{User: "near", Password: `a'@'%'`}, mysql.Account{User: "far", Password: "p"}
	mysqltest.AsRoot(t, master, append(conn.ForHost(Grants(near), "127.%"), conn.ForHost(Grants(far), "192.0.2.0/24")...)...)
	t.Cleanup(func() { mysqltest.AsRoot(t, master, "DROP USER near@'127.%', far@'192.0.2.0/24'") })

	_, err := MissingGrants(t.Context(), mysql.Config{Addr: master.Addr(), Account: far})
	assert.True(t, conn.Denied(err), err)
	cfg := mysql.Config{Addr: master.Addr(), Account: near}
	missing, err := MissingGrants(t.Context(), cfg)
	require.NoError(t, err)
	assert.Empty(t, missing)

	db, err := sql.Open("mysql", cfg.Login().DriverConfig().FormatDSN())
	require.NoError(t, err)
	defer db.Close()
	lifetime, err := conn.Column[int](t.Context(), db, "SELECT password_lifetime FROM mysql.user WHERE user = 'near'")
	require.NoError(t, err)
	assert.Equal(t, []int{0}, lifetime)
	_, err = db.ExecContext(t.Context(), "DELETE FROM mysql.db WHERE FALSE")
	assert.EqualValues(t, conn.CodeTableDenied, conn.ErrorNumber(err), "it writes no rows")
}
