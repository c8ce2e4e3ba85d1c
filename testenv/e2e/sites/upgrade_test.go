package sites

import (
	"testing"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/sites"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestSitesOfAnEarlierReleaseUpgradeOneAtATime(t *testing.T) {
	testenv.Long(t)
	b := newPair(t, 2, func(o *stage.Options) { o.Binary = e2e.ReleasedProgram(t, released.Last) })
	for _, s := range []sites.Site{b.eu, b.us} {
		s.Watchers[0].Become(e2e.Program(t))
		b.at(s).RestartWatchers()
		b.ready(b.us, b.eu)
		b.switchTo(b.us, b.eu)
		b.switchTo(b.eu, b.us)
	}
	for _, s := range []sites.Site{b.eu, b.us} {
		b.at(s).Await("the records", func(p api.Product) bool { return p.Site.Unshared == "" })
	}
	b.judgeAll(b.us)
}

// TestSitesUpgradeMySQLOneAtATime follows docs/upgrade-mysql.md.
func TestSitesUpgradeMySQLOneAtATime(t *testing.T) {
	testenv.Long(t)
	ctx := t.Context()
	t.Setenv("FAILOVERD_SERIES", "8.0")
	newer := e2e.Must(testenv.FindSeries(ctx, "8.4", nil))
	b := newPair(t, 2)
	for _, turn := range [][2]sites.Site{{b.us, b.eu}, {b.eu, b.us}} {
		writing, standby := turn[0], turn[1]
		master := standby.Master(ctx)
		b.must(standby.InSeat(ctx, topology.Candidate).Upgrade(ctx, newer))
		b.at(standby).Insist("switchover", "shop", "--yes")
		b.must(master.Upgrade(ctx, newer))
		b.ready(writing, standby)
		b.switchTo(writing, standby)
	}
	b.judgeAll(b.us)
}
