package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/test/memnet"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv/freeport"
)

var update = flag.Bool("update", false, "write the golden files anew")

// shell runs command lines against a watcher in memory.
type shell struct {
	backend  *apitest.Backend
	server   *httptest.Server
	env      map[string]string
	in       string
	terminal bool // standard input is one
	colour   bool // standard output is one
	ctx      context.Context
	retryFor time.Duration // that of cli.Streams
}

func newShell(t *testing.T) *shell {
	t.Helper()
	b := apitest.New()
	b.AddShop("shop")
	b.Members[1].API = "" // without a leader a command would ask there
	server := memnet.NewServer(t, apitest.NewHandler(b, apitest.Options{Now: b.Now}))
	return &shell{backend: b, server: server, env: map[string]string{"FAILOVERD_ENDPOINTS": server.URL}, ctx: t.Context()}
}

func (s *shell) run(line string) (code int, out, errs string) {
	var stdout, stderr bytes.Buffer
	code = run(s.ctx, cli.Streams{In: strings.NewReader(s.in), Out: &stdout, Err: &stderr,
		Env: func(name string) string { return s.env[name] },
		Now: s.backend.Now, RetryFor: cmp.Or(s.retryFor, time.Millisecond), Stretch: stretch(), InTerminal: s.terminal, OutTerminal: s.colour},
		strings.Fields(line))
	return code, stdout.String(), stderr.String()
}

// stretch keeps a slow machine from passing for a frozen watcher. A test in which a timeout must pass runs in synctest.
func stretch() float64 {
	if memnet.HasFakeClock() {
		return 1
	}
	return 30
}

// endNextPlan waits for a plan of the product shop, and gives it up after some of its steps.
func (s *shell) endNextPlan(steps int, end journal.EndPlan) {
	for changed := s.backend.Changed(); s.ctx.Err() == nil; changed = s.backend.Changed() {
		if open := s.backend.State().Products["shop"].Open; open != nil {
			end.Product, end.Plan = "shop", open.Plan.ID
			for i := range steps {
				s.backend.Must(journal.Command{Done: &journal.StepDone{Product: end.Product, Plan: end.Plan, Index: i}})
			}
			s.backend.Must(journal.Command{Abort: &end})
			return
		}
		<-changed
	}
}

// golden compares with a file of testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name+".txt")
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err, "write it with -update")
	assert.Equal(t, string(want), got)
}

