package panel

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

// failOver has the dead master of a product replaced.
func failOver(t *testing.T, b *apitest.Backend, product string) {
	t.Helper()
	b.See(product, apitest.DeadMasterViews(product)...)
	live, err := b.Live(t.Context(), product, true)
	require.NoError(t, err)
	plan := promote.For(live.Case, live.Verdict)
	require.Equal(t, promote.Failover, plan.Kind)
	b.Must(journal.Command{Actor: "failoverd", Accept: plan})
}

func TestPlanPageShowsAFailoverLiveAndAfterItEnds(t *testing.T) {
	w := newWorld(t, "shop", "blog")
	failOver(t, w.backend, "shop")
	plan := w.backend.State().Plans
	path := fmt.Sprintf("/plans/%d", plan)
	running := words(w.page(path))
	assert.Contains(t, running, "w1 : refused for 900 ms")
	heard := w.open(path, "")
	w.backend.Step("shop", "stopped at once", 12)
	until(t, heard, "stopped at once")
	w.backend.Finish("shop")
	for c := range heard {
		if c.name == "reload" {
			break // the page has another form from now on
		}
	}
	over := words(w.page(path))
	for _, says := range []string{"Failover db1 → db2", "Done", "stopped for at least", "By failoverd", "db2 is writable",
		"Post-mortem as Markdown"} {
		assert.Contains(t, over, says)
	}
	history := words(w.page("/history?what=failover"))
	assert.Contains(t, history, "failover db1 → db2 done")
	assert.NotContains(t, words(w.page("/history?what=pause")), "db1 → db2")

	status, report := w.get(path + "/report.md")
	assert.Equal(t, http.StatusOK, status)
	assert.Contains(t, report, "# shop: failover db1 → db2")
	assert.Regexp(t, `^# .*\n\n- \*\*What happened:\*\* .* UTC \(.* ago\), plan \d+: Master db1 failed, and db2 took over.*\n`+
		`- \*\*Writes work:\*\* .*\n- \*\*Anything lost:\*\* .*\n- \*\*What to do:\*\* `, report)
	assert.Contains(t, report, "| db2 gets what it lacks from db3, db4 |")
	assert.Contains(t, report, "| w1 | refused |")

	w.person.Products = []string{"blog"}
	for _, hidden := range []string{path, path + "/report.md", "/plans/99", "/plans/x"} {
		status, _ = w.get(hidden)
		assert.Equal(t, http.StatusNotFound, status, hidden)
	}
	assert.NotContains(t, words(w.page("/history")), "shop")
}

func TestHistoryPageListsSkippedFailovers(t *testing.T) {
	w := newWorld(t, "shop")
	w.backend.Must(journal.Command{Actor: "failoverd",
		Skipped: &journal.SkippedRecovery{Product: "shop", Action: "failover", Rule: "master-dead",
			Why: "db1 is <b>refused</b>", Because: "the brake holds"}})
	page := w.page("/history")
	assert.Contains(t, words(page), "not done: the brake holds")
	assert.Contains(t, page, "&lt;b&gt;refused")
}

func TestMarkdownTableCellsAreEscaped(t *testing.T) {
	assert.Equal(t, "a \\| b &lt;img> \\`x\\`", markdownCell("a | b\n<img> `x`"))
}

func TestBackupsPageShowsWhetherBackupsAreRestorable(t *testing.T) {
	now := time.Date(2026, 12, 22, 9, 0, 0, 0, time.UTC)
	card := backupCalendar([]wire.Day{{Date: "2026-12-21", Snapshots: 96, Passed: 1}, {Date: "2026-12-20", Snapshots: 3, Failed: 1},
		{Date: "2026-12-22", Snapshots: 1}}, now)
	require.Len(t, card, calendarWeeks)
	require.Len(t, card[calendarWeeks-1].Days, 2, "today is a Tuesday")
	assert.Equal(t, "21 December: 96 snapshots, 1 drill passed", card[calendarWeeks-1].Days[0].Text)
	assert.Equal(t, "has", card[calendarWeeks-1].Days[1].Class)
	assert.Equal(t, "failed", card[calendarWeeks-2].Days[6].Class)
	assert.Empty(t, card[0].Days[0].Class)
	var months []string
	for _, row := range card {
		months = append(months, row.Month)
	}
	assert.Equal(t, []string{"Nov", "", "", "Dec", "", ""}, months)

	w := newWorld(t, "shop")
	assert.Contains(t, words(w.page("/copies")), "No dump service reports")
}

// worldOfRecoveryPoints has a product whose recovery point is recent, one whose is behind, and one without any.
func worldOfRecoveryPoints(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, "blog", "shop", "wiki")
	client, err := api.NewClient([]string{w.watcher.URL}, nil)
	require.NoError(t, err)
	week := []wire.Window{{From: time.Date(2026, 11, 15, 20, 0, 0, 0, time.UTC), To: time.Date(2026, 11, 22, 20, 44, 20, 0, time.UTC)}}
	restorable := map[string]*wire.Restorable{"blog": {Encryption: wire.Encrypted, Windows: week, Takes: &wire.RecoveryTime{Ms: 1_500_000}},
		"shop": {Encryption: wire.NotEncrypted, Windows: week, Behind: "it has no replication link"}}
	for product, store := range map[string]wire.StoreReport{
		"blog": {Name: "s3", Newest: "s1", AgeMs: 600_000, ShippedMs: 3000},
		"shop": {Name: "s3", Newest: "s1", AgeMs: 600_000, ShippedMs: 400_000, Gap: "the dump slave was rebuilt"},
		"wiki": {Name: "s3", AgeMs: -1, ShippedMs: -1, Error: "access denied"},
	} {
		_, err := client.ReportBackups(t.Context(), product, wire.Report{Instance: "one", Server: "db4", EveryMs: 900_000,
			Newest: &wire.Copy{ID: "s1", AgeMs: 600_000}, Stores: []wire.StoreReport{store}, Schedule: &wire.Schedule{ShipEveryMs: 5000},
			Restorable: restorable[product]})
		require.NoError(t, err)
	}
	return w
}

