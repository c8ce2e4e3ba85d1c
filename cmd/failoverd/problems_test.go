package main

import (
	"fmt"
	"html"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/cli/products"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/panel"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

func TestEveryKindOfProblemHasARowAndALineInTheManual(t *testing.T) {
	manual, err := os.ReadFile("../../docs/problems.md")
	require.NoError(t, err)
	for _, k := range summary.ProblemKinds {
		assert.True(t, slices.ContainsFunc(problemRows, func(r problemRow) bool { return r.kind == k.Kind }), "%s has no row", k.Kind)
		assert.True(t, strings.Contains(string(manual), "\n## "+string(k.Kind)+"\n"), "%s has no line in the manual", k.Kind)
	}
	for _, rule := range topology.Rules {
		if kind := summary.ProblemKind(rule.Name); rule.Action == topology.Alert && rule.BlocksFailover == "" {
			assert.Equal(t, kind, kind.Row().Kind, "the alert is no kind of problem, so nobody would see it")
		}
	}
}

// sceneOf returns a scene with the faults of these rows, or nil if they contradict each other.
func sceneOf(t *testing.T, cases ruleCases, rows ...problemRow) *scene {
	seen, possible := cases.together(t, ruleCasesOf(rows)...)
	if !possible {
		return nil
	}
	w := newScene(t, seen)
	for _, row := range rows {
		if row.change != nil && row.kind != summary.NoMajority {
			row.change(w)
		}
	}
	if w.seen.Chain.Standby() && len(w.seen.Chain.Ackers) > 0 { // a standby has none
		return nil
	}
	w.hear(t)
	if i := slices.IndexFunc(rows, func(r problemRow) bool { return r.kind == summary.NoMajority }); i >= 0 { // only a leader hears
		rows[i].change(w)
	}
	return w
}

func ruleCasesOf(rows []problemRow) (names []string) {
	for _, row := range rows {
		if row.ruleCase != "" {
			names = append(names, row.ruleCase)
		}
	}
	return names
}

func TestEveryOutputShowsEveryProblem(t *testing.T) {
	cases := readRuleCases(t, ruleCasesOf(problemRows)...)
	for i, row := range problemRows {
		t.Run(string(row.kind), func(t *testing.T) {
			t.Parallel()
			w := sceneOf(t, cases, row)
			list := w.assertOutputsShowTheList(t)
			require.True(t, list.Has(row.kind), "%+v", list)
			w.assertCommandsExitByTheList(t, list, row.check)
			if testenv.UnderRace() {
				return // the pairs pass the same goroutines, at several times the cost
			}
			for j, other := range problemRows[:i] {
				if !testing.Short() || (i+j)%24 == 0 {
					t.Run(string(other.kind), func(t *testing.T) { assertPair(t, cases, row, other) })
				}
			}
		})
	}
	for name, change := range lookAlikes {
		t.Run(name, func(t *testing.T) {
			w := sceneOf(t, cases, problemRow{change: change})
			assert.Empty(t, w.assertOutputsShowTheList(t))
			w.assertCommandsExitByTheList(t, nil, "")
			for _, check := range products.Checks {
				code, out, _ := w.shell.run("check " + check.Name)
				assert.NotContains(t, []int{products.CheckWarning, products.CheckCritical}, code, out)
			}
		})
	}
}

func assertPair(t *testing.T, cases ruleCases, one, other problemRow) {
	w := sceneOf(t, cases, one, other)
	if w == nil {
		return
	}
	list := w.service.Status(t.Context(), api.Filter{}).Products[0].Problems()
	if list.Has(one.kind) && list.Has(other.kind) {
		w.assertOutputsShowTheList(t)
	} else if !mayExclude(one, other) && !mayExclude(other, one) {
		t.Errorf("one hides the other: %+v", list)
	}
}

// mayExclude reports whether the other problem may be unknown or moot while the first one lasts.
func mayExclude(one, other problemRow) bool {
	if one.kind == summary.ProtectionEnded { // its mode is observe, and no commit waits for an acker
		if slices.Contains([]summary.ProblemKind{"failover-slow", "unknown-acker", "acker-behind", summary.DiskFull}, other.kind) {
			return true
		}
		one.kind = summary.Observed
	}
	if one.kind == summary.ProblemKind(topology.RuleSiteExercise) && // its backups stand still
		slices.Contains([]summary.ProblemKind{summary.SnapshotLate, summary.BinlogNotShipped, summary.RecoveryPointBehind}, other.kind) {
		return true
	}
	noFailoverAnyway := []summary.ProblemKind{summary.Observed, summary.Paused, summary.BrakeHolds}
	return one.part == other.part && one.part != ofItsOwn || one.kind == summary.NoMajority ||
		other.kind == summary.HostSilent && one.part == ofWatchers || // its second witness is one of them
		other.kind == summary.HoldDown && (one.part == ofWatchers || slices.Contains(noFailoverAnyway, one.kind)) ||
		(other.kind == summary.NotReady || other.kind == summary.SetUpIncomplete) && one.kind == summary.Observed ||
		other.kind == "commits-throttled" && (one.kind == summary.Observed || one.kind == summary.Paused) // they end flow control
}

var htmlTag = regexp.MustCompile(`<[^>]*>`)

// screens returns what status, explain, doctor and the panel show. It leaves the parsing of command lines out, which takes longest.
func (w *scene) screens(t *testing.T, status api.Status) map[string]string {
	printed := func(print func(*products.Commands)) string {
		var out strings.Builder
		print(&products.Commands{Kit: &cli.Kit{Out: &out, Now: w.Now}})
		return out.String()
	}
	explanation, err := w.service.Explain(t.Context(), requests.Caller{}, "shop")
	require.NoError(t, err)
	page := pageOf(t, panel.New(panel.Config{Client: w.client, ServedBy: "w1", Now: w.Now}), "/products/shop")
	return map[string]string{
		"status":  printed(func(c *products.Commands) { c.PrintStatusTable(status, api.Filter{}, true) }),
		"explain": printed(func(c *products.Commands) { c.PrintExplanation(explanation, false) }),
		"doctor": printed(func(c *products.Commands) {
			require.Equal(t, failsDoctor(status), c.PrintDoctor(status, nil, cli.AsTable, false) != nil)
		}),
		"panel": html.UnescapeString(htmlTag.ReplaceAllString(page[strings.Index(page, "<main"):], "")),
	}
}

// cutAtError returns what stands before a replication error of one of the servers in text, and that error.
func cutAtError(text string, servers []api.Server) (before, quoted string, quotes bool) {
	for _, s := range servers {
		if s.Facts == nil || s.Facts.Link == nil {
			continue
		}
		for _, quoted := range []string{s.Facts.Link.SQLError, s.Facts.Link.IOError} {
			if before, _, quotes = strings.Cut(text, quoted); quotes && quoted != "" {
				return before, quoted, true
			}
		}
	}
	return "", "", false
}

func failsDoctor(status api.Status) bool {
	return slices.ContainsFunc(status.Products[0].Problems(), summary.Problem.FailsDoctor)
}

// assertOutputsShowTheList holds the screens, the check of the state, the metrics and the notifications against the list, and returns it.
func (w *scene) assertOutputsShowTheList(t *testing.T) summary.Problems {
	t.Helper()
	status := w.service.Status(t.Context(), api.Filter{})
	p := status.Products[0]
	list := p.Problems()
	for name, text := range w.screens(t, status) {
		shown := letters(text)
		wanted := []string{map[string]string{"status": "State", "explain": "State", "panel": "shop"}[name] + p.Level().Word(), p.Summary.Do.Text}
		if name == "doctor" {
			wanted = nil
		}
		unfolded := list
		if name == "status" || name == "panel" {
			folded := 0
			unfolded = nil
			for _, e := range list.Entries() {
				unfolded, folded = append(unfolded, e.Problem), folded+len(e.Alike)+len(e.Effects)
				wanted = append(append(wanted, string(e.Kind)+e.Subjects(), e.EffectsText()), e.Differences()...)
			}
			assert.Len(t, list, len(unfolded)+folded)
		}
		for _, one := range unfolded {
			wanted = append(wanted, string(one.Kind)+one.Subject, one.Remedy.Text)
			for _, words := range []string{one.Text, one.Detail} {
				if before, quoted, quotes := cutAtError(words, p.Servers); quotes { // the error may stand further up
					wanted = append(wanted, before, quoted)
				} else {
					wanted = append(wanted, words)
				}
			}
			if a := one.Acknowledged; a != nil {
				wanted = append(wanted, "Acknowledged by "+a.Actor, a.Reason)
			}
		}
		for _, want := range wanted {
			if name == "doctor" {
				want = strings.ReplaceAll(want, `"failoverd doctor shop"`, "this report")
			}
			assert.True(t, strings.Contains(shown, letters(want)), "%s lacks %q:\n%s", name, want, text)
		}
		assert.Equal(t, len(list) > 0, strings.Contains(text, "Problems"), "%s:\n%s", name, text)
		for _, s := range p.Servers {
			if s.Facts != nil && s.Facts.Link != nil && s.Facts.Link.SQLError != "" {
				assert.LessOrEqual(t, strings.Count(shown, letters(s.Facts.Link.SQLError)), 1, "%s repeats MySQL's text:\n%s", name, text)
			}
		}
	}
	values, _ := products.CheckState(status, true)
	assert.EqualValues(t, products.StateOf(list), values[0].Number)
	if len(list) > 0 {
		assert.Contains(t, values[0].Text, list[0].Text)
	}
	if status.Leads { // only a leader knows the whole list, and notifies
		w.assertMetricsShow(t, list)
		w.assertNotificationsShow(t, status)
	}
	return list
}

var problemMetric = regexp.MustCompile(
	`failoverd_problem\{kind="([^"]*)",level="([^"]*)",product="([^"]*)",state="([^"]*)",subject="([^"]*)"`)

func (w *scene) assertMetricsShow(t *testing.T, list summary.Problems) {
	t.Helper()
	var want, have []string
	for _, p := range list {
		if slices.Contains([]summary.ProblemKind{summary.DiskFull, summary.LockWaits, summary.LongStatement, summary.CommitsSlow,
			summary.ConnectionBlocked, summary.ApplicationFails, summary.HostSilent, "replica-broken", "replica-stopped",
			"commits-throttled"}, p.Cause) { // they would wake nobody by released rules
			p.Cause = ""
		}
		want = append(want, fmt.Sprint(p.Kind, " ", p.Level, " ", p.Subject, " ", p.Shared, p.Pages()))
	}
	metrics := w.shell.metrics(t)
	for _, m := range problemMetric.FindAllStringSubmatch(metrics, -1) {
		have = append(have, fmt.Sprint(m[1], " ", m[2], " ", m[5], " ", m[3] == "", m[4] == "open"))
	}
	assert.ElementsMatch(t, want, have)
	for _, p := range list {
		assert.Contains(t, metrics, fmt.Sprintf("failoverd_problem_due{kind=%q,product=%q,severity=%q,subject=%q} %d", p.Kind,
			map[bool]string{false: "shop"}[p.Shared], p.Severity, p.Subject, map[bool]int{true: 1}[p.Due]))
	}
	assert.True(t, strings.Contains(metrics, fmt.Sprintf("failoverd_level{level=%q,product=\"shop\"} 1", list.Level())))
}

// assertNotificationsShow lets the list last for an hour.
func (w *scene) assertNotificationsShow(t *testing.T, status api.Status) {
	t.Helper()
	p := status.Products[0]
	var subjects []string
	for _, i := range w.pagesOf(status, 0, 10*time.Minute, 20*time.Minute, 30*time.Minute, 40*time.Minute, 50*time.Minute, time.Hour) {
		subjects = append(subjects, i.Began.Subject)
	}
	for _, one := range p.Problems() {
		told := slices.ContainsFunc(subjects, func(subject string) bool {
			return strings.Contains(letters(subject), letters(one.Text)) || one.Pages() && strings.Contains(subject, " Also "+one.Subject+".")
		})
		sameWords := slices.ContainsFunc(p.Problems(), func(p summary.Problem) bool {
			return p.Kind != one.Kind && strings.TrimPrefix(p.Text, "Host ") == one.Text
		})
		pagesLater := one.Kind.Row().Topic == summary.TopicCopies && !one.Pages() // if the backups stand still
		if one.Kind.Row().Topic != summary.TopicNone && !sameWords && !pagesLater {
			assert.Equal(t, one.Pages(), told, "%+v in %q", one, subjects)
		}
	}
	inMaintenance := slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Standing == topology.Maintenance })
	if len(p.Problems().Open()) == 0 && !inMaintenance {
		assert.Empty(t, subjects)
	}
}