func TestCommandOutputsMatchGoldenFiles(t *testing.T) {
	for _, c := range []struct {
		name, line string
		prepare    func(*shell)
		code       int
	}{
		{name: "status", line: "status"},
		{name: "status-verbose", line: "status --verbose", prepare: func(s *shell) { s.dump() }},
		{name: "status-busy", line: "status", prepare: busy},
		{name: "status-no-products", line: "status", prepare: func(s *shell) {
			s.backend.Must(journal.Command{Inventory: &journal.SetInventory{Remove: []string{"shop"}}})
		}},
		{name: "status-colour", line: "status", prepare: func(s *shell) { busy(s); s.colour = true }},
		{name: "status-json", line: "status shop -o json"},
		{name: "topology", line: "topology", prepare: busy},
		{name: "topology-ring", line: "topology", prepare: ring},
		{name: "explain-healthy", line: "explain shop"},
		{name: "explain-dead", line: "explain blog", prepare: busy},
		{name: "history", line: "history shop", prepare: func(s *shell) {
			s.backend.Runs = true
			s.run("switchover shop --yes --reason kernel")
		}},
		{name: "switchover-dry-run", line: "switchover shop --dry-run"},
		{name: "switchover-dry-run-yaml", line: "switchover shop --dry-run -o yaml"},
		{name: "switchover", line: "switchover shop --yes", prepare: func(s *shell) { s.backend.Runs = true }},
		{name: "switchover-refused", line: "switchover shop --to db4 --yes", code: cli.ExitRefused},
		{name: "raise", line: "server make-candidate shop db3 --yes", prepare: func(s *shell) { s.backend.Runs = true }},
		{name: "status-lost", line: "status", prepare: bothLost},
		{name: "explain-lost", line: "explain shop", prepare: bothLost},
		{name: "failover-refused", line: "failover shop --yes --reason fire", prepare: bothLost, code: cli.ExitRefused},
		{name: "failover-dry-run", line: "failover shop --accept-data-loss --dry-run", prepare: bothLost},
		{name: "failover-harmless-dry-run", line: "failover shop --dry-run", prepare: func(s *shell) {
			s.backend.See("shop", apitest.LostViews("shop", "db1")...)
		}},
		{name: "failover", line: "failover shop --accept-data-loss --reason fire", prepare: func(s *shell) {
			bothLost(s)
			s.backend.Runs, s.terminal, s.in = true, true, "shop\n"
		}},
		{name: "failover-overrides", line: "failover shop --accept-data-loss --yes --reason fire", prepare: func(s *shell) {
			waits(s)
			s.backend.Runs = true
		}},
		{name: "history-failover", line: "history", prepare: func(s *shell) {
			waits(s)
			s.backend.Runs = true
			s.run("brake on --reason storm --for 1h")
			s.run("failover shop --accept-data-loss --yes --reason fire")
			s.run("pause shop --reason rest --for 30m")
		}},
		{name: "brake", line: "brake"},
		{name: "brake-on", line: "brake on --reason storm --for 1h"},
		{name: "brake-off", line: "brake off --reason storm"},
		{name: "status-braked", line: "status", prepare: func(s *shell) { s.run("brake on --reason storm --for 1h") }},
		{name: "maintenance", line: "server maintenance shop db2 --reason disk --for 2h --yes", prepare: func(s *shell) {
			s.backend.Runs = true
		}},
		{name: "maintenance-refused", line: "server maintenance shop db1 --reason disk --yes", code: cli.ExitRefused},
		{name: "maintenance-end", line: "server maintenance shop db3 --end --yes", prepare: func(s *shell) { away(s); s.backend.Runs = true }},
		{name: "dead", line: "server mark-dead shop db3 --reason fire --yes", prepare: func(s *shell) {
			s.backend.See("shop", apitest.LostViews("shop", "db3")...)
			s.backend.Runs = true
		}},
		{name: "dead-refused", line: "server mark-dead shop db3 --reason fire --yes", code: cli.ExitRefused},
		{name: "status-maintenance", line: "status", prepare: away},
		{name: "topology-maintenance", line: "topology", prepare: away},
		{name: "rebuild", line: "server rebuild shop db3 --yes", prepare: func(s *shell) { foreign(s); s.backend.Runs = true }},
		{name: "rebuild-refused", line: "server rebuild shop db2 --yes", code: cli.ExitRefused},
		{name: "status-quarantined", line: "status", prepare: foreign},
		{name: "rebuild-without-donor", line: "server rebuild shop db3 --yes", code: cli.ExitRefused, prepare: func(s *shell) {
			withoutDonor(s)
		}},
		{name: "status-copies", line: "status", prepare: func(s *shell) { s.dump(); s.backend.AddShop("blog") }},
		{name: "status-copies-failing", line: "status", prepare: func(s *shell) {
			s.dump(func(r *wire.Report) {
				r.Failing, r.FailingMs, r.Newest.AgeMs = "no store takes it: s3: access denied", 2_400_000, 3_300_000
				r.Stores[0].Error = "access denied"
				r.Stores = append(r.Stores, wire.StoreReport{Name: "b2", AgeMs: 3_300_000, Behind: 3, ShippedMs: -1})
				r.Drill = &wire.DrillNote{AgeMs: 5_400_000, Why: "bytes 0 to 4096 of copies/shop/data/x/000001: content is not what was written"}
			})
		}},
		{name: "status-dump-away", line: "status", prepare: func(s *shell) { s.dump(); s.backend.Clock = s.backend.Clock.Add(2 * time.Hour) }},
		{name: "snapshot-now-refused", line: "backup now shop", code: cli.ExitRefused},
		{name: "history-hooks", line: "history", prepare: func(s *shell) {
			s.backend.Runs = true
			s.run("switchover shop --yes --reason kernel")
			s.backend.Must(journal.Command{Hooked: &journal.HooksDone{Product: "shop", Plan: 1,
				Moment: journal.Before, Runs: []journal.HookRun{{Name: "jobs", Ms: 12}}}})
			s.backend.Must(journal.Command{Hooked: &journal.HooksDone{Product: "shop", Plan: 1, Moment: journal.After,
				Runs: []journal.HookRun{{Name: "warm", Ms: 5000, Failed: "killed after 5s: waiting for cache3"}}}})
		}},
		{name: "history-copies", line: "history", prepare: func(s *shell) {
			for _, e := range []journal.Copies{
				{Product: "shop", Server: "db4", What: "snapshot", Outcome: "failed: no store takes it: s3: access denied", Why: "it is tried again"},
				{Product: "shop", Server: "db4", What: "drill", Outcome: "done", Why: "20261122T204500Z-e1-aabbcc was restored in 41.5s", Ms: 65_000},
			} {
				s.backend.Must(journal.Command{Actor: "dump-1", BackupEvent: &e})
			}
		}},
		{name: "watchers", line: "watchers"},
		{name: "inventory", line: "inventory"},
		{name: "doctor", line: "doctor shop", prepare: sick, code: cli.ExitFailed},
		{name: "adopt", line: "adopt 10.0.0.1:3306 --product wiki", prepare: sick},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newShell(t)
			if c.prepare != nil {
				c.prepare(s)
			}
			code, out, errs := s.run(c.line)
			assert.Equal(t, c.code, code)
			if errs != "" {
				out += "--- standard error\n" + errs
			}
			golden(t, c.name, out)
			if strings.HasPrefix(c.name, "status") && !s.colour && !strings.Contains(c.line, "-o") {
				for line := range strings.Lines(out) {
					assert.LessOrEqual(t, utf8.RuneCountInString(strings.TrimSuffix(line, "\n")), cli.PageWidth, line)
				}
			}
		})
	}
}

