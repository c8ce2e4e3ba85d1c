package load

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// groupKind is a way to set up Group Replication with three members and one primary.
type groupKind struct {
	name  string
	tuned bool
}

var (
	tunedGroup = groupKind{"group-replication-tuned", true}
	groups     = []groupKind{{"group-replication-defaults", false}, tunedGroup}
)

// group is three running members.
type group struct {
	*testenv.Chain
	undo []func() error
}

// groupPort is where the first member talks to the others; preload.c has the same number.
const groupPort = 23061

// Close stops the members and the proxies between them.
func (g *group) Close() error {
	err := g.Chain.Close()
	for _, undo := range g.undo {
		err = errors.Join(err, undo())
	}
	return err
}

// separate puts each member into a zone of its own. A member must name an address that it listens on, so the preloaded
// library sends its peers through the proxies.
func (g *group) separate(p *preload, roundTrip time.Duration) error {
	for i := range g.Servers {
		addr, stop, err := testenv.SlowLink(fmt.Sprint("127.0.0.1:", groupPort+i), roundTrip/2)
		if err != nil {
			return err
		}
		g.undo = append(g.undo, func() error { stop(); return p.redirect(i, 0) })
		if err := p.redirect(i, netip.MustParseAddrPort(addr).Port()); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) newGroup(ctx context.Context, kind groupKind, zones time.Duration) (*group, error) {
	config := append(slices.Clone(roomy), "plugin_load_add=group_replication.so", "loose_group_replication_start_on_boot=OFF",
		"loose_group_replication_group_name=6f1d3c52-7b0e-4a57-9c1a-2e5d8b4f7a10", "loose_group_replication_ip_allowlist=127.0.0.0/8",
		"loose_group_replication_recovery_get_public_key=ON", "replica_parallel_workers=4")
	if kind.tuned {
		config = append(config, fmt.Sprint("replica_parallel_workers=", b.workers), "loose_group_replication_member_expel_timeout=0")
	}
	chain, err := testenv.NewChain(ctx, testenv.Options{Servers: testenv.DefaultServers()[:3], Bare: true, Config: config})
	if err != nil {
		return nil, err
	}
	g := &group{Chain: chain}
	if zones > 0 {
		err = g.separate(b.preload, zones)
	}
	if err == nil {
		err = g.form(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
}

func (g *group) form(ctx context.Context) error {
	first := g.Servers[0]
	if err := errors.Join(first.Exec(ctx, "SET GLOBAL group_replication_bootstrap_group = ON"), g.join(ctx, first),
		first.Exec(ctx, "SET GLOBAL group_replication_bootstrap_group = OFF")); err != nil {
		return err
	}
	primary, _, err := g.settle(ctx)
	if err != nil {
		return err
	}
	return errors.Join(primary.Exec(ctx, "CREATE TABLE shop.ledger (id VARCHAR(40) PRIMARY KEY)"), prepare(ctx, primary))
}

func (g *group) join(ctx context.Context, s *testenv.Server) error {
	var seeds []string
	for i := range g.Servers { // the plugin takes only an address that an interface has
		seeds = append(seeds, fmt.Sprint("127.0.0.1:", groupPort+i))
	}
	account := testenv.Accounts.Replication
	return everywhere(ctx, []*testenv.Server{s},
		fmt.Sprintf("SET GLOBAL group_replication_local_address = '%s', GLOBAL group_replication_group_seeds = '%s'",
			seeds[slices.Index(g.Servers, s)], strings.Join(seeds, ",")),
		fmt.Sprintf("START GROUP_REPLICATION USER = '%s', PASSWORD = '%s'", account.User, account.Password))
}

// settle brings every member back, and returns them when all are level.
func (g *group) settle(ctx context.Context) (primary *testenv.Server, others []*testenv.Server, err error) {
	for _, s := range g.Servers {
		if s.Ended() {
			if err := s.Start(ctx); err != nil {
				return nil, nil, err
			}
		}
		var state, role string
		err := testenv.Poll(ctx, 10*time.Minute, func(attempt context.Context) error {
			_ = s.DB().QueryRowContext(attempt, "SELECT MEMBER_STATE, MEMBER_ROLE FROM performance_schema.replication_group_members "+
				"WHERE MEMBER_ID IN ('', @@server_uuid)").Scan(&state, &role) // no row: it is offline
			switch state {
			case "ONLINE":
				return nil
			case "", "OFFLINE":
				return errors.Join(g.join(ctx, s), fmt.Errorf("%s joins", s.Name))
			}
			return fmt.Errorf("%s is %s", s.Name, state)
		})
		if err != nil {
			return nil, nil, err
		}
		if role == "PRIMARY" {
			primary = s
		} else {
			others = append(others, s)
		}
	}
	if primary == nil {
		return nil, nil, errors.New("the group has no primary")
	}
	return primary, others, level(ctx, primary, others)
}

func (b *bench) groupRates(ctx context.Context, kind groupKind, zones time.Duration, note func(string, rates)) (err error) {
	chosen := slices.DeleteFunc(settings(), func(s setting) bool { return s.zones != zones || !b.only.MatchString(s.String()+kind.name) })
	if len(chosen) == 0 {
		return nil
	}
	g, err := b.newGroup(ctx, kind, zones)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	for _, s := range chosen {
		for range b.runs {
			primary, others, err := g.settle(ctx)
			if err != nil {
				return err
			}
			r, err := b.measureAs(ctx, primary, others, s)
			if err != nil {
				return err
			}
			note(s.String()+kind.name, r)
		}
	}
	return nil
}

func (b *bench) groupOutages(ctx context.Context, kind groupKind, note func(string, outage)) (err error) {
	var g *group
	for _, e := range []struct {
		name string
		do   func(*testenv.Server) error
	}{{"kill", killMember}, {"freeze", (*testenv.Server).Freeze}} {
		row := "outage/" + e.name + "/" + kind.name
		if !b.only.MatchString(row) {
			continue
		}
		if g == nil {
			if g, err = b.newGroup(ctx, kind, 0); err != nil {
				return err
			}
			defer func() { err = errors.Join(err, g.Close()) }()
		}
		for range b.runs {
			o, err := b.groupOutage(ctx, g, fullLoad, e.do)
			if err != nil {
				return fmt.Errorf("%s: %w", row, err)
			}
			note(row, o)
		}
	}
	return nil
}

func memberSQL(weight int, flowControl string) string {
	return fmt.Sprintf("SET GLOBAL group_replication_member_weight = %d, GLOBAL group_replication_flow_control_mode = %s", weight, flowControl)
}

func killMember(s *testenv.Server) error {
	s.Kill()
	return nil
}

func (b *bench) groupOutage(ctx context.Context, g *group, l load, do func(*testenv.Server) error) (o outage, err error) {
	primary, others, err := g.settle(ctx)
	if err != nil {
		return o, err
	}
	undo, err := l.layout.arrange(ctx, cast{master: primary, heir: others[0], third: others[1], // MySQL lets nobody stop its applier
		hold: "SET GLOBAL binlog_group_commit_sync_delay = 200000", release: "SET GLOBAL binlog_group_commit_sync_delay = 0"})
	if err == nil && l.layout == coreEach { // the third member must neither be elected nor slow the group down
		err = errors.Join(others[0].Exec(ctx, memberSQL(100, "QUOTA")), others[1].Exec(ctx, memberSQL(0, "DISABLED")),
			primary.Exec(ctx, memberSQL(50, "QUOTA")))
	}
	if err != nil {
		return o, err
	}
	read, end := g.write(ctx)
	defer end()
	stop, rate, err := b.warmUp(ctx, primary, l, b.warm)
	if err != nil {
		return o, err
	}
	defer stop()
	at := time.Now()
	if err := do(primary); err != nil {
		return o, err
	}
	o.rate, o.took = rate, time.Since(at)
	writes, err := writesGoOn(ctx, at.Add(o.took), read, 0)
	primary.Kill()
	if err := errors.Join(err, undo()); err != nil {
		return o, err
	}
	o.stopped = writes.Outage(at)
	if err := level(ctx, others[0], others[1:]); err != nil {
		return o, err
	}
	if err := level(ctx, others[1], others[:1]); err != nil {
		return o, err
	}
	judged, err := ledger.JudgeServer(ctx, others[0], writes)
	o.acked, o.lost = judged.Acked, len(judged.Lost)
	return o, err
}

// write keeps a client at every member that tries all the time, so that no router's delay counts against the group.
func (g *group) write(ctx context.Context) (read func() (ledger.Writes, error), end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var clients sync.WaitGroup
	writer := ledger.Writer{Statement: ledger.InsertID}
	for _, s := range g.Servers {
		clients.Go(func() { writer.Run(ctx, s.DB(), 20*time.Millisecond, ledger.Write{Client: s.Name}) })
	}
	return func() (ledger.Writes, error) { return writer.Writes(), nil }, func() { cancel(); clients.Wait() }
}
