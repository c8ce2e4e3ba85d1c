package changes

import (
	"errors"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

func TestReplayLinkUsesTLSIfClientConnectionDoes(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store, base := objecttest.NewMemory(), executed(t, a)
	exec(t, a, "CREATE TABLE work.kept (id INT PRIMARY KEY, v LONGTEXT)", "INSERT INTO work.kept VALUES (1, REPEAT('long ', 100000))")
	shipAll(t, a, store, codec, base, 20_000)
	history, err := binlog.FindHistory(t.Context(), binlog.HistoryRequest{From: base, ToGTIDs: executed(t, a),
		Repository: &snapshot.Repository{Product: "shop", Codec: codec, Stores: []snapshot.NamedStore{{Store: store}}}})
	require.NoError(t, err)
	exec(t, b, "GRANT ALL ON *.* TO copier@'%'", "RESET BINARY LOGS AND GTIDS",
		"SET GLOBAL log_output = 'TABLE'", "TRUNCATE mysql.general_log", "RESET BINARY LOGS AND GTIDS", "SET GLOBAL general_log = ON")
	_, err = NewPlayer(configOf(b)).Play(t.Context(), binlog.Replay{From: base, History: history})
	exec(t, b, "SET GLOBAL general_log = OFF")
	require.NoError(t, err)

	assert.Equal(t, checksums(t, a, "kept"), checksums(t, b, "kept"))
	var link string
	require.NoError(t, b.DB().QueryRowContext(t.Context(),
		"SELECT argument FROM mysql.general_log WHERE argument LIKE 'CHANGE REPLICATION SOURCE%'").Scan(&link))
	assert.Contains(t, link, "SOURCE_SSL = 1", "with it a replica takes no connection without TLS")
	assert.Regexp(t, `SOURCE_SSL_CA = '/.*/failoverd-replay-\w+\.pem'`, link, "and none from a stranger")
}

func TestReplayIntoAnotherHostIsRefusedIfItCannotVerifyTheSource(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	player, cause := NewPlayer(mysql.Config{Addr: listener.Addr().String()}), errors.New("no file")
	assert.NoError(t, player.refuseUnverified(t.Context(), cause), "nobody can come between two processes of one host")
	require.NoError(t, listener.Close()) // it is not known to be on this host any more
	assert.ErrorContains(t, player.refuseUnverified(t.Context(), cause), "no file. Run the restore on the server's own host")
	assert.NoError(t, player.refuseUnverified(t.Context(), nil))
}