// dump sends a report of the dump service on db4.
func (s *shell) dump(changes ...func(*wire.Report)) {
	report := wire.Report{Instance: "one", Server: "db4", EveryMs: 900_000, Done: 1, Schedule: &wire.Schedule{ShipEveryMs: 5000},
		Newest: &wire.Copy{ID: "20261122T204500Z-e1-aabbcc", AgeMs: 360_000, Rows: 4_211_000, Bytes: 5_300_000_000, StoredBytes: 1_210_000_000,
			TookMs: 42_000, StallMs: 21},
		Stores: []wire.StoreReport{{Name: "s3", Newest: "20261122T204500Z-e1-aabbcc", AgeMs: 360_000, ShippedMs: 3000}},
		Restorable: &wire.Restorable{Takes: &wire.RecoveryTime{Ms: 1_500_000, Physical: true},
			Encryption: wire.Encrypted, Snapshots: 23, Oldest: s.backend.Clock.AddDate(0, 0, -30),
			Windows: []wire.Window{{From: s.backend.Clock.AddDate(0, 0, -7), To: s.backend.Clock.Add(-3 * time.Second)}}}}
	for _, change := range changes {
		change(&report)
	}
	client, err := api.NewClient([]string{s.env["FAILOVERD_ENDPOINTS"]}, nil)
	if err != nil {
		panic(err)
	}
	if _, err := client.ReportBackups(s.ctx, "shop", report); err != nil {
		panic(err)
	}
}

// busy adds products that are not well.
func busy(s *shell) {
	b := s.backend
	b.StoredAt, b.StoreErr = 41, fmt.Errorf("put config.json: 503 Slow Down")
	b.Further = []api.ConfigStore{{Name: "vendor", Version: 42},
		{Name: "dir", Version: 40, BehindMs: 95_000, Error: "write config.json: no space left on device"}}
	b.Must(journal.Command{Publish: &journal.Head{Version: 42}})
	b.AddShop("blog")
	b.Must(journal.Command{Actor: "alice", Mode: &journal.SetMode{Product: "blog", Mode: topology.Observe}})
	b.See("blog", apitest.DeadMasterViews("blog")...)
	b.AddShop("a-product-with-a-name-that-is-as-long-as-a-name-may-possibly-be")
	b.AddShop("paused")
	b.Must(journal.Command{Pause: &journal.SetPause{Product: "paused",
		Pause: &topology.Pause{Actor: "bob", Reason: "rack move", Until: b.Clock.Add(time.Hour)}}})
	s.run("switchover shop --yes --wait 0 --reason kernel")
	b.Step("shop", "", 4)
	b.Waiting = "db2 is 3 transactions behind"
}

// bothLost is a shop whose master and candidate died together, three transactions with them.
func bothLost(s *shell) {
	s.backend.See("shop", apitest.LostViews("shop", "db1", "db2")...)
	s.backend.Must(journal.Command{HighWater: &journal.RaiseHighWater{Product: "shop", Epoch: 1,
		Set: gtidset.Must("3e11fa47-71ca-11e1-9e33-c80aa9429561:1-1003")}})
}

// waits is a shop whose failover waits for the candidate, which died after it began.
func waits(s *shell) {
	b := s.backend
	b.See("shop", apitest.LostViews("shop", "db1")...)
	live, err := b.Live(s.ctx, "shop", false)
	if err != nil {
		panic(err)
	}
	b.Must(journal.Command{Actor: "failoverd", Accept: promote.For(live.Case, live.Verdict)})
	b.Step("shop", "", 1)
	bothLost(s)
	b.Waiting = "drained db2: connection refused"
	b.Must(journal.Command{Actor: "failoverd", Skipped: &journal.SkippedRecovery{Product: "shop", Action: topology.Failover,
		Rule: "master-dead-no-target",
		Why:  "db1 is dead, but so is db2", Because: "acknowledged writes would be lost"}})
}

