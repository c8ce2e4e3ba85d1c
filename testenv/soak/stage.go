package soak

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/soak/twin"
	"github.com/failoverd/failoverd/testenv/stage"
)

// stageGround is a chain of four and a spare server, as processes of this machine.
type stageGround struct {
	*stage.Stage
	follower *stage.Follower
	pager    *stage.Pager
	site     inherited.Site
	// unlike says that the site came with servers that differ.
	unlike bool
	// spare is not in the inventory, and does not run between rounds.
	spare *testenv.Server
	// storesNothing is the watcher whose disk is full, nil for none.
	storesNothing atomic.Pointer[stage.Watcher]
}

func (d *deployment) startStage(ctx context.Context, sh shape) (err error) {
	if d.stage, err = newStageGround(ctx, sh); err != nil {
		return err
	}
	g := d.stage
	d.ground, d.client, d.flags, d.dir = g, g.Client, g.Flags, g.Dir
	if d.load, err = g.newLoad(ctx); err != nil {
		return err
	}
	if sh.backups {
		if err := d.startStageTwin(ctx); err != nil {
			return err
		}
	}
	d.busy.Go(func() { d.observe(ctx) })
	d.busy.Go(func() { d.load.run(ctx) })
	if sh.backups {
		if err := d.startBackups(ctx); err != nil {
			return err
		}
	}
	p, err := d.status(ctx)
	g.unlike = len(p.Problems().Of(summary.ServersDiffer)) > 0
	return err
}

func newStageGround(ctx context.Context, sh shape) (*stageGround, error) {
	install, err := testenv.FindServer(ctx, nil)
	if err != nil {
		return nil, err
	}
	site, err := inherited.Pick(sh.site, inherited.Bed{Version: install.Version})
	if err != nil {
		return nil, err
	}
	site = site.Without("wide-limits") // the fault "flood" must use up the connections
	chain := site.Chain(testenv.Options{Network: testenv.Netns,
		Servers: append(testenv.DefaultServers(), testenv.ServerSpec{Name: "db5", Zone: "d", Seat: testenv.Spare})})
	if testenv.NetnsWorks() != nil {
		chain.Network = testenv.Proxied
	}
	pager, toPager, err := stage.NewPager()
	if err != nil {
		return nil, err
	}
	s, err := stage.New(ctx, stage.Options{Binary: sh.binary, Chain: chain, Webs: -1, Rewind: sh.guards, Policy: sh.policy,
		Beside: sh.compact && chain.Network == testenv.Netns, Disks: sh.compact && testenv.DisksWork() == nil, Watcher: toPager})
	if err != nil {
		return nil, errors.Join(err, pager.Close())
	}
	g := &stageGround{Stage: s, pager: pager, site: site, spare: s.Chain.At(testenv.Spare)}
	g.spare.Kill()
	return g, nil
}

// newLoad returns clients that connect to the server which a follower names, and one that follows no config.
func (g *stageGround) newLoad(ctx context.Context) (l *load, err error) {
	pools := map[string]*sql.DB{}
	for _, s := range g.Chain.Servers {
		if pools[s.Name], err = g.Chain.Open(web, s.Name, testenv.Accounts.App, testenv.Database); err != nil {
			return nil, err
		}
	}
	if g.follower, err = g.StartFollower(ctx, web); err != nil {
		return nil, err
	}
	l, err = newLoad(ctx, g.Chain.At(master), pools, func() string {
		if s, err := g.writer(ctx); err == nil {
			return s.Name
		}
		return ""
	})
	if err == nil {
		l.pinned.Store(g.Chain.At(master))
	}
	return l, err
}

func (d *deployment) startStageTwin(ctx context.Context) (err error) {
	site, o := d.stage.site, twin.Options()
	o.Prepare = func(ctx context.Context, c *testenv.Chain) error { return site.Load(ctx, c.Servers[0]) }
	if d.twin, err = twin.New(ctx, site.Chain(o)); err != nil {
		return err
	}
	d.load.buys = true
	return twin.Run(ctx, d.stage.Chain.At(master), twin.Shop...)
}

func (g *stageGround) server(name string) *testenv.Server { return g.Chain.Server(name) }