// assertCommandsExitByTheList runs the commands as a user does. check names a Nagios check that must not be OK, or is empty.
func (w *scene) assertCommandsExitByTheList(t *testing.T, list summary.Problems, check string) {
	t.Helper()
	code, out, _ := w.shell.run("check state")
	if w.IsLeader() {
		assert.Equal(t, products.StateOf(list), code, out)
	} else { // "check quorum" pages for it
		assert.Equal(t, products.CheckUnknown, code, out)
	}
	if check != "" {
		code, out, _ = w.shell.run("check " + check)
		assert.NotEqual(t, products.CheckOK, code, out)
	}
	code, out, _ = w.shell.run("doctor shop")
	fails := slices.ContainsFunc(list, summary.Problem.FailsDoctor)
	assert.Equal(t, []bool{fails, fails}, []bool{code == cli.ExitFailed, !strings.Contains(out, " 0 errors")}, out)
}

func sceneWith(t *testing.T, kinds ...summary.ProblemKind) *scene {
	rows := slices.DeleteFunc(slices.Clone(problemRows), func(r problemRow) bool { return !slices.Contains(kinds, r.kind) })
	return sceneOf(t, readRuleCases(t, ruleCasesOf(rows)...), rows...)
}

func TestAcknowledgedProblemIsVisibleAndSilentUntilItIsWorseOrADayOld(t *testing.T) {
	for name, change := range map[string]func(*scene){
		"worse":       func(w *scene) { w.disks[0].FreeBytes = 0 },
		"after a day": func(w *scene) { w.Pass(24 * time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			w := sceneWith(t, summary.DiskLow)
			assert.Equal(t, "shop: disk-low is silent until "+cli.UTCText(w.Now().Add(24*time.Hour))+
				", unless it gets worse c is low on disk space.",
				w.shell.words("ack shop --reason ordered"))
			w.Pass(time.Hour)
			w.hear(t)
			list := w.assertOutputsShowTheList(t)
			assert.Len(t, list, 1)
			assert.Empty(t, list.Open())
			assert.Equal(t, summary.AtRisk, list.Level())
			w.assertCommandsExitByTheList(t, list, "")

			change(w)
			w.hear(t)
			assert.Equal(t, summary.NeedsYou, w.assertOutputsShowTheList(t).Of(summary.DiskLow).Level())
		})
	}
}

