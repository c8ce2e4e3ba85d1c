package changes

import (
	"errors"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

func TestShippedLogWeighsRebuildsAndScans(t *testing.T) {
	s := mysqld(t, "a")
	weigh := func(do func()) (sum binlog.Work) {
		before, enough := executed(t, s), errors.New("enough")
		do()
		require.ErrorIs(t, WeighedLog{NewReader(configOf(s))}.Follow(t.Context(), before, func(e binlog.Event) error {
			sum = sum.Plus(e.Work)
			return nil
		}, func() error { return enough }), enough)
		return sum
	}
	plain := weigh(func() {
		exec(t, s, "CREATE TABLE work.keyed (n INT PRIMARY KEY)", "CREATE TABLE work.keyless (n INT)", "INSERT INTO work.keyed VALUES (1)",
			"INSERT INTO work.keyless VALUES (1)", "UPDATE work.keyed SET n = 2 + SLEEP(1.2)")
	})
	assert.Equal(t, binlog.Work{Bytes: max(1, plain.Bytes)}, plain, "a slow query is replayed as its rows")
	assert.Positive(t, weigh(func() { exec(t, s, "DELETE FROM work.keyless") }).ScannedBytes)
	rebuild := weigh(func() {
		session, err := s.DB().Conn(t.Context())
		require.NoError(t, err)
		defer session.Close()
		for _, statement := range []string{"SET timestamp = UNIX_TIMESTAMP() - 60", "ALTER TABLE work.keyed FORCE", "SET timestamp = DEFAULT"} {
			_, err := session.ExecContext(t.Context(), statement)
			require.NoError(t, err)
		}
	})
	assert.GreaterOrEqual(t, rebuild.StatementMs, int64(59_000))
	assert.Positive(t, rebuild.ScannedBytes)
}

func TestReplayGetsWorkersByProcessorsAndDisk(t *testing.T) {
	for workers, host := range map[int]variables.Host{4: {Processors: 2}, 16: {Processors: 16}, 42: {Processors: 2, ReadSeconds: 0.00201},
		64: {Processors: 16, ReadSeconds: 0.002}} {
		assert.Equal(t, workers, replayWorkers(host))
	}
	host := variables.ReadHost(t.Context(), mysqld(t, "a").DB())
	assert.Positive(t, host.ReadSeconds)
	assert.GreaterOrEqual(t, host.Processors, runtime.NumCPU())
}