// away is a shop whose slave is in maintenance.
func away(s *shell) {
	s.backend.Runs = true
	s.run("server maintenance shop db3 --reason disk --for 2h --yes")
	s.backend.Runs = false
}

// foreign is a shop whose slave is in quarantine for two errant transactions.
func foreign(s *shell) {
	views := apitest.HealthyViews("shop")
	for _, v := range views {
		s := v.Sightings["db3"]
		f := *s.Facts
		f.Executed, f.ReplicaSemiSync = f.Executed.Union(gtidset.Must("3e11fa47-71ca-11e1-9e33-c80aa9429563:1-2")), false
		s.Facts = &f
		v.Sightings["db3"] = s
	}
	s.backend.See("shop", views...)
	for _, rule := range []string{"server-stray", "server-errant"} { // they are read first, and hold rows
		live, err := s.backend.Live(s.ctx, "shop", false)
		if err != nil || string(live.Verdict.Rule) != rule {
			panic(fmt.Sprint(rule, live.Verdict, err))
		}
		s.backend.Must(journal.Command{Actor: "failoverd", Accept: promote.For(live.Case, live.Verdict)})
		if open := s.backend.State().Products["shop"].Open; rule == "server-stray" {
			s.backend.Must(journal.Command{Actor: "failoverd", Done: &journal.StepDone{Product: "shop", Plan: open.Plan.ID,
				Note: promote.Note{Errant: live.Verdict.Errant}}})
			continue
		}
		s.backend.Finish("shop")
	}
}

// withoutDonor leaves db3 in quarantine and all other servers dead.
func withoutDonor(s *shell) { foreign(s); withoutDonorSeen(s) }

func withoutDonorSeen(s *shell) {
	s.backend.See("shop", apitest.LostViews("shop", "db1", "db2", "db4")...)
}

// ring lets db2 and db3 replicate from each other.
func ring(s *shell) {
	views := apitest.HealthyViews("shop")
	for _, v := range views {
		v.Sightings["db2"].Facts.Link.SourceAddr = "10.0.0.3:3306"
		v.Sightings["db4"].Facts.Link.SourceAddr = "10.9.9.9:3306"
	}
	s.backend.See("shop", views...)
}

func sick(s *shell) {
	s.backend.Found = apitest.Shop("")
	s.backend.Findings = []api.Finding{
		{Server: "db1", Level: api.LevelError, Check: "gtid-mode", Text: "gtid_mode is OFF: transactions are told apart by their GTIDs",
			Fix: "SET PERSIST gtid_mode = ON"},
		{Server: "db2", Level: api.LevelWarn, Check: "binlog-expiry", Text: "binary logs expire after 1 h",
			Fix: "SET PERSIST binlog_expire_logs_seconds = 604800"},
		{Server: "db2", Level: api.LevelOK, Check: "version", Text: "8.4.6"},
	}
}

