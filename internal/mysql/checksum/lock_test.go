package checksum

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/verify"
)

// The INSERT waits for the lock, so the lock is gone when it returns.
func TestServerReleasesLockOfFrozenWatcher(t *testing.T) {
	l := newLab(t)
	l.everywhere("CREATE TABLE v.t (id INT PRIMARY KEY)")
	s := l.open(l.master)
	for _, key := range []verify.Key{{{SQL: "1"}}, nil} {
		unlock, err := s.Lock(t.Context(), l.table(s, "t"), key)
		require.NoError(t, err)
		l.at(l.master, "SET lock_wait_timeout = 20, innodb_lock_wait_timeout = 20", "REPLACE INTO v.t VALUES (1)")
		assert.Error(t, unlock(), "what was read under a lost lock proves nothing")
	}
}

func TestLongChecksumIsKilledWhenItBlocksAnotherSession(t *testing.T) {
	l := newLab(t)
	l.everywhere("CREATE TABLE v.t (id INT PRIMARY KEY)", "INSERT INTO v.t VALUES (1)")
	s := l.open(l.master).(*server)
	for _, want := range []error{verify.ErrBusy, context.Canceled} {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() {
			_, err := s.queryLong(ctx, "SELECT SLEEP(100) FROM v.t")
			ended <- err
		}()
		l.awaitSession(s, "User sleep")
		if want == context.Canceled {
			cancel()
		}
		l.at(l.master, "SET lock_wait_timeout = 20", "ALTER TABLE v.t FORCE")
		assert.ErrorIs(t, <-ended, want)
		cancel()
	}
}

func TestKillOfALongChecksumArrivesAfterClose(t *testing.T) {
	l := newLab(t)
	l.everywhere("CREATE TABLE v.t (id INT PRIMARY KEY)", "INSERT INTO v.t VALUES (1)")
	s := l.open(l.master).(*server)
	watcher := l.open(l.master).(*server)
	reader, err := s.session(t.Context())
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := s.queryYielding(ctx, reader, "SELECT BENCHMARK(1e12, id + 1) FROM v.t") // unlike SLEEP, it outlasts its connection
		ended <- err
	}()
	require.Eventually(t, func() bool {
		rows, _ := watcher.queryShort(t.Context(),
			"SELECT 1 FROM performance_schema.threads WHERE PROCESSLIST_INFO LIKE 'SELECT BENCHMARK%' AND PROCESSLIST_STATE = 'executing'")
		return len(rows) > 0
	}, time.Minute, 20*time.Millisecond)
	busy, err := s.session(t.Context())
	require.NoError(t, err)
	s.db.SetMaxOpenConns(1) // the KILL has to wait for that session

	cancel()
	require.Error(t, <-ended)
	s.Close()
	require.NoError(t, busy.Close())

	l.at(l.master, "SET lock_wait_timeout = 60", "ALTER TABLE v.t FORCE")
}

func TestGTIDPositionIncludesCommitsInProgress(t *testing.T) {
	l := newLab(t)
	l.everywhere("CREATE TABLE v.t (id INT PRIMARY KEY)")
	s := l.open(l.master).(*server)
	l.at(l.middle, "STOP REPLICA IO_THREAD")
	ended := make(chan error, 1)
	go func() { ended <- l.master.Exec(t.Context(), "INSERT INTO v.t VALUES (1)") }()
	l.awaitSession(s, "Waiting for semi-sync ACK%")
	position, err := s.Position(t.Context())
	l.at(l.middle, "START REPLICA IO_THREAD")
	require.NoError(t, err)
	require.NoError(t, <-ended)
	executed, err := l.master.Executed(t.Context())
	require.NoError(t, err)
	assert.Equal(t, gtidset.Must(executed).String(), position.String())
}

func (l lab) awaitSession(s *server, state string) {
	l.Helper()
	require.Eventually(l, func() bool {
		rows, _ := s.queryShort(l.Context(), "SELECT 1 FROM performance_schema.threads WHERE PROCESSLIST_USER IN ('root', 'checker') "+
			"AND PROCESSLIST_STATE LIKE '"+state+"' AND PROCESSLIST_INFO IS NOT NULL")
		return len(rows) > 0
	}, time.Minute, 20*time.Millisecond)
}
