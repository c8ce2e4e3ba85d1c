package rebuild

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
)

// A server with errant transactions is rebuilt, and no person is needed unless the policy asks for one.
func TestServersWithErrantTransactionsAreRebuilt(t *testing.T) {
	s := e2e.BorrowNew(t, stage.Options{}) // status would tell of an earlier test's loss for a day
	ctx := t.Context()
	epoch := e2e.Must(s.Status(ctx)).Epoch

	t.Run("a master that was frozen under load", func(t *testing.T) {
		history := e2e.HistoryFromNow(t, s)
		old := s.Master(ctx)
		orphans := []string{"orphan-1", "orphan-2", "orphan-3"}
		zombies := connections(t, s, old, len(orphans))
		endLoad := hammer(t, s, old)
		require.NoError(t, old.Freeze())
		awaitFrozen(t, old)
		frozen := time.Now()
		outcomes := make(chan error, len(orphans))
		for i, id := range orphans { // sent to the frozen server, read when it thaws
			go func() {
				_, err := zombies[i].ExecContext(ctx, "INSERT INTO ledger (id, web, epoch) VALUES (?, 'zombie', 0)", id)
				outcomes <- err
			}()
		}
		epoch++
		e2e.AwaitEpoch(t, s, epoch)
		e2e.AwaitWrites(t, s, epoch)
		hammered := endLoad()
		<-time.After(time.Until(frozen.Add(20 * time.Second)))
		require.NoError(t, old.Thaw())
		for range orphans {
			assert.Error(t, <-outcomes, "the old master acknowledged a write after the promotion")
		}
		awaitRebuilt(t, s, history, old.Name)
		e2e.AssertNothingLost(t, s)
		assert.NoError(t, e2e.HasAll(s.Master(ctx), hammered)(ctx))

		e2e.AwaitAnswers(t, s, `Anything lost: No\..* failoverd saved \d+ transactions? that only `+old.Name+` had in \S*errant/`, "status")
		m, text := saved(t, s, old.Name)
		assert.Equal(t, epoch, m.Epoch)
		assert.Equal(t, m.Set.String(), m.Found.String(), "all of it was in the binary log")
		found := 0
		for _, id := range orphans {
			if strings.Contains(text, "'"+id+"'") {
				found++
			}
		}
		t.Logf("%d of %d orphans among %d errant transactions\n%s", found, len(orphans), m.Set.Count(), text)
		assert.NotZero(t, found, "the writes that waited are there to read")
		for _, writes := range append(e2e.Ledgers(t, s), hammered) { // whatever else is there, nobody was told that it is committed
			for _, w := range writes.Acked() {
				assert.NotContains(t, text, "'"+w.ID+"'")
			}
		}
		e2e.AssertSameData(t, s)
	})

	t.Run("a candidate that somebody wrote to", func(t *testing.T) {
		history := e2e.HistoryFromNow(t, s)
		candidate := e2e.ServerIn(t, s, topology.Candidate)
		var byHand gtidset.Set
		inPause(t, s, func() { byHand = writeByHand(t, candidate, "by-hand-1", "by-hand-2") })
		awaitRebuilt(t, s, history, candidate.Name)
		m, text := saved(t, s, candidate.Name)
		assert.True(t, m.Found.Contains(byHand), "%s of %s", m.Found, byHand)
		assert.Contains(t, text, "'by-hand-2'")
		exit, shown, said := e2e.Command(t, s, "errant", s.Product)
		assert.Zero(t, exit, said)
		assert.Regexp(t, `-- Plan \d+ saved \d+ transactions? of `+candidate.Name+` at .*\n-- in s3://\S+/errant/shop/`+candidate.Name, shown)
		assert.Contains(t, shown, "'by-hand-2'")
		require.NoError(t, s.Await(ctx, "the GTIDs out of use", func(api.Product) bool {
			return e2e.Executed(t, s.Master(ctx)).Contains(byHand)
		}))
		e2e.AssertSameData(t, s)

		// The slave took its seat meanwhile.
		if e2e.ServerIn(t, s, topology.Candidate) != candidate {
			e2e.Succeed(t, s, "server", "make-candidate", "shop", candidate.Name, "--yes", "--reason", "to promote it")
			e2e.AwaitHealthy(t, s)
		}
		e2e.Succeed(t, s, "switchover", "shop", "--to", candidate.Name, "--yes", "--reason", "to see what GTIDs it gives")
		e2e.AwaitWrites(t, s, epoch+1)
		epoch = e2e.Must(s.Status(ctx)).Epoch
		require.Equal(t, candidate.Name, s.Master(ctx).Name)
		assert.Greater(t, e2e.Executed(t, candidate).Last(m.UUID), byHand.Last(m.UUID), "it goes on behind what is out of use")
		e2e.AwaitHealthy(t, s)
		e2e.AssertNothingLost(t, s)
		e2e.AssertSameData(t, s)
	})

	t.Run("with rebuild: ask a person says when", func(t *testing.T) {
		history := e2e.HistoryFromNow(t, s)
		inventory, err := s.Client.Inventory(ctx)
		require.NoError(t, err)
		asks := strings.Replace(inventory.Inventory, "    servers:", "    rebuild: ask\n    servers:", 1)
		_, err = s.Client.Apply(ctx, api.InventoryRequest{Inventory: asks})
		require.NoError(t, err)
		// The backups are encrypted and in another store, and their host is gone when the transactions are saved.
		identity := e2e.Must(snapshot.GenerateKey())
		require.NoError(t, s.StartDump(ctx, "every: 24h", fmt.Sprintf("encryption: {recipients: [%s]}", identity.Recipient())))
		e2e.Must(s.AwaitCopies(ctx, "a snapshot", e2e.Timeout, func(c api.Copies) bool { return c.Newest != nil }))
		s.Dump.Kill()
		dump := e2e.ServerIn(t, s, topology.Dump)
		inPause(t, s, func() { writeByHand(t, dump, "asked-1") })
		require.NoError(t, s.Await(ctx, "the quarantine", func(p api.Product) bool {
			return e2e.Standing(p, dump.Name) == topology.Quarantined && p.Open == nil
		}))
		for until := time.Now().Add(3 * time.Second); time.Now().Before(until); <-time.After(100 * time.Millisecond) {
			p := e2e.Must(s.Status(ctx))
			require.Equal(t, topology.Quarantined, e2e.Standing(p, dump.Name))
			require.Nil(t, p.Open)
		}
		e2e.On(t, s).StatusPrints("failoverd server rebuild shop " + dump.Name)
		code, out, errs := e2e.Command(t, s, "server", "rebuild", "shop", dump.Name, "--yes", "--reason", "the row is of no use")
		require.Zero(t, code, out+errs)
		t.Log(out)
		awaitRebuilt(t, s, history, dump.Name)
		_, text := saved(t, s, dump.Name)
		assert.NotContains(t, text, "asked-1")
		assert.Contains(t, string(e2e.Must(io.ReadAll(e2e.Must(age.Decrypt(strings.NewReader(text), identity))))), "'asked-1'")
		key := filepath.Join(t.TempDir(), "identity.txt")
		require.NoError(t, os.WriteFile(key, []byte(identity.String()), 0o600))
		code, out, errs = e2e.Command(t, s, "errant", s.Product, "--identity", key)
		assert.Zero(t, code, errs)
		assert.Contains(t, out, "'asked-1'")
		e2e.AwaitHealthy(t, s)
		e2e.AssertNothingLost(t, s)
		e2e.AssertSameData(t, s)
	})

	assert.Equal(t, epoch, e2e.Must(s.Status(ctx)).Epoch, "nobody else was promoted")
	historySaysWhenTheyMoved(t, s, epoch) // here, where the leader has led for long enough
	if leader := s.Leader(ctx); leader != nil {
		t.Logf("log of %s:\n%s", leader.Name, leader.Output())
	}
}

