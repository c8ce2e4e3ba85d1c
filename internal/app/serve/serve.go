// Package serve builds a watcher from its configuration and runs it: Raft, probes, API, panel, hooks and notifications. The package must
// not judge a chain.
package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/server"
	"github.com/failoverd/failoverd/internal/cluster"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/application"
	"github.com/failoverd/failoverd/internal/control/binlogs"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/past"
	"github.com/failoverd/failoverd/internal/control/past/minutedb"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/control/sessions"
	mysqlsettings "github.com/failoverd/failoverd/internal/control/settings"
	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/pool"
	"github.com/failoverd/failoverd/internal/mysql/purge"
	"github.com/failoverd/failoverd/internal/promote/reach"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/warmth"
	"github.com/failoverd/failoverd/internal/watcher"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

// Run runs the watcher until ctx is done or serving fails. It logs version at the start, and creates a Raft cluster if bootstrap is true.
// If a part of the watcher hangs, Run does not return: the watchdog exits the process.
func (p *Service) Run(ctx context.Context, version string, bootstrap bool) error {
	cfg := p.cfg
	go capacity.LimitHeap(ctx, 416<<20) // the whole process then fits into 512 MB
	for _, s := range p.stores {
		if s.selfTestErr != nil {
			p.log.Warn("the object store failed its test, nothing may be published there until it works", "store", s.name, "error", s.selfTestErr)
		}
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	if p.awaitOriginal(ctx, fail); ctx.Err() != nil {
		return nil
	}
	certificates := &server.Certificates{Own: []string{cfg.TLS.CA, cfg.TLS.Cert}}
	var checkRevoked func(*tls.ConnectionState) error // set before the first connection
	p.clientTLS.VerifyConnection = func(other tls.ConnectionState) error {
		now := time.Now()
		certificates.Record(other, now, now)
		return checkRevoked(&other)
	}
	peers := newPeerClient(cfg, p.clientTLS)
	hooks, verifier := newHooks(cfg, p.log), newVerifier(p)
	notifier, err := newNotifier(cfg, p)
	if err != nil {
		return err
	}
	var service *control.Service
	recordMoves := func(term context.Context) { service.WebServers.RecordRollouts(term) }
	endAcks := func(term context.Context) { service.EndAcknowledgements(term) }
	certify := func(term context.Context) { service.Hosts.CertifyServers(term) }
	observe := func(term context.Context) { service.Sessions.Observe(term) }
	hear := func(term context.Context) { service.Application.Observe(term) }
	purgeLogs := func(term context.Context) { service.Binlogs.KeepDisksFree(term) }
	keepSettings := func(term context.Context) { service.Settings.Keep(term) }
	watchFiles := func(term context.Context) { service.Settings.WatchOptionFiles(term) }
	pools := &warmth.Service{Open: func(s topology.Server) warmth.Server { return must(pool.Open(p.controlConfig(s))) }}
	sites := p.newSites()
	var w *watcher.Watcher
	p.state = func() *journal.State { return w.State() }
	ports := &portChecker{peers: peers}
	settings := &settingsExchange{peers: peers, ports: ports, state: p.state, reports: map[string]control.SettingsReport{}}
	w = watcher.New(watcher.Config{
		ID: cfg.ID, Logger: p.log, Trust: p.trust, Peers: peers, Protocol: settings.protocol,
		Dial: func(s topology.Server) probe.Conn { return must(mysql.NewProbe(p.probeConfig(s))) },
		Open: func(s topology.Server, admit func(context.Context) error) reach.Server {
			session := p.controlConfig(s)
			session.Admit, session.Objects = admit, p.objectsAt(s)
			return must(mysql.Open(session))
		},
		DialSite: func(chain topology.Chain, s topology.Server) probe.SiteConn { return p.dialSite(chain, s) },
		Save:     p.saveErrant,
		NewPublisher: func(announce func(context.Context, *publish.Head) error) watcher.Publisher {
			return publish.NewPublisher(p.stores[0].store, p.key,
				publish.Options{Trust: p.trust, Announce: announce, Elsewhere: p.stores.secondary()})
		},
		Further:        p.stores.mirrors(p.trust),
		ProductWriters: p.stores.productFiles(p.key, p.trust),
		Before:         hooks.Before, Beside: []func(context.Context){hooks.Run, notifier.Run, verifier.Run, recordMoves, certify, endAcks,
			observe, hear, purgeLogs, keepSettings, watchFiles, pools.Run, sites.Run},
		PoolFilling: pools.Filling,
	})
	checkRevoked = newRevocationCheck(w)
	peers.own, peers.check = w.Facts, checkRevoked
	w.Feed().SignWith(p.key)
	hooks.Journal, notifier.Journal, verifier.Watcher, pools.Watcher, sites.Watcher = w, w, w, w, w
	dog := newWatchdog(p.log, w.Stalled)
	node, err := cluster.Open(cluster.Config{
		ID: cfg.ID, Bind: cfg.Raft.Bind, Advertise: cfg.Raft.Advertise, Dir: cfg.Data,
		ServerTLS: p.serverTLS, ClientTLS: p.clientTLS, Bootstrap: bootstrap, Peers: initialPeers(cfg), Logger: p.log,
		OnStuck: dog.forceExit, Check: checkRevoked, CannotStore: peers.storage.cannotStore,
	}, formatGuard{w.Machine(), func(err error) {
		p.log.Error("watcher stops", "error", err)
		dog.exit(1)
	}})
	if err != nil {
		return err
	}
	peers.node = node
	go peers.seeCertificates(ctx)
	go peers.prefetchAddresses(ctx)
	go ports.run(ctx)
	go settings.run(ctx)
	go watchBootstrapFile(ctx, node, cfg.Data, p.log)
	go keepReserve(ctx, cfg.Data)
	dog.onExit(node.Withdraw)
	watched, unwatch := context.WithCancel(context.Background()) // outlives ctx, to watch the shutdown too
	defer unwatch()
	go dog.run(watched)
	defer dog.limitShutdown(ctx)()
	pages, err := newPanel(cfg, p, func() []journal.Session { return service.Hosts.LiveSessions() })
	if err != nil {
		return errors.Join(err, node.Close())
	}
	b := &backend{Watcher: w, cfg: cfg, node: node, peers: peers, service: p}
	w.Feed().HeartbeatWhile(func() bool { return node.Healthy() == nil && node.HearsLeader() })
	service = control.New(b, control.Config{Clock: requests.WallClock(time.Now), Feed: w.Feed(), KeepLog: p.saveRewound,
		Cluster: b, Doctor: b, Verifier: verifier, Publishable: watcher.CheckConfigSize, Clients: p.readClients, Warmth: pools,
		Settings: settings, Hashes: p.hashedAccounts, Logs: p.openLogs, Activity: sessions.WithSlowCommits(w.Activity),
		Counters: w.Counters, Traffic: w.Traffic,
		Mover:     func(s topology.Server) (application.Mover, error) { return b.leadersServer(s) },
		Ender:     func(s topology.Server) (sessions.Ender, error) { return b.leadersServer(s) },
		Variables: func(s topology.Server) (mysqlsettings.Server, error) { return b.leadersServer(s) },
		Past:      past.Config{DB: minutedb.New(cfg.Data), Peers: peers, Logger: p.log.Named("past")},
		Sites: control.Sites{Ask: w.AskPeer, CheckXA: p.checkXA, Unreplicated: p.readUnreplicated, Unshared: sites.Fault,
			Variables: p.readPeerVariables},
		Hosts: hosts.Config{Protocol: settings.protocol, Members: b, Authorities: p.authorities,
			Installation: p.installation, Voters: b, Accounts: accountManager{p},
			Resolve: resolve, ServerCerts: p.serverCerts, Profile: p.readProfile, IsBlocked: dial.IsBlocked}})
	w.SetAgents(service.Guards, service.DumpServices, service.Stops, service.Announcements)
	go w.RestoreWithoutLeader(ctx, node.HearsLeader)
	go service.Past.Run(ctx)
	go service.KeepTrends(ctx, func(product string) topology.View { return w.View(ctx, product, false) })
	handler := server.NewHandler(server.Config{Control: service, Node: b, Journal: b, Members: b, Views: b, Archive: b, Now: time.Now,
		Logger: p.log.Named("api"), Feed: w.Feed(), Panel: pages, Certificates: certificates, Notifier: notifier, Peers: peers.client,
		Storage: b.ownStorage, Errant: p.stores, Settings: settings.own})
	httpServer, listener, err := listen(cfg, p, handler)
	if err != nil {
		return errors.Join(err, node.Close())
	}
	dog.onExit(func() { _ = httpServer.Close() })
	stopChecks, err := serveChecks(cfg.API.Checks, handler, p.log, fail)
	if err != nil {
		return errors.Join(err, listener.Close(), node.Close())
	}
	defer stopChecks()
	go func() {
		if err := httpServer.ServeTLS(listener, "", ""); !errors.Is(err, http.ErrServerClosed) {
			fail(fmt.Errorf("api: %w", err))
		}
	}()
	p.log.Info("watcher started", "id", cfg.ID, "version", version, "raft", cfg.Raft.Advertise, "api", cfg.API.Advertise, "store", cfg.Store)
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady) // without systemd it does nothing
	w.Run(ctx, node)
	_, _ = daemon.SdNotify(false, daemon.SdNotifyStopping)
	shutdown, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	closed := errors.Join(node.Close(), ignoreError(httpServer.Shutdown(shutdown), context.DeadlineExceeded))
	_ = httpServer.Close() // long polls that outlast the shutdown
	p.log.Info("watcher stopped", "id", cfg.ID)
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return errors.Join(cause, closed)
	}
	return closed
}

