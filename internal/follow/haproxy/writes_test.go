package haproxy_test

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// moves is how often the writer moves.
const moves = 6

// TestNoWriteReachesTheOldMaster moves the published writer between two servers that would both take writes, which no real chain
// has, while clients with lasting connections write through HAProxy.
func TestNoWriteReachesTheOldMaster(t *testing.T) {
	p := startProxy(t)
	chain := mysqltest.NewChain(t, testenv.Options{Bare: true, Relaxed: true, Progress: func(s string) { t.Log(s) },
		Servers: []testenv.ServerSpec{{Name: "db1", Seat: testenv.Master}, {Name: "db2", Seat: testenv.Master}}})
	for _, s := range chain.Servers {
		require.NoError(t, s.Exec(t.Context(), "SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF"))
		require.NoError(t, s.Exec(t.Context(), "CREATE TABLE shop.writes (id BIGINT PRIMARY KEY, begun BIGINT NOT NULL)"))
	}

	key, err := publish.GenerateKey()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	var head *publish.Head
	moveTo := func(s *testenv.Server) {
		writer := &publish.Server{Host: s.Host, Port: s.Port, ServerUUID: s.Name}
		epoch := uint64(1)
		if head != nil {
			epoch = head.Document.Products["shop"].Epoch + 1
		}
		head, err = publish.Render(head,
			publish.Input{Zones: []string{}, Products: map[string]publish.Product{"shop": {Epoch: epoch, State: "healthy", Writer: writer,
				Readers: []publish.Server{}}}}, key, time.Now())
		require.NoError(t, err)
		_, err = store.Put(t.Context(), publish.HeadKey, head.Bytes, object.Always)
		require.NoError(t, err)
	}
	moveTo(chain.Servers[0])

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		assert.NoError(t, follow.Run(ctx, follow.Config{Store: store, Trust: publish.Trust{key.Public()},
			CacheDir: filepath.Join(t.TempDir(), "cache"), Poll: 5 * time.Millisecond,
			Targets: []follow.Target{{HAProxy: p.place}}}, hclog.NewNullLogger()))
	})
	w := &writers{acked: map[int64]int64{}}
	for range 8 {
		running.Go(func() { w.run(ctx, p.writes) })
	}

	var moved []int64 // when the config with each next writer was made
	for move := 1; move <= moves; move++ {
		since := time.Now().UnixNano()
		moved = append(moved, since)
		now := chain.Servers[move%2]
		moveTo(now)
		require.Eventually(t, func() bool { return len(rows(t, now, since)) >= 50 }, backendTimeout, tick, "writes go to %s", now.Name)
	}
	stop()
	running.Wait()

	for i, since := range moved {
		until := time.Now().UnixNano()
		if i+1 < len(moved) {
			until = moved[i+1]
		}
		old, now := chain.Servers[i%2], chain.Servers[(i+1)%2]
		opened := until
		for id := range rows(t, now, since) {
			if at, acked := w.acked[id]; acked {
				opened = min(opened, at)
			}
		}
		late := 0
		for _, begun := range rows(t, old, opened) {
			if begun < until {
				late++
			}
		}
		assert.Zero(t, late, "writes that began after %s was open and reached %s, move %d", now.Name, old.Name, i+1)
	}
	t.Logf("%d writes acknowledged, %d failed, over %d moves", len(w.acked), w.failed.Load(), moves)
}

// rows are the writes that a server has, and when their clients began them.
func rows(t *testing.T, s *testenv.Server, since int64) map[int64]int64 {
	t.Helper()
	found, err := s.DB().QueryContext(context.WithoutCancel(t.Context()), "SELECT id, begun FROM shop.writes WHERE begun > ?", since)
	require.NoError(t, err)
	defer found.Close()
	out := map[int64]int64{}
	for found.Next() {
		var id, begun int64
		require.NoError(t, found.Scan(&id, &begun))
		out[id] = begun
	}
	require.NoError(t, found.Err())
	return out
}

// writers are clients, and when each of their writes was acknowledged.
type writers struct {
	next, failed atomic.Int64
	mu           sync.Mutex
	acked        map[int64]int64
}

// run writes over one connection until that breaks, then over another.
func (w *writers) run(ctx context.Context, address string) {
	app := testenv.Accounts.App
	cfg := mysql.NewConfig()
	cfg.Net, cfg.Addr, cfg.User, cfg.Passwd, cfg.DBName = "tcp", address, app.User, app.Password, testenv.Database
	cfg.InterpolateParams, cfg.Logger = true, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		panic(fmt.Sprint("a wrong test: ", err))
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	db.SetMaxOpenConns(1)
	for ctx.Err() == nil {
		id := w.next.Add(1)
		if _, err := db.ExecContext(ctx, "INSERT INTO writes VALUES (?, ?)", id, time.Now().UnixNano()); err != nil {
			w.failed.Add(1)
			select {
			case <-time.After(time.Millisecond):
			case <-ctx.Done():
			}
			continue
		}
		w.mu.Lock()
		w.acked[id] = time.Now().UnixNano()
		w.mu.Unlock()
	}
}
