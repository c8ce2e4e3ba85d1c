package sites

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/sites"
)

func TestRejoinRefusesThePeersMyISAMRowsAndBearsItsMemoryTable(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 2), t.Context()
	b.load.Stop()
	old, heir := b.us.Master(ctx), b.eu.Master(ctx)
	b.must(sites.Link((*testenv.Chain).Cut, b.us, b.eu))
	b.awaitRule(b.eu, topology.RuleFeedBroken, "does not answer")
	b.at(b.eu).MustType("failover shop --to-site eu --accept-data-loss --reason gone --yes")
	b.must(old.Exec(ctx, "CREATE DATABASE surplus"))
	for _, statement := range []string{"CREATE DATABASE cache", "CREATE TABLE cache.t (id INT PRIMARY KEY) ENGINE = MyISAM",
		"INSERT INTO cache.t VALUES (1), (2), (3)", "CREATE TABLE cache.online (id SERIAL) ENGINE = MEMORY"} {
		b.must(heir.Exec(ctx, statement))
	}
	visits, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		for testenv.Pause(visits, 100*time.Millisecond) == nil {
			_ = heir.Exec(visits, "INSERT INTO cache.online VALUES ()") // it fails only at the end
		}
	}()
	b.must(sites.Link((*testenv.Chain).Heal, b.us, b.eu))
	b.awaitRule(b.us, topology.RuleSiteFenced, "it has")

	code, out := b.at(b.us).Type("peer rejoin shop --yes")
	assert.NotEqual(t, e2e.ExitDone, code)
	assert.Contains(t, out, "would leave these tables empty: cache.t")
	b.must(old.Exec(ctx, "SHOW TABLES FROM surplus"))

	b.must(heir.Exec(ctx, "ALTER TABLE cache.t ENGINE = InnoDB"))
	b.must(b.eu.InSeat(ctx, topology.Candidate).AwaitApplied(ctx, e2e.Executed(t, heir).String()))
	b.at(b.us).MustType("peer rejoin shop --yes")
	b.at(b.us).StatusPrints("`cache`.`online` is a MEMORY table")
	stop()
	b.must(heir.ExecAll(ctx, "TRUNCATE TABLE cache.online", "ALTER TABLE cache.online ENGINE = InnoDB"))
	b.must(sites.AwaitReady(ctx, b.eu, b.us))
	assert.Equal(t, 3, b.cachedRows(old))
}

func TestBinaryLogFilterAtTheWriterStopsASwitchAndItsRejoinNeedsConsent(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 2), t.Context()
	b.load.Stop()
	old := b.us.Master(ctx)
	b.whileDown(old, func() { old.Configure("binlog_ignore_db=cache") })
	b.at(b.us).StatusPrints("has a binary log filter")
	code, out := b.at(b.us).Type("switchover shop --yes --to-site eu")
	assert.NotEqual(t, e2e.ExitDone, code)
	assert.Contains(t, out, "has a binary log filter")

	b.must(sites.Link((*testenv.Chain).Cut, b.us, b.eu))
	b.awaitRule(b.eu, topology.RuleFeedBroken, "does not answer")
	b.at(b.eu).MustType("failover shop --to-site eu --accept-data-loss --reason gone --yes")
	b.must(old.Exec(ctx, "CREATE DATABASE surplus"))
	b.must(sites.Link((*testenv.Chain).Heal, b.us, b.eu))
	b.awaitRule(b.us, topology.RuleSiteFenced, "it has")
	b.whileDown(old, func() { old.Configure() })

	assert.EventuallyWithT(t, func(c *assert.CollectT) {
		_, out := b.at(b.us).Type("peer rejoin shop --dry-run")
		assert.Contains(c, out, "had a filter")
	}, time.Minute, time.Second)
	assert.Contains(t, b.at(b.us).MustType("peer rejoin shop --yes --accept-data-loss --reason filter"), "this site is the standby")
}
