package upgrade

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestRollingRestartStopsAtAProblemAndCanResume(t *testing.T) {
	testenv.Long(t)
	s := e2e.NewStage(t, stage.Options{Rewind: true, Rate: 50}) // some writes must be under way at each restart
	ctx := t.Context()
	e2e.AwaitHealthy(t, s)
	e2e.AwaitWrites(t, s, 1)
	began := time.Now()
	pids := map[string]int{}
	for _, server := range s.Chain.Servers {
		pids[server.Name] = server.PID()
	}
	master, candidate, slave, dump := s.Chain.Servers[0], s.Chain.Servers[1], s.Chain.Servers[2], s.Chain.Servers[3]

	code, out, errs := e2e.Command(t, s, "rolling-restart", s.Product, "--dry-run")
	require.Equal(t, e2e.ExitDone, code, errs)
	assert.Regexp(t, "(?s)restart db3.*restart db4.*restart db2.*switchover db1 → db2.*restart db1", out)

	require.NoError(t, stage.KeepDown(dump, "unknown variable in my.cnf"))
	code, out, errs = e2e.Command(t, s, "rolling-restart", s.Product, "--yes", "--reason", "new setting")
	t.Log(out, errs)
	require.Equal(t, e2e.ExitFailed, code)
	assert.Regexp(t, `(?s)guard of db4.*unknown\s+variable`, errs)
	assert.Equal(t, pids[candidate.Name], candidate.PID(), "nothing is restarted after the problem")
	e2e.On(t, s).StatusPrints("has stopped")
	code, _, errs = e2e.Command(t, s, "rolling-restart", s.Product, "--yes")
	assert.Equal(t, e2e.ExitRefused, code, errs)

	require.NoError(t, dump.Start(ctx))
	e2e.AwaitHealthy(t, s)
	slavePID, dumpPID := slave.PID(), dump.PID()
	code, out, errs = e2e.Command(t, s, "rolling-restart", s.Product, "--yes", "--detach")
	t.Log(out)
	require.Equal(t, e2e.ExitDone, code, errs)
	require.NoError(t, s.Await(ctx, "the restart of the candidate", func(p api.Product) bool {
		now, _ := p.Rolling.Current()
		return now.Server == candidate.Name && now.Stage == promote.RestartConfirmed
	}))
	s.Leader(ctx).Kill()
	out = e2e.Succeed(t, s, "rolling-restart", s.Product, "--last", "-o", "json")
	var result api.Rolling
	require.NoError(t, json.Unmarshal([]byte(out), &result))
	assert.Equal(t, promote.RollingDone, result.State)

	e2e.AwaitWrites(t, s, 2)
	assert.Equal(t, candidate, s.Master(ctx))
	assert.Equal(t, []int{slavePID, dumpPID}, []int{slave.PID(), dump.PID()}, "no server is restarted twice")
	for _, server := range s.Chain.Servers {
		assert.NotEqual(t, pids[server.Name], server.PID(), server.Name)
	}
	var restarts []string
	down := ""
	for _, e := range e2e.Must(s.Client.History(ctx, s.Product, 200)) {
		switch {
		case e.What == "restart begun":
			restarts, down = append(restarts, e.To), e.To
		case e.What == "restarted":
			down = ""
		case down == candidate.Name || down == master.Name:
			// Commits that wait for a restarting server would force a failover, or a change of ackers.
			assert.Zero(t, e.Plan, "%s was needed while %s was down", e.What, down)
		}
	}
	assert.Equal(t, []string{slave.Name, dump.Name, candidate.Name, master.Name}, restarts)
	_, out, _ = e2e.Command(t, s, "history", s.Product)
	t.Log(out)

	ledgers := e2e.Ledgers(t, s)
	judged := e2e.Must(ledger.JudgeServer(ctx, candidate, ledgers...))
	assert.Empty(t, judged.Lost)
	assert.Empty(t, judged.Phantom)
	for _, writes := range ledgers {
		t.Logf("%d writes acknowledged, the longest gap is %s", len(writes.Acked()), writes.Outage(began))
	}
}
