package sites

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/sites"
)

func TestMemoryTableOrLogFilterThatComesLaterStopsASwitchUntilItIsMended(t *testing.T) {
	testenv.Long(t)
	b := newPair(t, 2)
	ctx := t.Context()
	writer := b.us.Master(ctx)
	b.ready(b.us, b.eu)
	refused := func(why string) {
		code, out := b.at(b.us).Type("switchover shop --yes --to-site eu")
		assert.NotEqual(t, e2e.ExitDone, code)
		assert.Regexp(t, why, e2e.Unwrapped(out))
	}

	b.must(writer.ExecAll(ctx, "CREATE DATABASE cache", "CREATE TABLE cache.t (id INT PRIMARY KEY) ENGINE = MEMORY"))
	refused("is a MEMORY table|site eu could not take over") // the second if the standby was faster
	repair := b.at(b.eu).StatusMatch("TRUNCATE TABLE .*? ENGINE = InnoDB")
	b.at(b.us).StatusPrints("site eu could not take over now")
	b.must(writer.ExecAll(ctx, strings.Split(repair, ";")...))
	b.ready(b.us, b.eu)

	b.load.Stop()
	b.whileDown(writer, func() { writer.Configure("binlog_ignore_db=cache") })
	b.awaitRule(b.eu, topology.RuleFeedBroken, "binlog_ignore_db = cache")
	b.whileDown(writer, func() { writer.Configure() })
	b.at(b.us).Insist("verify", "shop")
	b.at(b.us).StatusPrints("site eu could not take over now")
	refused("site eu could not take over")

	b.at(b.eu).StatusPrints("failoverd peer rejoin shop")
	b.at(b.eu).Insist("peer", "rejoin", "shop", "--yes")
	b.must(sites.AwaitReady(ctx, b.us, b.eu))
	b.at(b.us).MustType("switchover shop --yes --to-site eu")
	b.must(sites.AwaitReady(ctx, b.eu, b.us))
	b.judgeAll(b.eu)
}