func (g *stageGround) writer(context.Context) (*testenv.Server, error) {
	target, err := g.follower.Read()
	for _, s := range g.Chain.Servers {
		if err == nil && s.Host == target.Host && s.Port == target.Port {
			return s, nil
		}
	}
	return nil, errors.New("no master is published")
}

func (g *stageGround) dial() testenv.DialFunc { return g.Chain.Dialer(web) }

func (g *stageGround) quorumLost() bool {
	running := 0
	for _, w := range g.Watchers {
		if w.Running() && w != g.storesNothing.Load() {
			running++
		}
	}
	return running <= len(g.Watchers)/2
}

func (g *stageGround) freezeAllBut(spared *testenv.Server) (thaw func()) {
	others := slices.DeleteFunc(slices.Clone(g.Chain.Servers), func(s *testenv.Server) bool { return s == spared })
	for _, s := range others {
		_ = s.Freeze() // it fails when it does not run
	}
	return func() {
		for _, s := range others {
			_ = s.Thaw()
		}
	}
}

// loseHost silences the host's processes at once, and cuts it off before they end: only its clients are told.
func (g *stageGround) loseHost(ctx context.Context, r *round, s *testenv.Server) (at time.Time, err error) {
	beside := slices.DeleteFunc(slices.Clone(g.Watchers), func(w *stage.Watcher) bool { return w.Host != s.Name })
	_ = s.Freeze() // it fails when it does not run
	for _, w := range beside {
		w.Freeze()
	}
	at = time.Now()
	err = r.isolate(ctx, s)
	for _, w := range beside {
		w.Kill()
	}
	s.Kill()
	return at, err
}

func (g *stageGround) meant() (lines []string, binding bool) { return nil, !g.unlike }

// begin waits until writes are promised.
func (g *stageGround) begin(ctx context.Context, r *round) bool {
	if !r.beginHealthy(ctx) {
		return false
	}
	if g.Dump != nil && !r.Script.triesStatus() {
		if err := r.beginBackups(ctx); err != nil {
			r.findf(backupsComeBack, "the backups are not current before the round: %v", err)
			return false
		}
		if err := r.rewritePages(ctx); err != nil {
			r.skip("the rewrite of pages", err)
		}
	}
	r.load.pinned.Store(r.inSeat(master))
	return true
}

func (g *stageGround) revive(ctx context.Context, r *round) error {
	var all errgroup.Group
	all.Go(g.Chain.HealAll)
	for _, w := range g.Watchers {
		if !w.Running() {
			all.Go(w.Start)
		}
	}
	if g.Dump != nil && !g.Dump.Running() {
		all.Go(g.Dump.Start)
	}
	for _, s := range g.Chain.Servers {
		_ = s.Thaw() // it fails when it does not run
		// With guards the stage starts a server that died, as systemd does.
		down := s.Ended() || s.Died() && g.Guards == nil
		if down && (s != g.spare || r.listed(s.Name)) {
			all.Go(func() error { return s.Start(ctx) })
		}
	}
	return all.Wait()
}

func (g *stageGround) obey(ctx context.Context, r *round) { r.repairServers(ctx) }

// complete takes a fifth server out, once that has arrived. It also moves the client that follows no config, as its owner would.
func (g *stageGround) complete(ctx context.Context, r *round) error {
	if len(r.product().Servers) == len(g.Chain.Servers) {
		g.spare, r.changed = r.inSeat(slave), time.Now()
		return errors.Join(errors.New("the fifth server does not leave"), r.checkTables(ctx, catchUpAtMost), r.unlist(ctx, g.spare))
	}
	g.spare.Kill()
	r.load.pinned.Store(r.inSeat(master))
	return nil
}

func (g *stageGround) judge(ctx context.Context, r *round, _ time.Time) {
	if g.Dump == nil { // a dump seat without a service is a problem for good
		return
	}
	if !r.Script.triesStatus() {
		r.checkBackups(ctx)
	}
	if !r.spoiled() {
		r.checkProblemsEnd(ctx)
	}
	r.checkNobodyPaged()
}

func (g *stageGround) close() error { return errors.Join(g.Close(), g.pager.Close()) }
