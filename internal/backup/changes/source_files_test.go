package changes

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// Each file counts its transactions from 1, and files of one second have the same format description.
func TestReplaySucceedsAcrossBinlogFileBoundaries(t *testing.T) {
	a, b := mysqld(t, "a"), mysqld(t, "b")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store, base := objecttest.NewMemory(), executed(t, a)
	exec(t, b, "GRANT ALL ON *.* TO copier@'%'", "RESET BINARY LOGS AND GTIDS", "SET GLOBAL gtid_purged = '"+base.String()+"'")
	exec(t, a, "CREATE TABLE work.counter (id INT PRIMARY KEY, n BIGINT)", "INSERT INTO work.counter VALUES (1, 0)")
	for i := range 20 {
		exec(t, a, fmt.Sprintf("UPDATE work.counter SET n = n * 3 + %d", i))
		switch i {
		case 1, 5, 9:
			exec(t, a, "FLUSH BINARY LOGS")
		case 12:
			exec(t, a, "SET GLOBAL binlog_checksum = NONE") // it begins a file too
		case 16:
			exec(t, a, "SET GLOBAL binlog_checksum = CRC32")
		}
	}
	shipAll(t, a, store, codec, base, 20_000)

	history, err := binlog.FindHistory(t.Context(), binlog.HistoryRequest{From: base, ToGTIDs: executed(t, a),
		Repository: &snapshot.Repository{Product: "shop", Codec: codec, Stores: []snapshot.NamedStore{{Store: store}}}})
	require.NoError(t, err)
	_, err = NewPlayer(configOf(b)).Play(t.Context(), binlog.Replay{From: base, History: history})
	require.NoError(t, err)
	assert.Equal(t, checksums(t, a, "counter"), checksums(t, b, "counter"))
}
