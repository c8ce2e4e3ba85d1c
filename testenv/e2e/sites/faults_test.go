package sites

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/sites"
	"github.com/failoverd/failoverd/testenv/stage"
)

func guarded(o *stage.Options) { o.Rewind = true }

func (b *pair) plans(s sites.Site, kind promote.Kind) []journal.Entry {
	return slices.DeleteFunc(e2e.Must(s.Client.History(b.Context(), "shop", 500)), func(e journal.Entry) bool {
		return promote.Kind(e.What) != kind
	})
}

func TestSwitchEndsWithOneWriterWhateverDiesAtEachStep(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 3, guarded), t.Context()
	from, to := b.us, b.eu
	for _, after := range []promote.Goal{promote.TakenOver, promote.FeedEnded, promote.BatonCommitted, promote.HandedOver,
		promote.PeerCaughtUp} {
		for _, victim := range []string{"giver's master", "taker's master", "giver's leader", "taker's leader", "link"} {
			t.Logf("the %s dies after %s", victim, after)
			at := to
			if strings.HasPrefix(victim, "giver") {
				at = from
			}
			master, leader := at.Master(ctx), at.Watchers[0]
			steps := func() int {
				return strings.Count(from.Watchers[0].Output()+to.Watchers[0].Output(), `step="`+string(after)+" ")
			}
			before := steps()
			b.must(testenv.Poll(ctx, time.Minute, func(ctx context.Context) error {
				_, err := from.Client.SiteSwitchover(ctx, "shop", api.SiteRequest{To: to.Name})
				return err
			}))
			require.Eventually(t, func() bool { return steps() > before }, time.Minute, time.Millisecond)
			switch {
			case strings.HasSuffix(victim, "master"):
				master.Kill()
				b.must(errors.Join(testenv.Pause(ctx, time.Second), master.Start(ctx)))
			case strings.HasSuffix(victim, "leader"):
				leader.Kill()
				b.must(leader.Start())
			default:
				b.must(errors.Join(sites.Link((*testenv.Chain).Cut, from, to), testenv.Pause(ctx, 5*time.Second)))
				b.at(from).Type("status shop")
				b.must(sites.Link((*testenv.Chain).Heal, from, to))
			}
			b.must(from.Await(ctx, "the end of the plan", func(p api.Product) bool {
				return p.Open == nil && p.Verdict.Rule == topology.RuleHealthy // a restarted watcher shows an older state until it leads
			}))
			if e2e.Must(from.Status(ctx)).Site.Role != topology.SiteWriting {
				from, to = to, from
			}
			b.ready(from, to)
		}
	}
	b.judgeAll(from)
}

func TestFeedOutlastsTheOperationsOfBothSites(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 3, guarded), t.Context()
	for _, s := range []sites.Site{b.eu, b.us} {
		b.at(s).MustType("switchover shop --yes")
		b.ready(b.us, b.eu)
		b.failOver(s)
		b.ready(b.us, b.eu)
		b.must(s.Await(ctx, "the guard's next report", func(api.Product) bool {
			code, _ := b.at(s).Type("rolling-restart shop --dry-run")
			return code == e2e.ExitDone
		}))
		b.at(s).MustType("rolling-restart shop --yes --reason test")
		b.ready(b.us, b.eu)
		b.at(s).MustType("verify shop")
	}
	assert.Empty(t, b.plans(b.eu, promote.Rebuild), "no server of the standby was cloned")
	for _, s := range []sites.Site{b.eu, b.us} {
		slave := s.InSeat(ctx, topology.Slave)
		before := len(b.plans(s, promote.Rebuild))
		b.must(slave.Renew(ctx))
		if s == b.eu { // a new server has only the accounts of the first site
			b.must(e2e.ExecWithoutBinlog(ctx, slave, true, "RENAME USER probe TO probe_eu, control TO control_eu, repl TO repl_eu"))
		}
		b.must(s.Await(ctx, "a rebuild", func(api.Product) bool { return len(b.plans(s, promote.Rebuild)) > before }))
		b.ready(b.us, b.eu)
	}
	b.judgeAll(b.us)
}