func TestCommandsReturnDocumentedExitCodes(t *testing.T) {
	for _, c := range []struct {
		name, line string
		prepare    func(*shell)
		code       int
		says       string
	}{
		{name: "done", line: "status", code: cli.ExitDone},
		{name: "help", line: "help", code: cli.ExitDone},
		{name: "unknown command", line: "fail-over", code: cli.ExitUsage, says: "hint:"},
		{name: "unknown flag", line: "status --force", code: cli.ExitUsage, says: "failoverd status --help"},
		{name: "missing argument", line: "explain", code: cli.ExitUsage, says: "usage: failoverd explain PRODUCT"},
		{name: "missing flag", line: "pause shop", code: cli.ExitUsage, says: "reason"},
		{name: "bad format", line: "status -o xml", code: cli.ExitUsage, says: "not table, json or yaml"},
		{name: "unknown product", line: "explain nope", code: cli.ExitUsage, says: "there is shop"},
		{name: "bad mode", line: "mode shop manual", code: cli.ExitUsage, says: "observe or auto"},
		{name: "there is no terminal", line: "switchover shop", code: cli.ExitUsage, says: "--yes"},
		{name: "failover without a reason", line: "failover shop --yes", code: cli.ExitUsage, says: "--reason is missing", prepare: bothLost},
		{name: "failover of what is well", line: "failover shop --yes --reason x", code: cli.ExitRefused, says: "failoverd switchover shop"},
		{name: "failover that must lose", line: "failover shop --yes --reason x", code: cli.ExitRefused, says: "hint: bring one of them back",
			prepare: bothLost},
		{name: "a y is not the product's name", line: "failover shop --accept-data-loss --reason x", code: cli.ExitRefused,
			says:    "nothing was changed",
			prepare: func(s *shell) { bothLost(s); s.terminal, s.in = true, "y\n" }},
		{name: "the reason is asked for", line: "failover shop --accept-data-loss", code: cli.ExitDone, says: "Type shop to go ahead",
			prepare: func(s *shell) {
				bothLost(s)
				s.terminal, s.in, s.backend.Runs = true, "fire\nshop\n", true
			}},
		{name: "no reason, no failover", line: "failover shop --accept-data-loss", code: cli.ExitUsage, says: "--reason is missing",
			prepare: func(s *shell) { bothLost(s); s.terminal, s.in = true, "\nshop\n" }},
		{name: "nobody to promote", line: "failover shop --accept-data-loss --yes --reason x", code: cli.ExitRefused,
			says:    "there is no server to promote",
			prepare: func(s *shell) { s.backend.See("shop", apitest.LostViews("shop", "db1", "db2", "db3")...) }},
		{name: "history by a watcher alone", line: "history shop", code: cli.ExitDone, says: "w1 knows no leader",
			prepare: func(s *shell) { s.backend.LeaderID, s.backend.LeaderAPI = "", "" }},
		{name: "a test message to nobody", line: "notify test", code: cli.ExitRefused, says: "failoverd notify add"},
		{name: "brake without a reason", line: "brake on", code: cli.ExitUsage, says: "--reason is missing"},
		{name: "brake for a while and for ever", line: "brake watch --for 1h", code: cli.ExitUsage, says: "--for"},
		{name: "brake of no kind", line: "brake half", code: cli.ExitUsage, says: `unexpected argument "half"`},
		{name: "maintenance without a reason", line: "server maintenance shop db3 --yes", code: cli.ExitUsage, says: "--reason is missing"},
		{name: "end of no maintenance", line: "server maintenance shop db3 --end --yes", code: cli.ExitRefused, says: "not in maintenance"},
		{name: "rebuild from a backup while a server can be copied", line: "server rebuild shop db3 --yes --snapshot newest",
			code: cli.ExitRefused, says: "db4 is alive and can be cloned", prepare: foreign},
		{name: "rebuild from a backup and from a server", line: "server rebuild shop db3 --yes --snapshot newest --from db2",
			code: cli.ExitUsage, says: "--from and --snapshot"},
		{name: "rebuild from a backup of what is in rotation", line: "server rebuild shop db2 --yes --snapshot newest", code: cli.ExitRefused,
			says: "only what is quarantined"},
		{name: "rebuild from a backup asks", line: "server rebuild shop db3 --snapshot newest", code: cli.ExitUsage, says: "there is no terminal",
			prepare: withoutDonor},
		{name: "rebuild from a backup where there is none", line: "server rebuild shop db3 --yes --snapshot newest --store file://{dir}",
			code: cli.ExitUsage, says: "shop has none yet", prepare: withoutDonor},
		{name: "a dry rebuild from a backup", line: "server rebuild shop db3 --dry-run --snapshot 2026 --store file://{dir}",
			code: cli.ExitUsage, says: `none of the name "2026"`, prepare: withoutDonor},
		{name: "a rebuild without a donor offers a copy", line: "server rebuild shop db3 --store file://{dir}", code: cli.ExitRefused,
			says: "Restore the newest snapshot and the binary log after it into db3 (10.0.0.3:3306), which must be empty?", prepare: func(s *shell) {
				withoutDonor(s)
				s.terminal, s.in = true, "n\n"
			}},
		{name: "and takes it", line: "server rebuild shop db3 --store file://{dir}", code: cli.ExitUsage, says: "shop has none yet",
			prepare: func(s *shell) { withoutDonor(s); s.terminal, s.in = true, "y\n" }},
		{name: "a rebuild without a donor of what may come back any time", line: "server rebuild shop db3 --yes --snapshot newest",
			code: cli.ExitRefused, says: "first \"failoverd server maintenance shop db3",
			prepare: func(s *shell) {
				away(s)
				s.run("server maintenance shop db3 --end --yes --wait 0")
				s.backend.Finish("shop")
				withoutDonorSeen(s)
			}},
		{name: "rebuild that gave way", line: "server rebuild shop db3 --yes --wait 3s", code: cli.ExitUnknown,
			says: "the server continues the clone",
			prepare: func(s *shell) {
				foreign(s)
				go s.endNextPlan(0, journal.EndPlan{Why: promote.GivesWayPrefix + "a replica is astray", GivesWay: true})
			}},
		{name: "rebuild that failed at its first step", line: "server rebuild shop db3 --yes --wait 10s", code: cli.ExitRefused, says: "is gone",
			prepare: func(s *shell) { foreign(s); go s.endNextPlan(0, journal.EndPlan{Why: "db3 is gone"}) }},
		{name: "rebuild that failed after a change", line: "server rebuild shop db3 --yes --wait 10s", code: cli.ExitFailed, says: "is gone",
			prepare: func(s *shell) { foreign(s); go s.endNextPlan(1, journal.EndPlan{Why: "db3 is gone"}) }},
		{name: "half a certificate", line: "status --ca ca.crt", code: cli.ExitUsage, says: "go together"},
		{name: "refused", line: "switchover shop --to db3 --yes", code: cli.ExitRefused, says: "failoverd server make-candidate shop db3"},
		{name: "no at the prompt", line: "switchover shop", code: cli.ExitRefused, says: "nothing was changed",
			prepare: func(s *shell) { s.terminal, s.in = true, "n\n" }},
		{name: "yes at the prompt", line: "switchover shop", code: cli.ExitDone,
			prepare: func(s *shell) { s.terminal, s.in, s.backend.Runs = true, "yes\n", true }},
		{name: "end of input at the prompt", line: "watchers remove w3", code: cli.ExitRefused, prepare: func(s *shell) { s.terminal = true }},
		{name: "the state changed in the meantime", line: "switchover shop --yes", code: cli.ExitRefused,
			says:    "plan 1 (switchover db1 → db2) is open",
			prepare: func(s *shell) { s.run("switchover shop --yes --wait 0") }},
		{name: "outcome unknown", line: "switchover shop --yes", code: cli.ExitUnknown, says: "failoverd history",
			prepare: func(s *shell) { s.backend.ProposeError = api.ErrUnknownOutcome }},
		{name: "not finished in time", line: "switchover shop --yes --wait 10ms", code: cli.ExitUnknown, says: "failoverd wait 1"},
		{name: "wait in vain", line: "wait 1 --wait 10ms", code: cli.ExitUnknown, says: "failoverd wait 1",
			prepare: func(s *shell) { s.run("switchover shop --yes --wait 0") }},
		{name: "taken back", line: "wait 1", code: cli.ExitRefused, says: "taken back: db2 went away", prepare: func(s *shell) {
			s.run("switchover shop --yes --wait 0")
			s.backend.Must(journal.Command{Abort: &journal.EndPlan{Product: "shop", Plan: 1, Why: "db2 went away"}})
			s.backend.Finish("shop")
		}},
		{name: "not a plan", line: "wait 1x", code: cli.ExitUsage},
		{name: "no such plan", line: "wait 7", code: cli.ExitUsage, says: "there is no plan 7"},
		{name: "no quorum", line: "mode shop observe", code: cli.ExitNoQuorum, says: "majority",
			prepare: func(s *shell) { s.backend.ProposeError = api.ErrNoQuorum }},
		{name: "a sick server", line: "doctor", code: cli.ExitFailed, prepare: sick},
		{name: "apply without a file", line: "apply -f nowhere.yaml", code: cli.ExitUsage, says: "nowhere.yaml"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShell(t)
				if c.prepare != nil {
					c.prepare(s)
				}
				code, _, errs := s.run(strings.ReplaceAll(c.line, "{dir}", t.TempDir()))
				assert.Equal(t, c.code, code, errs)
				assert.Contains(t, errs, c.says)
			})
		})
	}
}