func TestBackupsPageShowsTheRecoveryPoint(t *testing.T) {
	page := worldOfRecoveryPoints(t).page("/copies")
	assert.Contains(t, page, `"good">Recovery point: a restore would lose <b>less than a minute</b>`)
	assert.Contains(t, page, `"bad">Recovery point: a restore would lose <b>at least the last 6 min</b>`)
	assert.Contains(t, page, `"bad">Recovery point: <b>unknown</b>`)
	assert.Contains(t, page, "Recovery time: <b>about 25 min</b>, from a logical backup, estimated.")
	for _, text := range []string{`"good">Backups: <b>encrypted</b>`, "<li>Backups: <b>not encrypted</b>", "<b>encryption unknown</b>",
		"any moment from 2026-11-15 20:00:00 UTC to 2026-11-22 20:44:00 UTC", "at the dump slave: it has no replication link"} {
		assert.Contains(t, page, text)
	}
}

func TestBackupsPageShowsAgesInMinutesAndACalendarLegend(t *testing.T) {
	w := newWorld(t, "shop")
	_, err := w.client.ReportBackups(t.Context(), "shop", wire.Report{Instance: "one", Server: "db4", EveryMs: 900_000,
		Newest: &wire.Copy{ID: "s1", AgeMs: 20_000}, Stores: []wire.StoreReport{{Name: "s3", Newest: "s1", AgeMs: 70_000, ShippedMs: 3000}}})
	require.NoError(t, err)
	page := words(w.page("/copies"))
	for _, says := range []string{"The newest snapshot is less than a minute old", "Mon Tue Wed Thu Fri Sat Sun Oct 12",
		"newest snapshot 1 min old; binary log up to less than a minute ago", "no snapshot snapshots ✓ drill passed ✕ drill failed"} {
		assert.Contains(t, page, says)
	}
}

func TestConfigPageListsEachStore(t *testing.T) {
	w := newWorld(t, "shop")
	w.backend.Must(journal.Command{Publish: &journal.Head{Version: 3}})
	w.backend.StoredAt = 3
	w.backend.Further = []api.ConfigStore{{Name: "vendor", Version: 3}, {Name: "dir", Version: 2},
		{Name: "old", Version: 1, Error: "it is away"}}
	assert.Contains(t, words(w.page("/config")),
		"The object store has it too. The store vendor has it too. The store dir still has version 2. The store old has version 1: it is away")
}

func TestConfigPageComparesTwoVersions(t *testing.T) {
	w := newWorld(t, "shop")
	assert.Contains(t, words(w.page("/config")), "has no version yet")
	key, err := publish.GenerateKey()
	require.NoError(t, err)
	server := func(host string) *publish.Server {
		return &publish.Server{Host: host, Port: 3306, Zone: "a", ServerUUID: "0a000000-0000-4000-8000-00000000000a"}
	}
	for i, host := range []string{"db1", "db1", "db2"} {
		head, err := key.Seal(publish.Document{Version: uint64(i + 1), GeneratedAt: w.backend.Now(), Zones: []string{"a"},
			Products: map[string]publish.Product{"shop": {Epoch: uint64(i + 1), State: "healthy", Writer: server(host),
				Readers: []publish.Server{}}}})
		require.NoError(t, err)
		w.backend.Documents = append(w.backend.Documents, head)
	}
	page := words(w.page("/config"))
	assert.Contains(t, page, "From version 2 to 3")
	assert.Contains(t, page, "writer db1:3306 db2:3306")
	assert.NotContains(t, words(w.page("/config?from=1&to=2")), "writer db1")
	for path, want := range map[string]int{"/config?from=x": http.StatusBadRequest, "/config?to=9": http.StatusNotFound} {
		status, _ := w.get(path)
		assert.Equal(t, want, status, path)
	}
	w.person.Products = []string{"blog"}
	assert.NotContains(t, words(w.page("/config")), "shop")
}

func TestPanelListsWatchersAndWebServers(t *testing.T) {
	w := newWorld(t, "shop")
	w.backend.Members = w.backend.Members[:1]
	w.backend.Members[0].API = w.watcher.URL
	w.backend.Members = append(w.backend.Members, w.backend.Members[0])
	w.backend.Members[1].ID, w.backend.Members[1].API, w.backend.Members[1].Leader = "w2", "http://127.0.0.1:1", false
	page := words(w.page("/watchers"))
	assert.Contains(t, page, "1 of 2 watchers answer; 2 must agree")
	assert.Contains(t, page, "w1 leads")
	assert.Contains(t, page, "w2 does not answer")
	assert.Contains(t, words(w.page("/web-servers")), "No web server reports")
}
