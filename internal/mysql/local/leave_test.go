package local

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestReplicaLeavingFailoverdKeepsSettingsExceptSuperReadOnly(t *testing.T) {
	f := Facts{Variables: map[string]string{"rpl_semi_sync_replica_enabled": "ON"}}
	options := f.ReplicaAlone(true).Replace(deploy.MyCnf)
	assert.Subset(t, ParseSettings(options), Settings{{"gtid_mode", "ON"}, {"read_only", "ON"},
		{"loose_rpl_semi_sync_replica_enabled", "ON"}})
	assert.NotContains(t, options, "super_read_only")
	assert.Equal(t, options, f.ReplicaAlone(true).Replace(options))
	assert.NotContains(t, f.ReplicaAlone(false).Replace(options), "rpl_semi_sync_replica_enabled")
}

func TestLoginsInitFileRestoresPasswordsOrUsesAuthSocket(t *testing.T) {
	without := LoginsInitFile("--user=debian-sys-maint\n--socket=/run/mysqld/mysqld.sock", "")
	assert.NotContains(t, without, "caching_sha2_password")
	assert.Contains(t, without, "auth_socket")
	with := LoginsInitFile("", "--password=old\n--password=a=b")
	assert.Contains(t, with, "ALTER USER IF EXISTS 'root'@localhost IDENTIFIED WITH caching_sha2_password AS 0x"+
		hex.EncodeToString([]byte("$A$005$")))
	assert.NotContains(t, with, "auth_socket")
}

func TestMasterLeavingFailoverdKeepsOnlyReplicationAccount(t *testing.T) {
	server, s := unprepared(t)
	ctx, accounts := t.Context(), mysqltest.Accounts
	require.NoError(t, s.Apply(ctx, Changes{Plugins: ParseSettings(deploy.MyCnf).Changes(factsOf(t, s)).Plugins}))
	require.NoError(t, s.CreateAccounts(ctx, factsOf(t, s), accounts, mysql.CreateHeartbeatSQL))
	require.NoError(t, s.StartReadOnly(ctx))
	require.NoError(t, s.exec(ctx, "SET GLOBAL rpl_semi_sync_source_timeout = 1000000000, GLOBAL rpl_semi_sync_source_enabled = ON"))
	require.ErrorIs(t, s.ProveAcknowledged(ctx), ErrNotAcknowledged)
	for range 2 {
		require.NoError(t, s.StopWaiting(ctx))
		require.NoError(t, s.ProveAcknowledged(ctx))
		require.NoError(t, s.DropAccounts(ctx, []string{accounts.Control.User, accounts.Probe.User}))
		require.NoError(t, s.ForgetPersisted(ctx, UnmanagedMasterSettings()))
	}
	f := factsOf(t, s)
	assert.Empty(t, f.Persisted)
	assert.True(t, f.HasAccount(accounts.Replication.User) && !f.HasAccount(accounts.Control.User), "%v", f.Accounts)
	files, err := s.FilesInUse(ctx)
	require.NoError(t, err)
	assert.Contains(t, files, f.Variables["datadir"])

	anew := accounts
	anew.Replication.Password = "of-the-next-installation"
	require.NoError(t, s.CreateAccounts(ctx, f, anew, nil))
	for _, account := range []conn.Account{accounts.Replication, anew.Replication} {
		_, err := conn.MissingGrants(ctx, conn.Login{Addr: server.Addr(), Account: account}, nil)
		assert.NoError(t, err, "links with either password log in")
	}
}
