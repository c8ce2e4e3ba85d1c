package changes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
}