// What is asked must be seen, on the terminal too when the output is for a program.
func TestFailoverShowsDataLossBeforePromptInEveryOutputFormat(t *testing.T) {
	s := newShell(t)
	bothLost(s)
	s.terminal, s.in, s.backend.Runs = true, "shop\n", true
	code, out, errs := s.run("failover shop --accept-data-loss --reason fire -o json")
	require.Equal(t, cli.ExitDone, code, errs)
	assert.Less(t, strings.Index(errs, "at least 3 transactions"), strings.Index(errs, "Type shop to go ahead"))
	assert.Contains(t, errs, "at least 3 transactions")
	var state api.PlanState
	require.NoError(t, json.Unmarshal([]byte(out), &state))
	require.NotNil(t, state.Outcome.Loss)
	assert.EqualValues(t, 3, state.Outcome.Loss.Known.Count())
}

func TestCommandFailsWhenNoWatcherAnswers(t *testing.T) {
	s := newShell(t)
	address := freeport.Address(t)
	s.env["FAILOVERD_ENDPOINTS"] = address
	code, _, errs := s.run("status")
	assert.Equal(t, cli.ExitFailed, code)
	assert.Contains(t, errs, address)
	assert.Contains(t, errs, "hint: the watchers' addresses come from")
}

func TestInterruptedStatusPrintsInterrupted(t *testing.T) {
	s := newShell(t)
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	s.ctx = ctx
	code, _, errs := s.run("status")
	assert.Equal(t, cli.ExitFailed, code)
	assert.Equal(t, "failoverd: interrupted\n", errs)
}

