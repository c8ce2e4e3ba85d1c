package operator

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// quarantinedByAStrayUpdate returns a chain in which somebody has changed order 1 at a replica, and the application afterwards at the
// master.
func quarantinedByAStrayUpdate(t *testing.T, seat topology.Seat) *stage.Stage {
	s := e2e.Borrow(t, stage.Options{Policy: []string{"rebuild: ask"}}) // the replica must keep its stray row
	e2e.Spend(s)                                                        // all replicas end up doubted
	ctx := t.Context()
	master, replica := s.Master(ctx), e2e.ServerIn(t, s, seat)
	require.NoError(t, master.Exec(ctx, "CREATE TABLE shop.orders (id INT PRIMARY KEY, state VARCHAR(9))"))
	require.NoError(t, master.Exec(ctx, "INSERT INTO shop.orders VALUES (1, 'open')"))
	awaitOrder(t, replica, "open")
	require.NoError(t, replica.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "UPDATE shop.orders SET state = 'stray'",
		"SET GLOBAL super_read_only = ON"))
	require.NoError(t, s.Await(ctx, "the quarantine", func(p api.Product) bool {
		return e2e.Standing(p, replica.Name) == topology.Quarantined && p.Protected && p.Open == nil
	}))
	require.NoError(t, master.Exec(ctx, "UPDATE shop.orders SET state = 'paid'"))
	return s
}

func awaitOrder(t *testing.T, server *testenv.Server, want string) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		var state string
		assert.NoError(c, server.DB().QueryRowContext(t.Context(), "SELECT state FROM shop.orders").Scan(&state))
		assert.Equal(c, want, state, server.Name)
	}, e2e.Timeout, 100*time.Millisecond)
}

// consent waits until the failover waits for a person, and forces it. It returns what the command printed, in one line.
func consent(t *testing.T, s *stage.Stage) string {
	t.Helper()
	epoch := e2e.Must(s.Status(t.Context())).Epoch
	e2e.AwaitAnswers(t, s, `failover shop --accept-data-loss --dry-run`, "status")
	code, out, _ := e2e.Command(t, s, "failover", s.Product, "--reason", "test", "--yes")
	require.NotZero(t, code, out)
	out = e2e.Succeed(t, s, "failover", s.Product, "--accept-data-loss", "--reason", "test", "--yes")
	t.Log(out)
	e2e.AwaitWrites(t, s, epoch+1)
	for _, server := range e2e.Must(s.Status(t.Context())).Servers {
		assert.Equal(t, server.Seat != topology.Master, server.Doubt != nil, server.Name)
	}
	return e2e.Unwrapped(out)
}

func TestServerWithErrantRowsIsPromotedOnlyByConsentAndOthersAreDoubted(t *testing.T) {
	testenv.Long(t)
	s := quarantinedByAStrayUpdate(t, topology.Candidate)
	ctx := t.Context()
	require.NoError(t, s.Await(ctx, "that readiness says no", func(p api.Product) bool { return p.Readiness.Master().Answer == topology.No }))
	s.Master(ctx).Kill()

	assert.Contains(t, consent(t, s), "`shop`.`orders`: 1 row change (`id` = 1)")
	awaitOrder(t, s.Master(ctx), "paid")
	e2e.AssertNothingLost(t, s)

	awaitOrder(t, e2e.ServerIn(t, s, topology.Dump), "stray")
	code, out, _ := e2e.Command(t, s, "verify", s.Product)
	assert.NotZero(t, code)
	assert.Contains(t, out, s.Chain.At(testenv.Dump).Name+": differs")
}

func TestErrantUpdateOfTheOnlyAckerOverwritesNothingAtTheNewMaster(t *testing.T) {
	s := quarantinedByAStrayUpdate(t, topology.Dump)
	ctx := t.Context()
	master, candidate, slave := s.Master(ctx), e2e.ServerIn(t, s, topology.Candidate), e2e.ServerIn(t, s, topology.Slave)
	awaitOrder(t, slave, "paid")
	slave.Kill()
	candidate.Kill()
	ackers := slices.Sorted(slices.Values([]string{candidate.Name, s.Chain.At(testenv.Dump).Name}))
	require.NoError(t, s.Await(ctx, "that the dump slave acknowledges", func(p api.Product) bool {
		return slices.Equal(ackers, slices.Sorted(slices.Values(p.Ackers))) && p.Open == nil
	}))
	require.NoError(t, master.Exec(ctx, "CREATE TABLE shop.latest (id INT PRIMARY KEY)"))
	master.Kill()
	require.NoError(t, candidate.Start(ctx))
	require.NoError(t, slave.Start(ctx))
	require.NoError(t, s.Await(ctx, "the probes of both", func(p api.Product) bool {
		replicaDown := slices.ContainsFunc(p.Servers, func(server api.Server) bool { return !server.Up && server.Name != master.Name })
		return !replicaDown && p.Verdict.Rule == topology.RuleMasterDeadNoTarget
	}))

	assert.Contains(t, consent(t, s), "do not reach the new master")
	assert.NoError(t, s.Master(ctx).Exec(ctx, "TABLE shop.latest"))
	awaitOrder(t, s.Master(ctx), "paid")
	e2e.AssertNothingLost(t, s)
}