func TestStandbyGetsNothingThatAFailoverTakesBack(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 3, func(o *stage.Options) { o.Chain.Network = testenv.Proxied }), t.Context()
	master := b.us.Master(ctx)
	b.must(b.us.Chain.Isolate(master.Name, nil))
	b.must(b.us.Await(ctx, "waiting commits", func(p api.Product) bool { return p.Summary.Writes.Answer == topology.No }))
	master.Kill()
	b.must(b.load.AwaitWrites(ctx, "us", "eu"))
	b.must(errors.Join(b.us.Chain.HealAll(), master.Start(ctx)))
	b.ready(b.us, b.eu)
	assert.NotEmpty(t, b.plans(b.us, promote.Quarantine), "the old master had what nobody acknowledged")
	assert.Empty(t, b.plans(b.eu, promote.SiteChange))
	b.judgeAll(b.us)
}

func TestOldSiteIsFencedAfterAForcedFailoverAndRejoins(t *testing.T) {
	testenv.Long(t)
	b := newPair(t, 4, func(o *stage.Options) { o.Chain.Servers = slices.Delete(o.Chain.Servers, 2, 3) })
	ctx, old := t.Context(), b.us.Chain.Servers[0]
	e2e.StartDump(t, b.us.Stage, "every: 10s")
	b.must(b.eu.Chain.At(testenv.Dump).AwaitApplied(ctx, e2e.Executed(t, old).String()))
	e2e.StartDump(t, b.eu.Stage, "every: 10s")
	b.must(sites.Link((*testenv.Chain).Cut, b.us, b.eu))
	b.awaitRule(b.eu, topology.RuleFeedBroken, "does not answer")
	b.at(b.eu).Type("status shop")
	assert.Contains(t, b.at(b.eu).MustType("failover shop --to-site eu --accept-data-loss --reason gone --yes"), "was last seen")
	b.must(b.load.AwaitWrites(ctx, "us", "eu"))
	e2e.AwaitBinlogShipped(t, b.us.Stage, time.Now())

	b.at(b.us).MustType("pause shop --reason test")
	met := time.Now()
	b.must(sites.Link((*testenv.Chain).Heal, b.us, b.eu))
	b.must(b.us.Await(ctx, "the fence", func(api.Product) bool { return readOnly(t, old) }))
	t.Logf("fenced %s after the sites met", time.Since(met))
	b.at(b.us).MustType("resume shop")
	b.awaitRule(b.us, topology.RuleSiteFenced, "it has")
	b.at(b.us).StatusPrints("failoverd peer rejoin shop")

	b.must(b.load.AwaitWrites(ctx, "us", "eu"))
	resume := b.load.Hold()
	kept := e2e.Must(ledger.IDs(ctx, b.eu.Master(ctx).DB()))
	surplus := b.load.Writes().Acked().Where(func(w ledger.Write) bool { return !slices.Contains(kept, w.ID) })
	b.load.KeepOnly(kept)
	resume()
	require.NotEmpty(t, surplus)
	b.at(b.us).MustType("peer rejoin shop --yes")
	b.ready(b.eu, b.us)
	_, saved, _ := e2e.Command(t, b.us.Stage, "errant", "shop")
	for _, w := range surplus {
		require.True(t, strings.Contains(saved, w.ID), "%s is not in %.600s", w.ID, saved)
	}
	b.restores(b.us, "standby")
	b.switchTo(b.eu, b.us)
	b.judgeAll(b.us)
	b.restores(b.us, "us")
	b.restores(b.eu, "eu")
}

// restores checks that the site's newest backup has the acknowledged writes, and no row that the ledger has dropped.
func (b *pair) restores(s sites.Site, name string) {
	b.Helper()
	defer b.load.Hold()()
	ctx, dir := b.Context(), filepath.Join(b.TempDir(), name)
	for _, site := range []sites.Site{b.us, b.eu} {
		b.must(s.Chain.At(testenv.Dump).AwaitApplied(ctx, e2e.Executed(b.T, site.Master(ctx)).String()))
	}
	e2e.AwaitBinlogShipped(b.T, s.Stage, time.Now())
	code, out, errs := e2e.Run(b.T, "backup", "restore", "shop", "--new", dir, "--config", s.Dump.Config)
	require.Zero(b, code, out+errs+s.Dump.Output())
	db, stop := e2e.BootRestored(b.T, s.Chain.Install.Mysqld, dir)
	defer stop()
	found := ledger.JudgeRestore(b.load.Writes(), time.Now(), time.Now(), e2e.Must(ledger.IDs(ctx, db)))
	assert.Empty(b, found, out+errs+s.Dump.Output())
}