// probeConfig returns the settings for probing a MySQL server.
func (p *Service) probeConfig(s topology.Server) mysql.Config {
	cfg := p.controlConfig(s)
	cfg.Account, cfg.Control = p.serverCredentials(s).Probe, cfg.Account
	return cfg
}

// controlConfig returns the settings for a connection to a MySQL server with the control account.
func (p *Service) controlConfig(s topology.Server) mysql.Config {
	c := p.serverCredentials(s)
	c.Replication.OwnCA = p.cfg.Enroll.Given()
	return mysql.Config{Addr: s.Addr(), Account: c.Control, TLS: c.TLS, Replication: c.Replication,
		CloneDataRate: p.cfg.MySQL.Clone.DataRate, CloneNetworkRate: p.cfg.MySQL.Clone.NetworkRate}
}

// openLogs opens a session for the binary logs of a server.
func (p *Service) openLogs(ctx context.Context, s topology.Server) binlogs.Server {
	cfg := p.controlConfig(s)
	return purge.Open(ctx, cfg.Login(), cfg.Replication.Account)
}

// leadersServer returns the leader's sessions at a server.
func (b *backend) leadersServer(s topology.Server) (*mysql.Server, error) {
	if server, leads := b.Sessions(s).(*mysql.Server); leads {
		return server, nil
	}
	return nil, api.Errorf(api.Refused, "the leading watcher has just changed").WithHelp("repeat the command")
}