func TestAckSilencesOnlyTheNamedKind(t *testing.T) {
	w := sceneWith(t, summary.Loss, summary.StoreFailing, summary.DrillFailed)
	for line, want := range map[string]int{"ack shop": cli.ExitUsage, "ack shop --reason x --for 0s": cli.ExitUsage,
		"ack shop paused --reason x": cli.ExitRefused} {
		code, _, errs := w.shell.run(line)
		assert.Equal(t, want, code, errs)
	}
	assert.Contains(t, w.shell.words("ack shop loss --reason repeated"), "shop: loss is acknowledged")
	assert.Contains(t, w.shell.words("ack shop store-failing --reason migration --for 2d"),
		"all products: store-failing is silent until "+cli.UTCText(w.Now().Add(48*time.Hour)))
	list := w.assertOutputsShowTheList(t)
	require.Len(t, list, 2)
	assert.Equal(t, list.Of(summary.DrillFailed), list.Open())
}

func TestDoctorFailsWhileAnApplierHasStoppedOrNoFailoverIsPossible(t *testing.T) {
	for kind, want := range map[summary.ProblemKind]int{"replica-broken": cli.ExitFailed, summary.NoMajority: cli.ExitFailed,
		summary.DumpServiceMissing: cli.ExitDone, summary.Observed: cli.ExitDone} {
		code, out, _ := sceneWith(t, kind).shell.run("doctor -o json")
		assert.Equal(t, want, code, out)
		assert.Contains(t, out, `"check": "problem-`+string(kind))
	}
}

