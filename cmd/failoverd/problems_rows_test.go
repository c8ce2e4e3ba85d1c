package main

import (
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// part is what a fault is made in. Two faults of one part may exclude or explain each other; those of two parts must both be listed.
type part string

const (
	ofServers  part = "servers"
	ofBackups  part = "backups"
	ofWatchers part = "watchers"
	ofItsOwn   part = ""
)

// problemRow makes one kind of problem, from a case of the rule table, by a change of the scene, or both.
type problemRow struct {
	kind     summary.ProblemKind
	part     part
	ruleCase string
	change   func(*scene)
	// check is the Nagios check that must not be OK, besides state.
	check string
}

func byCase(kind summary.ProblemKind, name, check string) problemRow {
	return problemRow{kind: kind, part: ofServers, ruleCase: name, check: check}
}

func inReport(kind summary.ProblemKind, check string, change func(*wire.Report)) problemRow {
	return problemRow{kind, ofBackups, "", func(w *scene) { change(w.report) }, check}
}

func atServers(kind summary.ProblemKind, check string, change func(*scene)) problemRow {
	return problemRow{kind, ofServers, "", change, check}
}

func openPlan(kind promote.Kind, target string, goal promote.Goal) *promote.Progress {
	return &promote.Progress{Plan: promote.Plan{ID: 7, Product: "shop", Kind: kind, From: "a", Target: target, Actor: "ada", Commit: 1,
		Steps: []promote.Step{{Goal: goal, Server: target}}}}
}

func ageSnapshot(r *wire.Report, ms int64) {
	if r.Newest != nil {
		r.Newest.AgeMs, r.Stores[0].AgeMs = ms, ms
	}
}

// restarts lets a rolling restart hold a server in maintenance.
func (w *scene) restarts(name string) {
	w.listed(name, func(s *topology.Server) { s.Standing, s.Why = topology.Maintenance, "rolling restart" })
	w.rolling = &promote.Rolling{State: promote.RollingRunning, Actor: "ada", Began: w.Clock, Out: name,
		Servers: []promote.Restart{{Server: name, Stage: promote.RestartConfirmed}}}
}

var lowSpace = api.Space{FreeBytes: 5 << 30, SizeBytes: 100 << 30}

// problemRows has a row for each of summary.ProblemKinds.
var problemRows = []problemRow{
	{summary.NoMajority, ofWatchers, "", func(w *scene) { w.LeaderID, w.LeaderAPI = "", "" }, "quorum"},
	{summary.WatcherSilent, ofWatchers, "", func(w *scene) { w.Members[len(w.Members)-1].LastContactMs = 60_000 }, "quorum"},
	{summary.WatcherCannotStore, ofWatchers, "", func(w *scene) { w.Members[1].CannotStore = "input/output error" }, "quorum"},
	{summary.TooFewWatchers, ofWatchers, "", func(w *scene) { w.Members = w.Members[:2] }, "quorum"},
	{summary.WatchersDiffer, ofWatchers, "", func(w *scene) { w.watchersTell(withHook("one"), withHook("another")) }, ""},
	{summary.WatcherDiskLow, ofWatchers, "", func(w *scene) { w.Members[0].Disk = &lowSpace }, ""},

	atServers(summary.HostSilent, "", func(w *scene) {
		d, _ := w.seen.Chain.Server("d")
		w.Members[len(w.Members)-1].Raft, w.Members[len(w.Members)-1].LastContactMs = d.Host+":7481", 60_000
		for _, view := range w.seen.Views {
			view.Sightings["d"] = topology.Sighting{Server: "d", Contact: topology.Silent, Unanswered: topology.Duration(time.Minute)}
		}
	}),

	{summary.StartUnfit, ofItsOwn, "", func(w *scene) { w.startLoses = []string{"gtid_mode"} }, ""},
	{summary.DiskLow, ofItsOwn, "", func(w *scene) { w.disks = api.Disks{{Holds: api.RelayLog, Space: lowSpace}} }, ""},
	{summary.CertificateEnds, ofItsOwn, "", func(w *scene) {
		w.certificates = []api.Certificate{{Role: "watcher", Name: "w2", Expires: w.Clock.Add(24 * time.Second)}}
	}, ""},
	{summary.ServerUnverified, ofItsOwn, "", func(w *scene) {
		b, _ := w.seen.Chain.Server("b")
		w.serverCerts.State = func() *journal.State { return &journal.State{Certified: []string{b.Addr()}} }
		w.serverCerts.Verify(b.Addr(), nil)
	}, ""},
	{summary.WebTokenEnds, ofItsOwn, "", func(w *scene) { w.addWebToken(30 * 24 * time.Hour) }, ""},
	{summary.StoreFailing, ofItsOwn, "", func(w *scene) { w.StoreErr = errors.New("503 Slow Down") }, "config-age"},
	{summary.WebServersBehind, ofItsOwn, "", func(w *scene) { w.webRefuses = true }, ""},
	{summary.Observed, ofItsOwn, "", func(w *scene) { w.seen.Chain.Mode = topology.Observe }, ""},
	{summary.ProtectionEnded, ofItsOwn, "", func(w *scene) {
		w.seen.Chain.Mode, w.seen.Chain.Ackers = topology.Observe, append(slices.Clone(w.seen.Chain.Ackers), w.seen.Chain.Master())
	}, ""},
	{summary.HostCopied, ofItsOwn, "", func(w *scene) { w.copied = true }, ""},
	{summary.Paused, ofItsOwn, "", func(w *scene) { w.seen.Chain.Pause = &topology.Pause{Actor: "bob", Reason: "rack move"} }, ""},
	{summary.BrakeHolds, ofItsOwn, "", func(w *scene) { w.shell.run("brake on --reason storm") }, ""},
	{summary.RecentLogsPurged, ofItsOwn, "", func(w *scene) {
		w.past = append(w.past, journal.Entry{ID: 901, At: w.Clock.Add(-time.Hour), Product: "shop", What: journal.PurgeOfRecentLogs,
			Why: "a before binlog.000412 (2.1 GB)"})
	}, ""},
	{summary.Loss, ofItsOwn, "", func(w *scene) {
		w.past = append(w.past, journal.Entry{ID: 900, At: w.Clock.Add(-time.Hour), Product: "shop", Plan: 5, What: string(promote.Rebuild),
			To: "c", Result: journal.ResultDone,
			Phases: []promote.Note{{Saved: &promote.SavedTransactions{Server: "c", Count: 3, Where: "errant/5.sql"}}}})
	}, ""},

	{summary.DumpServiceMissing, ofBackups, "", func(w *scene) { w.silentFor = 30 * time.Second }, ""},
	inReport(summary.BackupStoreFailing, "", func(r *wire.Report) {
		r.Stores = append(r.Stores, wire.StoreReport{Name: "b2", Error: "access denied", AgeMs: -1, ShippedMs: -1})
	}),
	inReport(summary.SnapshotFailing, "", func(r *wire.Report) { r.Failing, r.FailingMs = "error 1227 from the server", 60_000 }),
	inReport(summary.SnapshotMissing, "snapshot-age", func(r *wire.Report) { r.Newest = nil }),
	inReport(summary.SnapshotLate, "snapshot-age", func(r *wire.Report) { ageSnapshot(r, 3*dayMs) }),
	inReport(summary.BinlogNotShipped, "", func(r *wire.Report) { r.Stores[0].ShipError = "the upload timed out" }),
	inReport(summary.RecoveryPointBehind, "recovery-point", func(r *wire.Report) { r.Stores[0].ShippedMs = 300_000 }),
	inReport(summary.DrillFailed, "drill-age", func(r *wire.Report) { r.Drill.Passed, r.Drill.Why = false, "a row of shop.orders differs" }),
	inReport(summary.IdentityNotKept, "", func(r *wire.Report) { r.Encryption = &wire.Encryption{Recipients: []string{"age1a"}} }),
	inReport(summary.IdentityLost, "", func(r *wire.Report) {
		r.Encryption = &wire.Encryption{Recipients: []string{"age1a"}, Lacks: []string{"age1a"}}
	}),
	inReport(summary.BackupsInClear, "", func(r *wire.Report) { r.Encryption = &wire.Encryption{Unchosen: true} }),
	inReport(summary.KeyEnding, "", func(r *wire.Report) {
		r.EndingKeys = []wire.EndingKey{{Table: "shop.orders", Column: "id", Percent: 83,
			Alter: "ALTER TABLE `shop`.`orders` MODIFY `id` bigint NOT NULL AUTO_INCREMENT"}}
	}),
	inReport(summary.DrillLate, "drill-age", func(r *wire.Report) { r.Drill.AgeMs = 15 * dayMs }),

	byCase(summary.TooFewViews, "too-few-views/one-watcher-left", ""),
	byCase(summary.MasterLost, "master-dead-no-target/an-acker-is-silent", "writer"),
	byCase(summary.Repairing, "publish-behind/file-shows-the-old-epoch", ""),
	byCase(summary.WritesStopped, "master-closed-by-hand/a-moment-ago", "writer"),
	byCase(summary.Unprotected, "master-unprotected/acker-offers-nothing", "protection"),
	byCase(summary.StateUnknown, "facts-missing/nothing-looked-at-since-the-last-plan", ""),
	byCase("master-disputed", "master-disputed/old-master-open-too", ""),
	byCase("master-seen-by-replicas", "master-seen-by-replicas/watchers-cut-off", ""),
	byCase("master-closed-to-probes", "master-closed-to-probes/account-refused", ""),
	byCase("master-closed-by-hand", "master-closed-by-hand/a-moment-ago", "writer"),
	byCase("acker-behind", "acker-behind/candidate-was-away-for-long", ""),
	byCase("commits-stalled", "commits-stalled/candidate-acknowledges-nothing", "writer"),
	byCase("commits-hanging", "commits-hanging/disk-full-and-no-write-probe", "writer"),
	byCase("account-refused", "account-refused/password-expired", ""),
	byCase("receiver-stuck", "receiver-stuck/slave-cannot-write", ""),
	byCase("master-unlogged", "master-unlogged/a-dump-was-loaded", ""),
	byCase("durability-weak", "durability-weak/binary-log-leaves-a-database-out", "protection"),
	byCase("replica-stopped", "replica-stopped/dump-slave-a-moment-ago", ""),
	byCase("replica-broken", "replica-broken/duplicate-key", "lag"),
	byCase("server-missing", "server-missing/dump-slave-refused", "lag"),
	byCase("server-quarantined", "server-quarantined/rebuild-asks", ""),
	byCase("link-silent", "link-silent/access-denied", ""),
	byCase("replica-behind", "replica-behind/three-hours", "lag"),
	byCase("master-differs", "master-differs/a-table-outside-the-binary-log", ""),
	byCase("site-unconfirmed", "site-unconfirmed/recovered-journal", "site"),
	byCase("site-fenced", "site-fenced/surplus", "site"),
	byCase("no-site-writes", "no-site-writes/foreign-peer-was-closed", "writer"),
	byCase("peer-writable", "peer-writable/foreign-peer-restarted", "site"),
	byCase("site-exercise", "site-exercise/master-is-open", "site"),
	byCase("peer-written", "peer-written/after-the-cut-over", "site"),
	byCase("feed-broken", "feed-broken/purged", "site"),
	byCase(summary.PeerNotReady, "healthy/silent-peer-stops-no-write", "site"),
	{summary.FeedBehind, ofServers, "healthy/standby", func(w *scene) { w.seen.PeerLag.Age = topology.MaxFeedLag + 1 }, "site"},
	{summary.StandbyNotReady, ofServers, "healthy/standby", func(w *scene) {
		for _, name := range []string{"b", "c", "d"} {
			w.listed(name, func(s *topology.Server) { s.Standing, s.Why = topology.Maintenance, "new disk" })
		}
	}, "site"},
	{"writes-stalled", ofServers, "commits-stalled/candidate-acknowledges-nothing", func(w *scene) {
		for _, view := range w.seen.Views {
			s := view.Sightings["a"]
			s.Stalled = topology.Duration(15 * time.Second)
			view.Sightings["a"] = s
		}
	}, "writer"},
	atServers("master-unfit", "", func(w *scene) {
		w.at("a", func(f *topology.Facts) { f.Settings = map[string]string{"gtid_mode": "OFF"} })
	}),
	atServers("server-unfit", "", func(w *scene) {
		w.at("c", func(f *topology.Facts) { f.Settings = map[string]string{"gtid_mode": "OFF"} })
	}),
	atServers("unknown-acker", "protection", func(w *scene) { w.at("a", func(f *topology.Facts) { f.Source.Clients = 2 }) }),
	atServers("commits-throttled", "", func(w *scene) {
		w.at("a", func(f *topology.Facts) { f.CommitDelay = f.CommitDelay.Throttled(200 * time.Millisecond) })
		w.seen.Chain.Policy.MaxApplyLag = topology.Duration(2 * time.Second)
		w.seen.Slowdown = topology.Slowdown{Candidate: "b", Faster: []string{"d"}, Lasting: true}
	}),
	atServers(summary.DiskFull, "", func(w *scene) { w.ackerFull = true }),
	atServers(summary.LockWaits, "", func(w *scene) { w.activity.Sessions = []topology.LongSession{{ID: 7, Blocks: 9, IdleMs: 60_000}} }),
	atServers(summary.CommitsSlow, "", func(w *scene) { w.activity.SlowCommits = topology.SlowCommits{Phase: topology.PhaseSync, Ms: 700} }),
	{summary.ApplicationFails, ofItsOwn, "", func(w *scene) { w.timeouts = 50 }, ""},
	{summary.WebServerGone, ofItsOwn, "", func(w *scene) { w.webGone = true }, ""},
	atServers(summary.WritesRefused, "", func(w *scene) {
		w.refusedAt, w.seen.Chain.Last = "c", &topology.Promotion{Epoch: 1, Kind: string(promote.Switchover), From: "c", To: "a"}
	}),
	atServers(summary.ConnectionBlocked, "", func(w *scene) { w.at("b", func(f *topology.Facts) { f.NoLogin = "no route to host" }) }),
	atServers(summary.SetUpIncomplete, "", func(w *scene) { w.at("a", func(f *topology.Facts) { f.LogUncounted = true }) }),
	atServers(summary.LongStatement, "", func(w *scene) {
		w.link("c", func(l *topology.Link) { l.Standstill = true })
		w.activity.Sessions = []topology.LongSession{{Applier: true, StatementMs: new(int64(60_000))}}
	}),
	atServers("failover-slow", "", func(w *scene) { w.link("b", func(l *topology.Link) { l.Drain = topology.Duration(time.Minute) }) }),
	atServers(summary.ReaderLagging, "lag", func(w *scene) {
		w.link("c", func(l *topology.Link) { l.Behind = topology.Duration(117 * time.Second) })
	}),
	atServers(summary.Promotion, "", func(w *scene) { w.open = openPlan(promote.Switchover, "b", promote.Writable) }),
	atServers(summary.RollingRestart, "", func(w *scene) { w.restarts("c") }),
	atServers(summary.PlanWaits, "", func(w *scene) {
		w.open, w.Waiting = openPlan(promote.Rebuild, "d", promote.Saved), "d has no room for the clone"
	}),
	atServers(summary.RepairFailing, "", func(w *scene) {
		w.failing = &promote.Failure{Kind: promote.Rebuild, Server: "c", Why: "the donor lacks BACKUP_ADMIN", Times: 5, Lasting: true}
	}),
	atServers(summary.OutsideChannel, "", func(w *scene) {
		w.seen.Chain.Channels = []topology.OutsideChannel{{Name: "crm", SourceAddr: "crm:3306", Server: "c",
			Data: "replaced"}}
	}),
	atServers(summary.AccountsLockedOut, "", func(w *scene) {
		w.at("a", func(f *topology.Facts) { f.Logins = &topology.Logins{NoPlugin: []string{"old@%"}} })
	}),
	atServers(summary.ServersDiffer, "", func(w *scene) {
		w.at("a", func(f *topology.Facts) { f.Logins = &topology.Logins{Open: []string{"app@%", "report@%"}} })
		w.at("c", func(f *topology.Facts) { f.Logins = &topology.Logins{Open: []string{"app@%"}} })
	}),
	atServers(summary.NotCompared, "", func(w *scene) { w.listed("c", func(s *topology.Server) { s.Uncompared = true }) }),
	atServers(summary.NotReady, "", func(w *scene) {
		for _, name := range []string{"c", "d"} {
			w.listed(name, func(s *topology.Server) { s.Standing, s.Why = topology.Maintenance, "new disk" })
		}
	}),
	atServers(summary.HoldDown, "", func(w *scene) {
		w.seen.Chain.Last = &topology.Promotion{Epoch: 1, Kind: string(promote.Failover), From: "b", To: "a", At: w.Clock.Add(-time.Minute)}
	}),
}

// lookAlikes are healthy, and resemble a problem.
var lookAlikes = map[string]func(*scene){
	"all is well":                      func(*scene) {},
	"a web token with two months left": func(w *scene) { w.addWebToken(60 * 24 * time.Hour) },
	"a site that keeps its own backups": func(w *scene) {
		w.listed("d", func(s *topology.Server) { s.Seat = topology.Slave })
		w.link("d", func(l *topology.Link) { l.SourceAddr, l.SourceUUID = "10.0.0.2:3306", w.seen.Chain.Servers[1].UUID })
		w.report = nil
		w.shell.run("status")
		w.Pass(time.Hour)
	},
	"monthly drills on day 22": func(w *scene) { w.report.Schedule.DrillEveryMs, w.report.Drill.AgeMs = 30*dayMs, 22*dayMs },
	"a snapshot that takes longer than its interval": func(w *scene) {
		ageSnapshot(w.report, 5*3600_000)
		w.report.Newest.TookMs, w.report.Running = 3*3600_000, &wire.Running{ForMs: 2 * 3600_000}
	},
	"a certificate that is renewed daily": func(w *scene) {
		w.certificates = []api.Certificate{{Role: "watcher", Name: "w2", Begins: w.Clock.Add(-time.Hour), Expires: w.Clock.Add(47 * time.Hour)}}
	},
	"a delayed replica": func(w *scene) {
		hour := topology.Duration(time.Hour)
		w.listed("c", func(s *topology.Server) { s.Delay = hour })
		w.link("c", func(l *topology.Link) { l.Delay, l.Behind = hour, hour })
	},
}