// checkXA uses the control account to check that a server has no prepared XA transaction. It only reads.
func (p *Service) checkXA(ctx context.Context, s topology.Server) error {
	server, err := mysql.Open(p.controlConfig(s))
	if err != nil {
		return err
	}
	defer server.Close()
	return reach.CheckNoPreparedXA(ctx, server)
}

// readUnreplicated uses the control account to read a server's binary log filters and MEMORY tables.
func (p *Service) readUnreplicated(ctx context.Context, s topology.Server) (filters, memoryTables []string, err error) {
	server, err := mysql.Open(p.controlConfig(s))
	if err != nil {
		return nil, nil, err
	}
	defer server.Close()
	return server.Unreplicated(ctx)
}

// readPeerVariables uses the probe account to read the compared variables of a host of the chain's peer.
func (p *Service) readPeerVariables(ctx context.Context, chain topology.Chain, addr string) (topology.Variables, error) {
	master, _ := chain.At(topology.Master)
	return mysql.VariablesAtPeer(ctx, addr, p.probeConfig(master).Account, chain.Site.Peer)
}

// readClients uses the probe account to read which clients are connected to a server.
func (p *Service) readClients(ctx context.Context, s topology.Server) ([]topology.Clients, error) {
	return mysql.ReadClients(ctx, p.probeConfig(s).Login())
}

// initialPeers returns the watchers of the configuration as the members of a new Raft cluster.
func initialPeers(cfg config.Config) []cluster.Peer {
	var out []cluster.Peer
	for _, w := range cfg.Watchers {
		out = append(out, cluster.Peer{ID: w.ID, Addr: w.Raft, Voter: true})
	}
	return out
}

// must returns v and panics on an error. It is for settings that were validated before.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// ignoreError returns nil if errors.Is(err, which), and err otherwise.
func ignoreError(err, which error) error {
	if errors.Is(err, which) {
		return nil
	}
	return err
}
