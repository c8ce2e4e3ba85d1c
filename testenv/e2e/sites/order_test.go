package sites

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/sites"
	"github.com/failoverd/failoverd/testenv/stage"
)

// truncateAtStandby lets a server of the standby log the TRUNCATE of the MEMORY table cache.t, which then gets three rows.
func (b *pair) truncateAtStandby(seat topology.Seat) {
	ctx := b.Context()
	writer, standby := b.us.Master(ctx), b.eu.InSeat(ctx, seat)
	b.must(writer.Exec(ctx, "CREATE DATABASE cache"))
	b.must(writer.Exec(ctx, "CREATE TABLE cache.t (id INT PRIMARY KEY) ENGINE = MEMORY"))
	b.must(standby.AwaitApplied(ctx, e2e.Executed(b.T, writer).String()))
	b.at(b.eu).MustType("pause shop --reason restart")
	b.must(standby.Restart(ctx))
	b.must(standby.Exec(ctx, "SELECT * FROM cache.t"))
	b.at(b.eu).MustType("resume shop")
	b.awaitLog(b.eu, "changed nothing")
	b.must(writer.Exec(ctx, "ALTER TABLE cache.t ENGINE = InnoDB"))
	b.must(writer.Exec(ctx, "INSERT INTO cache.t VALUES (1), (2), (3)"))
	b.ready(b.us, b.eu)
}

func (b *pair) awaitLog(s sites.Site, words string) {
	b.Helper()
	b.must(s.Await(b.Context(), words, func(api.Product) bool { return strings.Contains(s.Watchers[0].Output(), words) }))
}

func (b *pair) cachedRows(server *testenv.Server) (rows int) {
	b.must(server.DB().QueryRowContext(b.Context(), "SELECT COUNT(*) FROM cache.t").Scan(&rows))
	return rows
}

// atMasterAndReplica runs a test for the server that takes over, and for the one that feeds the old site afterwards.
func atMasterAndReplica(t *testing.T, test func(*testing.T, topology.Seat)) {
	testenv.Long(t)
	for _, seat := range []topology.Seat{topology.Master, topology.Candidate} {
		t.Run(string(seat), func(t *testing.T) { test(t, seat) })
	}
}

func TestStandbysTruncateOfAMemoryTableIsNotReplayedAfterASwitch(t *testing.T) {
	atMasterAndReplica(t, switchAfterTruncate)
}

func switchAfterTruncate(t *testing.T, seat topology.Seat) {
	b := newPair(t, 2)
	b.truncateAtStandby(seat)

	b.switchTo(b.us, b.eu)

	b.judgeAll(b.eu)
	assert.Equal(t, 3, b.cachedRows(b.us.Chain.Servers[0]))
}

func TestPurgedFlushAtAStandbysReplicaDoesNotBreakTheFeedAfterASwitch(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 2), t.Context()
	replica := b.eu.InSeat(ctx, topology.Candidate)
	b.must(replica.Exec(ctx, "FLUSH PRIVILEGES"))
	b.awaitLog(b.eu, string(topology.RuleServerStray))
	b.ready(b.us, b.eu)
	b.purge(replica)

	b.switchTo(b.us, b.eu)

	b.judgeAll(b.eu)
}

func TestStandbysTruncateOfAMemoryTableIsNotReplayedAfterAForcedFailover(t *testing.T) {
	atMasterAndReplica(t, forceAfterTruncate)
}

func forceAfterTruncate(t *testing.T, seat topology.Seat) {
	b, ctx := newPair(t, 2, func(o *stage.Options) { o.Policy = []string{"holdDown: 1s"} }), t.Context() // write probes would be a surplus
	b.truncateAtStandby(seat)
	force := func(old, heir sites.Site) {
		resume := b.load.Hold()
		defer resume()
		b.must(heir.Master(ctx).AwaitApplied(ctx, e2e.Executed(t, old.Master(ctx)).String()))
		b.must(sites.Link((*testenv.Chain).Cut, old, heir))
		b.awaitRule(heir, topology.RuleFeedBroken, "does not answer")
		b.at(heir).MustType("failover shop --accept-data-loss --reason gone --yes --to-site " + heir.Name)
		b.must(sites.Link((*testenv.Chain).Heal, old, heir))
		b.must(old.Await(ctx, "the fence", func(p api.Product) bool { return p.Site.Standby() && p.Open == nil }))
	}

	force(b.us, b.eu)

	b.awaitRule(b.us, topology.RuleSiteFenced, "older transactions")
	b.at(b.us).StatusPrints("failoverd peer rejoin shop")
	b.at(b.us).MustType("peer rejoin shop --yes")
	b.ready(b.eu, b.us)
	assert.Equal(t, 3, b.cachedRows(b.us.Chain.Servers[0]))

	force(b.eu, b.us) // eu has all that us has, and needs no person
	b.ready(b.us, b.eu)
	b.judgeAll(b.us)
}