func TestWithoutALeaderEveryScreenSaysThatNoFailoverIsPossible(t *testing.T) {
	t.Parallel()
	w := sceneWith(t, summary.NoMajority)
	for _, line := range []string{"status", "explain shop", "doctor", "watchers"} {
		out := w.shell.words(line)
		assert.Contains(t, strings.ToLower(out), "no failover is possible", line)
		assert.NotRegexp(t, "would take|may act by itself|would work is unknown", out, line)
	}
	assert.Nil(t, w.shell.product(t).FailoverMs)
	assert.NotContains(t, w.shell.metrics(t), "\nfailoverd_failover_possible")
}

func TestWatchersNamesTheDeadOnesWithoutALeader(t *testing.T) {
	w, dead := sceneWith(t, summary.NoMajority), newShell(t).server
	dead.Close()
	w.Members[1].API, w.Members[1].LastContactMs = w.shell.server.URL, -1
	w.Members[2].API, w.Members[2].LastContactMs = dead.URL, -1
	assert.Regexp(t, "w2 follower .* w3 no answer .* w3 does not answer", w.shell.words("watchers"))
}

func TestExplainNamesNoCertificateOfOthersToALimitedCaller(t *testing.T) {
	w := sceneWith(t)
	w.certificates = []api.Certificate{{Role: pki.RoleOperator, Name: "bob", Expires: w.Now().Add(time.Hour)}}
	var limited requests.Caller
	limited.Identity = pki.Identity{Role: pki.RoleOperator, Name: "ada", Products: []string{"shop"}}
	for by, want := range map[*requests.Caller]bool{{}: true, &limited: false} {
		e, err := w.service.Explain(t.Context(), *by, "shop")
		require.NoError(t, err)
		assert.Equal(t, want, e.Summary.Problems.Has(summary.CertificateEnds))
	}
}