func TestInterruptLeavesPlanRunningAndPrintsHowToFollowIt(t *testing.T) {
	s := newShell(t)
	ctx, interrupt := context.WithCancel(t.Context())
	s.ctx = ctx
	go func() {
		for {
			changed := s.backend.Changed()
			if s.backend.State().Products["shop"].Open != nil {
				interrupt()
				return
			}
			<-changed
		}
	}()
	code, _, errs := s.run("switchover shop --yes")
	assert.Equal(t, cli.ExitUnknown, code, errs)
	// The interrupt may come before the answer with the plan's number did.
	assert.Regexp(t, "failoverd (wait 1|status)", errs)
	assert.NotNil(t, s.backend.State().Products["shop"].Open)
}

func TestGrantsCommandPrintsPlaceholdersInsteadOfPasswords(t *testing.T) {
	s := newShell(t)
	code, out, _ := s.run("grants --probe-user eyes")
	assert.Equal(t, cli.ExitDone, code)
	assert.Contains(t, out,
		"CREATE USER IF NOT EXISTS 'eyes'@'%' IDENTIFIED WITH caching_sha2_password BY '<password of eyes>' PASSWORD EXPIRE NEVER;\n")
	for line := range strings.Lines(out) {
		assert.True(t, strings.HasSuffix(line, ";\n"), line)
	}
	assert.NotContains(t, out, "dump")
	_, out, _ = s.run("grants --dump --dump-user copier")
	assert.Contains(t, out,
		"CREATE USER IF NOT EXISTS 'copier'@'%' IDENTIFIED WITH caching_sha2_password BY '<password of copier>' PASSWORD EXPIRE NEVER;\n")
	assert.Contains(t, out, "BACKUP_ADMIN, REPLICATION_SLAVE_ADMIN, XA_RECOVER_ADMIN")
	code, _, errs := s.run("grants --restore")
	assert.Equal(t, cli.ExitUsage, code)
	assert.Contains(t, errs, "--init-file", "it may do everything, and is for a new server alone")
}

func TestApplyPreviewsAndChangesInventory(t *testing.T) {
	s := newShell(t)
	path := filepath.Join(t.TempDir(), "products.yaml")
	write := func(text string) { require.NoError(t, os.WriteFile(path, []byte(text), 0o644)) }
	_, present, _ := s.run("inventory")
	write(present)
	code, out, _ := s.run("apply --detailed-exitcode -f " + path)
	assert.Equal(t, cli.ExitDone, code)
	assert.Equal(t, "nothing changes\n", out)

	write(strings.Replace(present, "10.0.0.4", "10.0.9.4", 1))
	code, out, _ = s.run("apply --detailed-exitcode --dry-run -f " + path)
	assert.Equal(t, cli.ExitUsage, code, "2 says that something would change")
	assert.Contains(t, out, "-       - {name: db4, host: 10.0.0.4,")
	assert.Contains(t, out, "+       - {name: db4, host: 10.0.9.4,")
	code, _, errs := s.run("apply -f " + path)
	assert.Equal(t, cli.ExitUsage, code)
	assert.Contains(t, errs, "--yes")
	code, out, _ = s.run("apply --yes -f " + path)
	assert.Equal(t, cli.ExitDone, code)
	assert.Contains(t, out, "applied")
	dump, _ := s.backend.State().Products["shop"].Chain.At(topology.Dump)
	assert.Equal(t, "10.0.9.4", dump.Host)

	for _, empty := range []string{"", "products:\n", "# generated\n"} {
		s.in = empty
		code, _, errs = s.run("apply --yes --prune -f -")
		assert.Equal(t, cli.ExitUsage, code)
		assert.Contains(t, errs, `write "products: {}" in it`)
		assert.Len(t, s.backend.State().Products, 1, "a file that came out empty forgets nobody")
	}
	write("\ufeff" + strings.ReplaceAll(present, "\n", "\r\n"))
	code, _, errs = s.run("apply --yes -f " + path)
	assert.Equal(t, cli.ExitDone, code, errs)

	s.in, s.backend.Runs = "products: {}\n", true
	code, out, _ = s.run("apply --yes --prune -f -")
	assert.Equal(t, cli.ExitDone, code, out)
	assert.Empty(t, s.backend.State().Products)

	write("products:\n  shop:\n    servres: []\n")
	code, _, errs = s.run("apply --yes -f " + path)
	assert.Equal(t, cli.ExitUsage, code)
	assert.Contains(t, errs, path+":3: unknown field \"servres\"")
}