func TestLaggingStandbyIsFencedForAWriteAtItsSourceThatThePeerHasBurned(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 3), t.Context()
	writer, source, standby := b.us.Master(ctx), b.us.InSeat(ctx, topology.Candidate), b.eu.Master(ctx)
	b.must(writer.Exec(ctx, "CREATE DATABASE cache"))
	b.must(writer.Exec(ctx, "CREATE TABLE cache.t (id INT PRIMARY KEY)"))
	b.must(standby.AwaitApplied(ctx, e2e.Executed(t, writer).String()))
	report := e2e.Must(standby.DB().Conn(ctx))
	defer report.Close()
	e2e.Must(report.ExecContext(ctx, "LOCK TABLES cache.t READ"))
	var uuid string
	b.must(source.DB().QueryRowContext(ctx, "SELECT @@server_uuid").Scan(&uuid))

	b.strayWrite(source, 1)
	stray := e2e.Executed(t, source).OfServer(uuid)
	b.must(writer.AwaitApplied(ctx, stray.String()))
	e2e.Must(report.ExecContext(ctx, "UNLOCK TABLES"))

	b.awaitRule(b.eu, topology.RuleSiteFenced, stray.String())
	b.at(b.eu).MustType("peer rejoin shop --yes")
	b.ready(b.us, b.eu)
	b.judgeAll(b.us)
	assert.Zero(t, b.cachedRows(standby))
}

func TestErrantAckerFeedsNoStandbyWhileThePeerHasNoMaster(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 2), t.Context()
	master, acker, standby := b.us.Master(ctx), b.us.InSeat(ctx, topology.Candidate), b.eu.Master(ctx)
	b.must(master.Exec(ctx, "CREATE DATABASE cache"))
	b.must(master.Exec(ctx, "CREATE TABLE cache.t (id INT PRIMARY KEY)"))
	b.must(standby.AwaitApplied(ctx, e2e.Executed(t, master).String()))
	b.load.Stop()
	b.at(b.us).MustType("pause shop --reason work")
	b.at(b.eu).MustType("mode shop observe")
	b.must(standby.Exec(ctx, "STOP REPLICA IO_THREAD"))
	b.strayWrite(acker, 1)
	stray := e2e.Executed(t, acker).Minus(e2e.Executed(t, master))
	b.awaitRule(b.eu, topology.RuleFeedBroken, "has errant transactions")
	b.at(b.eu).MustType("mode shop auto")
	staysUnfed := func(why string) {
		b.awaitRule(b.eu, topology.RuleFeedBroken, why)
		var timedOut bool
		b.must(standby.DB().QueryRowContext(ctx, "SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 3)", stray.String()).Scan(&timedOut))
		require.True(t, timedOut, why)
	}

	b.must(master.Exec(ctx, "SET GLOBAL super_read_only = ON"))
	staysUnfed("has errant transactions")
	b.us.Watchers[0].Kill()
	staysUnfed("they have no leader")
	master.Kill()
	staysUnfed("is not among the hosts that answer")
	preview := b.at(b.eu).MustType("failover shop --to-site eu --accept-data-loss --dry-run")
	assert.Contains(t, preview, "is no source, for its master was not seen to have its transactions "+stray.String())

	advice := regexp.MustCompile(`"failoverd (peer set [^"]+)"`).FindAllStringSubmatch(preview, 2)
	require.Len(t, advice, 2, preview)
	assert.NotContains(t, b.at(b.eu).MustType(advice[0][1]), "does not answer")
	b.must(standby.AwaitApplied(ctx, stray.String()))
	assert.Contains(t, b.at(b.eu).MustType(advice[1][1]), "does not answer", "the dead master is listed again")
}
