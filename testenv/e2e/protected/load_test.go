package protected

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// load has a client at every server of the chain, which writes whenever that one lets it and waits for each answer. So it
// also hears what an old master acknowledges. It only inserts: an update of a missing row would stop an applier, and so
// tell failoverd what it has to know by itself.
type load struct {
	pools map[*testenv.Server]*sql.DB
	ledger.Writer
}

func startLoad(t *testing.T, chain *testenv.Chain) *load {
	l := &load{pools: map[*testenv.Server]*sql.DB{}}
	for _, s := range chain.Servers {
		if s.Seat != testenv.Spare {
			pool, err := chain.Open("web", s.Name, testenv.Accounts.App, testenv.Database)
			require.NoError(t, err)
			l.pools[s] = pool
		}
	}
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for s, pool := range l.pools {
		clients.Go(func() {
			defer pool.Close()
			l.Run(t.Context(), pool, 40*time.Millisecond, ledger.Write{Client: "web", Server: s.Name})
		})
	}
	return l
}

func insertSQL(id string) string {
	return "INSERT INTO shop.ledger (id, web, epoch) VALUES ('" + id + "', 'web', 0)"
}

func (l *load) insert(ctx context.Context, s *testenv.Server) error {
	_, err := l.Send(ctx, l.pools[s], ledger.Write{Client: "web", Server: s.Name})
	return err
}

// acked returns the writes that were acknowledged so far.
func (l *load) acked() ledger.Writes { return l.Writes().Acked() }

// writesFlow waits for a few more acknowledged writes.
func (d *deployment) writesFlow() {
	d.t.Helper()
	d.writes(5)
}

// writesFlowFor gives failoverd the time to do something wrong.
func (d *deployment) writesFlowFor(span time.Duration) {
	d.t.Helper()
	require.NoError(d.t, testenv.Pause(d.t.Context(), span))
	d.writesFlow()
}

func (d *deployment) writes(more int) {
	d.t.Helper()
	wanted := len(d.load.acked()) + more
	d.eventually("writes go on", func(context.Context) error {
		if len(d.load.acked()) < wanted {
			return errors.New("too few were acknowledged")
		}
		return nil
	})
}

// nothingIsLost requires that the master has every write that was acknowledged so far.
func (d *deployment) nothingIsLost() {
	d.t.Helper()
	d.do(hasAll(d.masterNow(), d.load.acked()))
}

// getsAllWrites waits until a server has every write that was acknowledged so far.
func (d *deployment) getsAllWrites(s *testenv.Server) {
	d.t.Helper()
	d.eventually(s.Name+" has all writes", hasAll(s, d.load.acked()))
}

func hasAll(s *testenv.Server, writes ledger.Writes) func(context.Context) error {
	return func(ctx context.Context) error {
		j, err := ledger.JudgeServer(ctx, s, writes)
		if len(j.Lost) > 0 {
			return fmt.Errorf("%s lacks %d of %d acknowledged writes", s.Name, len(j.Lost), j.Acked)
		}
		return err
	}
}

func TestAckedWriteCheckReportsALostRow(t *testing.T) {
	server, db := mysqltest.LedgerServer(t)
	l := &load{pools: map[*testenv.Server]*sql.DB{server: db}}
	require.NoError(t, errors.Join(l.insert(t.Context(), server), l.insert(t.Context(), server)))
	require.NoError(t, hasAll(server, l.acked())(t.Context()))
	require.NoError(t, server.Exec(t.Context(), "DELETE FROM shop.ledger LIMIT 1"))
	require.EqualError(t, hasAll(server, l.acked())(t.Context()), "db1 lacks 1 of 2 acknowledged writes")
}