func TestPauseResumeAndModeCommandsAreRecordedInJournal(t *testing.T) {
	s := newShell(t)
	s.env["USER"] = "carol"
	code, _, errs := s.run("pause shop --reason move --for 2h")
	require.Equal(t, cli.ExitDone, code, errs)
	pause := s.backend.State().Products["shop"].Chain.Pause
	require.NotNil(t, pause)
	assert.Contains(t, pause.Actor, "carol@")
	assert.Equal(t, s.backend.Clock.Add(2*time.Hour), pause.Until)
	s.run("resume shop")
	s.run("mode shop observe")
	chain := s.backend.State().Products["shop"].Chain
	assert.Nil(t, chain.Pause)
	assert.Equal(t, topology.Observe, chain.Mode)
}

func TestJSONAndYAMLOutputsAreEquivalent(t *testing.T) {
	s := newShell(t)
	_, asText, _ := s.run("status -o json")
	var status api.Status
	require.NoError(t, json.Unmarshal([]byte(asText), &status))
	assert.Equal(t, "shop", status.Products[0].Name)
	_, asText, _ = s.run("status -o yaml")
	assert.Contains(t, asText, "lagTransactions: 7\n")
}

func TestColourIsUsedOnlyOnTerminalsThatAllowIt(t *testing.T) {
	for _, c := range []struct {
		terminal bool
		env      map[string]string
		want     bool
	}{{true, nil, true}, {false, nil, false}, {true, map[string]string{"NO_COLOR": "1"}, false},
		{true, map[string]string{"TERM": "dumb"}, false}} {
		s := newShell(t)
		s.colour = c.terminal
		maps.Copy(s.env, c.env)
		_, out, _ := s.run("status")
		assert.Equal(t, c.want, strings.Contains(out, "\x1b["), "%+v", c)
	}
}

func TestKeyAndTLSCommandsCreateKeysAndCertificates(t *testing.T) {
	s := newShell(t)
	dir := t.TempDir()
	for _, step := range []struct {
		line string
		code int
	}{
		{"key generate --dir " + dir, cli.ExitDone},
		{"key generate --dir " + dir, cli.ExitRefused},
		{"tls ca --dir " + dir, cli.ExitDone},
		{"tls ca --dir " + dir, cli.ExitRefused},
		{"tls cert --dir " + dir + " --role operator --name alice", cli.ExitDone},
		{"tls cert --dir " + dir + " --role operator --name alice", cli.ExitRefused},
		{"tls cert --dir " + dir + " --role operator --name alice --replace", cli.ExitDone},
		{"tls cert --dir " + dir + " --role king --name alice", cli.ExitUsage},
		{"tls cert --dir " + dir + " --role watcher --name w1", cli.ExitUsage},
		{"tls cert --dir " + dir + " --role operator --name ../alice", cli.ExitUsage},
		{"tls renew --dir " + dir, cli.ExitDone},
		{"tls renew --dir " + dir + " alice", cli.ExitDone},
		{"tls renew --dir " + dir + " bob", cli.ExitFailed},
		{"tls renew --dir " + dir + " --days -1", cli.ExitUsage},
		{"tls renew --dir " + dir + " ../alice", cli.ExitUsage},
		{"tls renew --dir " + t.TempDir(), cli.ExitFailed},
		{"tls show " + dir + "/alice.crt " + dir + "/ca.crt", cli.ExitDone},
		{"man " + dir + "/man", cli.ExitDone},
		{"version -o json", cli.ExitDone},
		{"completion bash", cli.ExitDone},
	} {
		code, _, errs := s.run(step.line)
		assert.Equal(t, step.code, code, "%s: %s", step.line, errs)
	}
	info, err := os.Stat(filepath.Join(dir, "publish.key"))
	require.NoError(t, err)
	assert.Equal(t, os.FileMode(0o600), info.Mode().Perm())
	assert.FileExists(t, filepath.Join(dir, "man", "failoverd-switchover.1"))
}

// orders reports for the dump service and returns what the leader answers.
func (s *shell) orders(report wire.Report) wire.Orders {
	client, err := api.NewClient([]string{s.env["FAILOVERD_ENDPOINTS"]}, nil)
	if err != nil {
		panic(err)
	}
	orders, err := client.ReportBackups(s.ctx, "shop", report)
	if err != nil {
		panic(err)
	}
	return orders
}