// hammer writes to a server up to 200 times a second until end is called, so that writes are acknowledged in its last moments.
// A load that stayed would keep the clones of a slow machine from catching up.
func hammer(t *testing.T, s *stage.Stage, server *testenv.Server) (end func() ledger.Writes) {
	t.Helper()
	db, err := s.Chain.Open(testenv.Clients, server.Name, testenv.Accounts.App, testenv.Database)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var writer ledger.Writer
	var client sync.WaitGroup
	client.Go(func() {
		defer db.Close()
		writer.Run(ctx, db, 5*time.Millisecond, ledger.Write{Client: "hammer"})
	})
	end = func() ledger.Writes {
		cancel()
		client.Wait()
		return writer.Writes()
	}
	t.Cleanup(func() { end() })
	require.Eventually(t, func() bool { return len(writer.Writes().Acked()) >= 50 }, e2e.Timeout, 20*time.Millisecond)
	return end
}

// connections are established sessions of the application, one each.
func connections(t *testing.T, s *stage.Stage, server *testenv.Server, n int) []*sql.Conn {
	t.Helper()
	db, err := s.Chain.Open(testenv.Clients, server.Name, testenv.Accounts.App, testenv.Database)
	require.NoError(t, err)
	t.Cleanup(func() { db.Close() })
	var out []*sql.Conn
	for range n {
		conn, err := db.Conn(t.Context())
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		out = append(out, conn)
	}
	return out
}