func TestStatusOfALargeFleetListsFewProblemsAndSharedOnesOnce(t *testing.T) {
	s := newShell(t)
	for i := range 20 {
		name := fmt.Sprint("p", i)
		s.backend.AddShop(name)
		s.run("pause " + name + " --reason " + name)
	}
	s.backend.StoreErr = fmt.Errorf("503 Slow Down")
	_, out, _ := s.run("status")
	top, _, _ := strings.Cut(out, "PRODUCT  ")
	assert.Less(t, strings.Count(top, "\n"), 50, out)
	assert.Contains(t, top, "and 15 more")
	assert.Equal(t, 1, strings.Count(out, "503 Slow Down"), out)
}

func TestLagIsColouredByTheList(t *testing.T) {
	for lag, coloured := range map[time.Duration]bool{30 * time.Second: false, 117 * time.Second: true} {
		w := sceneWith(t)
		w.link("c", func(l *topology.Link) { l.Behind = topology.Duration(lag) })
		p := w.shell.product(t)
		assert.Equal(t, coloured, products.ProductRow(p)[5].Style == products.LevelStyles[summary.AtRisk])
		page := pageOf(t, panel.New(panel.Config{Client: w.client, ServedBy: "w1", Now: w.Now}), "/products/shop")
		assert.Equal(t, coloured, strings.Contains(page, `class="n"><span class="state away">`))
	}
}
