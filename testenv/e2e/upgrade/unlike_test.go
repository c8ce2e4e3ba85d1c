package upgrade

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestInstallationWhoseServersDifferIsUpgradedFailsOverAndIsTold(t *testing.T) {
	e2e.SkipIfShort(t)
	testenv.Long(t)
	old, present := e2e.ReleasedProgram(t, released.Last), e2e.Program(t)
	s := e2e.NewStage(t, stage.Options{Binary: old, Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]},
		Policy: []string{"holdDown: 1s"}}) // status is read after a failover, and a hold-down would be its news
	ctx := t.Context()
	db1, db2, db3 := s.Chain.Server("db1"), s.Chain.Server("db2"), s.Chain.Server("db3")
	for _, setting := range []string{"collation_server = utf8mb4_unicode_ci", "time_zone = '+09:00'", "max_connections = 900"} {
		require.NoError(t, db1.Exec(ctx, "SET PERSIST "+setting))
	}
	e2e.AwaitWrites(t, s, 1)
	for _, w := range s.Watchers {
		require.NoError(t, w.Program.Stop(20*time.Second))
		w.Program.Become(present)
		require.NoError(t, w.Program.Start())
		e2e.AwaitHealthy(t, s)
	}
	awaitUnlike := func(from string, servers ...string) {
		t.Helper()
		require.NoError(t, s.Await(ctx, "the warnings", func(p api.Product) bool {
			var named []string
			for _, w := range p.Warnings {
				if w.Check == topology.ReqSameSettings && strings.Contains(w.Text, from) {
					named = append(named, w.Server)
				}
			}
			slices.Sort(named)
			return slices.Equal(named, servers)
		}))
	}
	run := func(args ...string) string {
		t.Helper()
		code, out, errs := e2e.Command(t, s, args...)
		require.Zero(t, code, out+errs)
		return out + errs
	}
	repair := func(server *testenv.Server) {
		t.Helper()
		var findings []api.Finding
		code, out, errs := e2e.Command(t, s, "doctor", s.Product, "-o", "json")
		require.NoError(t, json.Unmarshal([]byte(out), &findings), "%d %s", code, errs)
		at := slices.IndexFunc(findings, func(f api.Finding) bool {
			return f.Check == topology.ReqSameSettings && f.Server == server.Name
		})
		require.GreaterOrEqual(t, at, 0, out)
		for statement := range strings.SplitSeq(findings[at].Fix, "; ") {
			require.NoError(t, server.Exec(ctx, statement))
		}
	}
	failOver := func(from, to *testenv.Server, epoch uint64) {
		t.Helper()
		killed := time.Now()
		from.Kill()
		e2e.AwaitWrites(t, s, epoch)
		t.Logf("writes at %s after %s", to.Name, time.Since(killed))
		require.Equal(t, to, s.Master(ctx))
		require.NoError(t, from.Start(ctx))
		e2e.AwaitHealthy(t, s)
	}

	const names = "in collation_server, time_zone, max_connections"
	awaitUnlike("from master db1 "+names, "db2", "db3")
	assert.Contains(t, strings.Join(strings.Fields(run("status", s.Product)), " "), "db2 differs from master db1 "+names)
	assert.Contains(t, run("switchover", s.Product, "--dry-run", "--accept-differences"), "db2 differs from master db1 "+names)
	assert.Contains(t, run("doctor", s.Product), "SET PERSIST time_zone = '+09:00'")

	// Both heirs differ, and db2 gets what changes results. The former master is cloned from a server with another collation, and keeps
	// its own.
	failOver(db1, db2, 2)
	require.NoError(t, db1.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "CREATE TABLE shop.stray AS SELECT 1 AS n",
		"SET GLOBAL super_read_only = ON"))
	require.NoError(t, s.Await(ctx, "the quarantine", func(p api.Product) bool { return e2e.Standing(p, "db1") != topology.In }))
	e2e.AwaitHealthy(t, s)
	awaitUnlike("from former master db1 in max_connections", "db2", "db3")

	// The slave db1 is what the application is used to, and the candidate db3 is not.
	repair(db2)
	awaitUnlike("from master db2 "+names, "db3")
	failOver(db2, db1, 3)
	repair(db3)
	awaitUnlike("")
	e2e.AssertNothingLost(t, s)
}