func readOnly(t *testing.T, server *testenv.Server) (on bool) {
	return server.DB().QueryRowContext(t.Context(), "SELECT @@super_read_only").Scan(&on) == nil && on
}

func TestCopiesWithOldBatonsStayClosed(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 2), t.Context()
	seed := func(name string, id int) sites.Site {
		return sites.Site{Name: name, Stage: e2e.NewStage(t, sites.StandbyOf(b.us.Master(ctx), fmt.Sprint(id), options("c", 2, id)))}
	}
	attach := func(s sites.Site) {
		b.must(s.AwaitSeen(ctx))
		b.at(s).MustType(fmt.Sprintf("peer set shop --standby --site %s us=%s", s.Name, strings.Join(e2e.Must(sites.Hosts(b.us.Chain)), ",")))
		b.must(s.Client.SetMode(ctx, "shop", topology.Auto))
	}
	older, other := seed("eu", 30), seed("test", 40)
	attach(other)
	b.switchTo(b.us, b.eu)
	b.switchTo(b.eu, b.us)
	attach(older) // its feed brings a baton with its name
	for _, s := range []sites.Site{older, other} {
		b.must(s.Chain.Servers[0].AwaitApplied(ctx, e2e.Executed(t, b.us.Master(ctx)).String()))
		b.must(s.AwaitRole(ctx, topology.SiteStandby))
		assert.Empty(t, b.plans(s, promote.SiteChange))
		assert.True(t, readOnly(t, s.Chain.Servers[0]))
	}
	b.judgeAll(b.us)
}

func TestBrokenFeedIsNotGreenAndStopsTheSwitch(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 2), t.Context()
	refused := func(words string) {
		t.Helper()
		b.awaitRule(b.eu, topology.RuleFeedBroken, words)
		b.must(b.us.Await(ctx, "the standby's signal", func(p api.Product) bool { return p.Site.Switch.Answer == topology.No }))
		_, out := b.at(b.eu).Type("status shop")
		assert.Regexp(t, "feed-broken eu1: needs you.* Effects: standby-not-ready", out)
		_, out = b.at(b.us).Type("status shop")
		assert.Contains(t, out, "peer-not-ready: at risk")
		code, _ := b.at(b.us).Type("switchover shop --to-site eu --yes")
		assert.Equal(t, e2e.ExitRefused, code)
	}
	master, feed := b.eu.Master(ctx), " FOR CHANNEL '"+topology.FeedChannel+"'"
	b.must(master.Exec(ctx, "STOP REPLICA"+feed))
	refused("somebody stopped it")

	b.must(errors.Join(master.Exec(ctx, "SET GLOBAL server_id = 11"), master.Exec(ctx, "START REPLICA SQL_THREAD"+feed)))
	refused("the same server_id")

	for _, server := range b.us.Chain.Servers {
		b.purge(server)
	}
	b.must(master.Exec(ctx, "SET GLOBAL server_id = 21"))
	refused("has purged")
	b.at(b.eu).MustType("peer rejoin shop --yes")
	b.ready(b.us, b.eu)

	b.must(master.Exec(ctx, "FLUSH PRIVILEGES")) // a GTID of the standby's own, which would block the way back once it is purged
	b.must(b.eu.Chain.Servers[1].AwaitApplied(ctx, e2e.Executed(t, master).String()))
	b.awaitLog(b.eu, "changed nothing")
	for _, server := range b.eu.Chain.Servers {
		b.purge(server)
	}
	b.ready(b.us, b.eu)
	b.switchTo(b.us, b.eu)
	b.judgeAll(b.eu)
}

// purge removes all that the server has executed so far from its binary log.
func (b *pair) purge(server *testenv.Server) {
	all := e2e.Executed(b.T, server).String()
	b.must(server.Exec(b.Context(), "FLUSH LOCAL BINARY LOGS"))
	b.must(testenv.Poll(b.Context(), time.Minute, func(ctx context.Context) error {
		return errors.Join(server.Exec(ctx, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 HOUR"),
			server.DB().QueryRowContext(ctx, "SELECT 1 FROM DUAL WHERE GTID_SUBSET(?, @@gtid_purged)", all).Scan(new(int)))
	}))
}
