package sites

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/sites"
)

func TestExerciseLeavesProductionAlone(t *testing.T) {
	b, ctx := borrowPair(t), t.Context()
	b.load.Stop() // a client that is pinned to the standby's master would be one under test
	for _, s := range []sites.Site{b.us, b.eu} {
		b.must(b.load.Start(ctx, s.Name, b.proxies[s.Name], 100*time.Millisecond, true))
	}
	const tested = "SELECT COUNT(*) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = 'trial'"
	onlyAt := func(master *testenv.Server) {
		for _, server := range slices.Concat(b.us.Chain.Servers, b.eu.Chain.Servers) {
			assert.Equal(t, server == master, b.at(b.eu).Value(server, tested) == "1", server.Name)
		}
	}
	cuts := []bool{true}
	if testenv.IsLong() {
		cuts = append(cuts, false)
	}
	for _, cut := range cuts {
		if cut {
			b.must(sites.Link((*testenv.Chain).Cut, b.us, b.eu))
			b.awaitRule(b.eu, topology.RuleFeedBroken, "does not answer")
		}
		b.at(b.eu).Refuses("failoverd peer exercise shop", "failover", "shop", "--to-site", "eu", "--dry-run")
		master := b.eu.Master(ctx)
		assert.Contains(t, e2e.Unwrapped(b.at(b.eu).Insist("peer", "exercise", "shop", "--yes")), "open for tests at")
		b.must(master.Exec(ctx, "CREATE DATABASE trial"))
		b.at(b.eu).Refuses("has the test data", "failover", "shop", "--to-site", "eu", "--accept-data-loss", "--dry-run")
		b.must(sites.Link((*testenv.Chain).Heal, b.us, b.eu))
		b.at(b.us).StatusPrints("There is no standby")
		b.at(b.eu).StatusPrints("site us has no standby")
		b.must(b.load.AwaitWrites(ctx, "us", "eu"))
		onlyAt(master)

		b.at(b.eu).Insist("peer", "rejoin", "shop", "--yes")
		b.ready(b.us, b.eu)
		b.at(b.eu).StatusPrints("Anything lost: No")
	}
	b.switchTo(b.us, b.eu)
	b.judgeAll(b.eu)
	onlyAt(nil)
}
