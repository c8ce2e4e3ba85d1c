package sites

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/sites"
	"github.com/failoverd/failoverd/testenv/stage"
)

// pair is two sites under load. At first us writes.
type pair struct {
	*testing.T
	us, eu  sites.Site
	load    *sites.Load
	proxies map[string]string // by site
}

func TestMain(m *testing.M) { e2e.Main(m) }

// options returns those of a site with n servers and one watcher. The pair's load stands for the web servers.
func options(site string, n, firstID int, changes ...func(*stage.Options)) stage.Options {
	o := stage.Options{Watchers: 1, Webs: -1,
		Policy: []string{"holdDown: 1s"}, // a site's masters fail one after the other
		Chain:  testenv.Options{Servers: sites.Servers(site, n, firstID), Config: []string{"replica_parallel_workers=4"}}}
	for _, change := range changes {
		change(&o)
	}
	return o
}

// newPair starts two sites for a test that destroys them, or needs other options.
func newPair(t *testing.T, servers int, changes ...func(*stage.Options)) *pair {
	b := startPair(t, e2e.NewStage, servers, changes...)
	b.startLoad()
	return b
}

// idle is the pair that the last test has given back, or nil.
var idle *pair

// borrowPair lends two sites of two servers. The test ends with [pair.judgeAll]; either site may write then.
func borrowPair(t *testing.T) *pair {
	b := idle
	idle = nil
	if b == nil {
		b = startPair(t, e2e.Lasting, 2)
	}
	b.T = t
	t.Cleanup(func() {
		e2e.Examine(t, b.us.Stage)
		e2e.Examine(t, b.eu.Stage)
		if !t.Failed() {
			idle = b
		}
	})
	b.startLoad()
	if b.at(b.eu).Status().Site.Role == topology.SiteWriting {
		b.ready(b.eu, b.us)
		b.switchTo(b.eu, b.us)
	}
	return b
}

func startPair(t *testing.T, start func(*testing.T, stage.Options) *stage.Stage, servers int, changes ...func(*stage.Options)) *pair {
	b := &pair{T: t}
	b.us = sites.Site{Name: "us", Stage: start(t, options("us", servers, 10, changes...))}
	master := b.us.Chain.Servers[0]
	b.load = e2e.Must(sites.NewLoad(t.Context(), master))
	b.eu = sites.Site{Name: "eu", Stage: start(t, sites.StandbyOf(master, "_eu", options("eu", servers, 20, changes...)))}
	b.must(sites.Pair(t.Context(), b.us, b.eu))
	b.must(b.eu.AwaitCompared(t.Context())) // until then its replicas may have data of their own, and no rejoin rebuilds them
	return b
}

// startLoad lets the applications of both sites write until the test ends.
func (b *pair) startLoad() {
	b.Cleanup(b.load.Stop)
	b.startClients(b.us)
	b.startClients(b.eu)
	b.must(b.load.AwaitWrites(b.Context(), "us", "eu"))
}

// startClients starts one client at the site's proxy, and one that is pinned to its first master.
func (b *pair) startClients(s sites.Site) {
	if b.proxies == nil {
		b.proxies = map[string]string{}
	}
	if b.proxies[s.Name] == "" {
		b.proxies[s.Name] = e2e.Must(s.StartProxy(b.Context()))
	}
	b.must(b.load.Start(b.Context(), s.Name, b.proxies[s.Name], 100*time.Millisecond, true))
	b.must(b.load.Start(b.Context(), sites.Pinned, s.Chain.Servers[0].Addr(), 100*time.Millisecond, false))
}

func (b *pair) must(err error) {
	b.Helper()
	require.NoError(b, err)
}

func (b *pair) at(s sites.Site) *e2e.Bed { return e2e.On(b.T, s.Stage) }

// ready waits until the sites are healthy in these roles, and the applications of both write.
func (b *pair) ready(writing, standby sites.Site) {
	b.Helper()
	b.must(b.load.AwaitWrites(b.Context(), "us", "eu"))
	b.must(sites.AwaitReady(b.Context(), writing, standby))
}

func (b *pair) switchTo(from, to sites.Site, flags ...string) {
	b.Helper()
	assert.Contains(b, b.at(from).MustType("switchover shop --yes --to-site "+to.Name+" "+strings.Join(flags, " ")), "has executed all that")
	b.ready(to, from)
}

func (b *pair) awaitRule(s sites.Site, rule topology.RuleName, words string) {
	b.Helper()
	b.must(s.Await(b.Context(), string(rule), func(p api.Product) bool {
		return p.Verdict.Rule == rule && strings.Contains(p.Verdict.Why, words)
	}))
}

// failOver kills the site's master, and starts it again when it was replaced.
func (b *pair) failOver(s sites.Site) {
	b.Helper()
	old := s.Master(b.Context())
	old.Kill()
	b.awaitStanding(s, old, topology.Out)
	b.must(old.Start(b.Context()))
}

// awaitStanding waits until the server has the standing, and no plan is in progress.
func (b *pair) awaitStanding(s sites.Site, server *testenv.Server, standing topology.Standing) {
	b.Helper()
	b.must(s.Await(b.Context(), server.Name+" to be "+string(standing), func(p api.Product) bool {
		return e2e.Standing(p, server.Name) == standing && p.Open == nil
	}))
}

// judge stops the clients. The master must have each acknowledged write, and every server its rows and no further GTID.
func (b *pair) judge(master *testenv.Server, others ...*testenv.Server) {
	b.Helper()
	b.load.Stop()
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	verdict := e2e.Must(ledger.JudgeServer(ctx, master, b.load.Writes()))
	b.Logf("%d writes acknowledged, %d refused, %d unknown", verdict.Acked, verdict.Failed, verdict.Unknown)
	assert.Empty(b, slices.Concat(verdict.Lost, verdict.Phantom))
	assert.Empty(b, e2e.Must(b.load.Bank.Judge(ctx, master, b.load.Writes())))
	for _, server := range others {
		b.must(server.AwaitApplied(ctx, e2e.Executed(b.T, master).String()))
		b.must(master.AwaitApplied(ctx, e2e.Executed(b.T, server).String()))
		assert.NoError(b, ledger.SameData(ctx, master, server))
	}
}

func (b *pair) judgeAll(writing sites.Site) {
	b.Helper()
	b.judge(writing.Master(b.Context()), slices.Concat(b.us.Chain.Servers, b.eu.Chain.Servers)...)
}
