package operator

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Master and candidate die together: failoverd waits and names the server that it waits for. The slave is promoted only
// when a person accepts the loss.
func TestLosingMasterAndCandidateNeedsOperatorToAcceptLoss(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{Policy: []string{"rebuild: ask"}}) // the test looks at the quarantined servers
	ctx := t.Context()
	master, candidate := s.Chain.At(testenv.Master), s.Chain.At(testenv.Candidate)
	epoch := e2e.Must(s.Status(ctx)).Epoch
	began := time.Now()
	// Only master and candidate have the last writes. The pause keeps failoverd
	// from mending that.
	e2e.On(t, s).Pause("to lose something")
	pauseWriting(t, s, func() {
		for _, seat := range []string{testenv.Slave, testenv.Dump} {
			require.NoError(t, s.Chain.At(seat).Exec(ctx, "STOP REPLICA IO_THREAD"))
		}
	})
	acked := func() int { return len(e2e.Ledgers(t, s)[0].Acked()) }
	underWay := acked() + 1
	require.NoError(t, s.Await(ctx, "writes that two servers lack", func(p api.Product) bool {
		behind := 0
		for _, server := range p.Servers {
			// else it may be an older look
			if server.Lag != nil && *server.Lag >= 20 && server.Facts.Link != nil && server.Facts.Link.IO == topology.Off {
				behind++
			}
		}
		return behind == 2 && acked() > underWay // write probes are part of the lag
	}))
	var wg sync.WaitGroup
	wg.Go(master.Kill)
	wg.Go(candidate.Kill)
	wg.Wait()
	require.NoError(t, s.Await(ctx, "the rule", func(p api.Product) bool {
		missedByAll := slices.ContainsFunc(p.Servers, func(server api.Server) bool { // the rule needs only a majority
			return server.Name == candidate.Name && server.Contacts == "refusing connections from 3 of 3 watchers"
		})
		return p.Verdict.Rule == "master-dead-no-target" && p.Open == nil && missedByAll
	}))

	e2e.On(t, s).StatusMatch(`operator has paused the product until .* to lose something`)
	e2e.On(t, s).StatusPrints(candidate.Name + " (refusing connections from 3 of 3 watchers)")
	e2e.Succeed(t, s, "status")
	out := e2e.Succeed(t, s, "explain", "shop")
	assert.Contains(t, out, "\"failoverd failover shop --accept-data-loss --reason TEXT\"")
	assert.Contains(t, out, "TWO")
	t.Log(out)
	code, _, errs := e2e.Command(t, s, "failover", "shop", "--yes", "--reason", "both hosts are gone")
	assert.Equal(t, e2e.ExitRefused, code)
	assert.Contains(t, errs, candidate.Name+" (refusing connections from 3 of 3 watchers)")
	assert.Contains(t, errs, "failoverd failover shop --accept-data-loss")
	out = e2e.Succeed(t, s, "failover", "shop", "--accept-data-loss", "--dry-run")
	assert.Contains(t, out, "what may be lost:")
	p := e2e.Must(s.Status(ctx))
	require.Equal(t, epoch, p.Epoch)
	require.Nil(t, p.Open)

	e2e.Succeed(t, s, "resume", "shop")
	out = e2e.Succeed(t, s, "failover", "shop", "--accept-data-loss", "--yes", "--reason", "both hosts are gone")
	t.Log(out)
	assert.Regexp(t, `at least \d+ transactions that `+master.Name+` had committed`, out)
	assert.Contains(t, out, "what "+candidate.Name+" acknowledged and no other server received")
	slave := s.Chain.At(testenv.Slave).Name
	assert.Contains(t, out, fmt.Sprintf("%s is the master of shop, epoch %d", slave, epoch+1))
	e2e.AwaitEpoch(t, s, epoch+1)
	e2e.AwaitWrites(t, s, epoch+1)
	answers := slave + ` took over on the order of operator.* Anything lost: Yes\. ` + slave + ` lacks at least \d+ transactions`
	e2e.AwaitAnswers(t, s, answers, "status")
	out = e2e.Succeed(t, s, "history", "shop", "--since", time.Since(began).String())
	assert.Contains(t, out, "failover skipped")
	assert.Regexp(t, `at least \d+ transactions that `+master.Name+` had committed`, out)
	assert.Contains(t, out, "why: both hosts are gone")
	assert.Contains(t, out, "loss that operator accepted:")

	// A server that returns with errant transactions does not rejoin.
	require.NoError(t, master.Start(ctx))
	require.NoError(t, candidate.Start(ctx))
	require.NoError(t, s.Await(ctx, "the quarantine of both", func(p api.Product) bool {
		quarantined := 0
		for _, server := range p.Servers {
			if server.Standing == topology.Quarantined {
				quarantined++
			}
		}
		return quarantined == 2 && p.Open == nil
	}))
	e2e.AwaitWrites(t, s, epoch+1)
	p = e2e.Must(s.Status(ctx))
	assert.Equal(t, epoch+1, p.Epoch)
	e2e.On(t, s).StatusMatch("server-quarantined (" + candidate.Name + ", )?" + master.Name)
	e2e.Succeed(t, s, "status")
	out = e2e.Succeed(t, s, "server", "rebuild", "shop", master.Name, "--dry-run")
	assert.Contains(t, out, "ALL DATA of "+master.Name)
	assert.Contains(t, out, "saved to the object store first")
	t.Log(out)
	j, err := ledger.JudgeServer(ctx, s.Master(ctx), e2e.Ledgers(t, s)...)
	require.NoError(t, err)
	t.Logf("%d acknowledged, %d of them lost as accepted", j.Acked, len(j.Lost))
	assert.NotEmpty(t, j.Lost, "else nothing was tested")

	b := e2e.On(t, s)
	b.EditInventory("rebuild: ask", "rebuild: auto")
	b.Await("one of the two is rebuilt", func(p api.Product) bool { // so that each clone has a timeout of its own
		return e2e.Standing(p, master.Name) == topology.In || e2e.Standing(p, candidate.Name) == topology.In
	})
}

// pauseWriting does something while nothing is written and everybody has it all:
// a receiver that is stopped under load has half a transaction in its relay log,
// and its applier then takes a minute to stop.
func pauseWriting(t *testing.T, s *stage.Stage, do func()) {
	t.Helper()
	conn, err := s.Chain.At(testenv.Master).DB().Conn(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	_, err = conn.ExecContext(t.Context(), "FLUSH TABLES WITH READ LOCK")
	require.NoError(t, err)
	var all string
	require.NoError(t, conn.QueryRowContext(t.Context(), "SELECT @@global.gtid_executed").Scan(&all))
	for _, server := range s.Chain.Servers {
		var late int
		require.NoError(t, server.DB().QueryRowContext(t.Context(), "SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 20)", all).Scan(&late))
		require.Zero(t, late, server.Name)
	}
	do()
	_, err = conn.ExecContext(t.Context(), "UNLOCK TABLES")
	require.NoError(t, err)
}