// awaitFrozen waits until nothing answers: on a busy machine a server's threads stop a moment after the signal.
func awaitFrozen(t *testing.T, server *testenv.Server) {
	t.Helper()
	require.Eventually(t, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		return server.DB().PingContext(ctx) != nil
	}, 5*time.Second, time.Millisecond)
}

// writeByHand opens a replica as root, writes ledger rows and leaves it open. The
// result are the transactions.
func writeByHand(t *testing.T, server *testenv.Server, ids ...string) gtidset.Set {
	t.Helper()
	conn, err := server.DB().Conn(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	var uuid string
	require.NoError(t, conn.QueryRowContext(t.Context(), "SELECT @@server_uuid").Scan(&uuid))
	before := e2e.Executed(t, server).OfServer(uuid)
	_, err = conn.ExecContext(t.Context(), "SET GLOBAL read_only = OFF")
	require.NoError(t, err)
	for _, id := range ids {
		_, err := conn.ExecContext(t.Context(), "INSERT INTO shop.ledger (id, web, epoch) VALUES (?, 'hand', 0)", id)
		require.NoError(t, err)
	}
	set := e2e.Executed(t, server).OfServer(uuid).Minus(before)
	require.GreaterOrEqual(t, set.Count(), int64(len(ids)))
	return set
}

// awaitRebuilt waits until the history tells of a rebuild and everybody is in rotation again.
func awaitRebuilt(t *testing.T, s *stage.Stage, history func() []journal.Entry, name string) {
	t.Helper()
	start := time.Now()
	require.NoError(t, s.Await(t.Context(), "the rebuild of "+name, func(api.Product) bool {
		return slices.ContainsFunc(history(), func(e journal.Entry) bool {
			return e.What == string(promote.Rebuild) && e.Result == journal.ResultDone && slices.ContainsFunc(e.Phases, func(n promote.Note) bool {
				return strings.HasPrefix(n.Step, string(promote.Cloned)+" "+name+" ")
			})
		})
	}))
	e2e.AwaitHealthy(t, s)
	t.Logf("%s was rebuilt after %s", name, time.Since(start).Round(time.Millisecond))
}

// saved is the newest manifest of a server and the SQL that it names.
func saved(t *testing.T, s *stage.Stage, name string) (errant.Manifest, string) {
	t.Helper()
	store, err := storeurl.Open(t.Context(), s.StoreURL(), s3.Options{AccessKeyID: s.S3.AccessKey, SecretAccessKey: s.S3.SecretKey})
	require.NoError(t, err)
	entries, err := store.List(t.Context(), fmt.Sprintf("errant/%s/%s/", s.Product, name))
	require.NoError(t, err)
	var newest errant.Manifest
	for _, e := range entries {
		if strings.HasSuffix(e.Key, "/manifest.json") {
			o, err := store.Get(t.Context(), e.Key)
			require.NoError(t, err)
			var m errant.Manifest
			require.NoError(t, json.Unmarshal(o.Body, &m))
			if m.SavedAt.After(newest.SavedAt) {
				newest = m
			}
		}
	}
	require.False(t, newest.SavedAt.IsZero(), "no manifest in %v", entries)
	var text strings.Builder
	for _, part := range newest.SQL {
		o, err := store.Get(t.Context(), part.Key)
		require.NoError(t, err)
		text.Write(o.Body)
	}
	require.NotEmpty(t, newest.Binlog)
	return newest, text.String()
}

// historySaysWhenTheyMoved looks for a promotion's web servers. A leader writes that down once it has led for 40 s, for
// then all have reported to it.
func historySaysWhenTheyMoved(t *testing.T, s *stage.Stage, epoch uint64) {
	t.Helper()
	var moved *journal.Moved
	require.Eventually(t, func() bool {
		entries, err := s.Client.History(t.Context(), s.Product, 200)
		for _, e := range entries {
			if e.Moved != nil && e.Epoch == epoch {
				moved = e.Moved
			}
		}
		return err == nil && moved != nil
	}, 2*time.Minute, 500*time.Millisecond)
	t.Log(moved)
	assert.Equal(t, len(s.Webs), moved.Known)
	assert.Equal(t, len(s.Webs), moved.Moved)
}
