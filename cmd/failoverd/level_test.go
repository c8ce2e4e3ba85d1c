package main

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/notify/incident"
	"github.com/failoverd/failoverd/internal/panel"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
)

// caseWatcher is a leader that sees one case of the rule table.
type caseWatcher struct {
	*apitest.Backend
	seen topology.Case
}

func (w caseWatcher) State() *journal.State {
	state := journal.New()
	state.Products["shop"], state.Told = &journal.Product{Chain: w.seen.Chain}, 1
	return state
}

func (w caseWatcher) Product(string) (journal.Product, bool) {
	return journal.Product{Chain: w.seen.Chain}, true
}

func (w caseWatcher) Live(context.Context, string, bool) (control.Live, error) {
	return control.Live{Case: w.seen, Verdict: topology.Judge(w.seen), At: w.seen.Now}, nil
}

func TestAllOutputsShowSameHealthLevelForEveryDiagnosis(t *testing.T) {
	levels := map[summary.Level]int{}
	for _, name := range rulecase.Names(t) {
		t.Run(name, func(t *testing.T) {
			w := caseWatcher{Backend: apitest.New()}
			rulecase.Read(t, name, &w.seen)
			w.Clock = w.seen.Now
			server := httptest.NewServer(apitest.NewHandler(w, apitest.Options{Now: w.Now}))
			defer server.Close()
			s := &shell{backend: w.Backend, server: server, env: map[string]string{"FAILOVERD_ENDPOINTS": server.URL}, ctx: t.Context()}
			p := s.product(t)
			levels[p.Level()]++
			assertLevelFitsAnswers(t, p)
			assertOutputsAgree(t, s, p)
			assertMessagesAgree(t, w.State(), p, w.Clock)
		})
	}
	t.Log(levels)
	assert.Positive(t, levels[summary.Healthy], "never saying healthy is no way to agree")
}

func TestHealthLevelCountsNonServerRisksSuchAsPause(t *testing.T) {
	command := func(line string) func(*shell) { return func(s *shell) { s.run(line) } }
	for _, c := range []struct {
		fact         string
		prepare      func(*shell)
		want         summary.Level
		says, doctor string
	}{
		{"all is well", func(*shell) {}, summary.Healthy, "without the host of acker db2, writes would stop for", ""},
		{"a pause", command("pause shop --reason rack --for 1h"), summary.AtRisk, "has paused the product until 2026-11-22 21:51:00 UTC", ""},
		{"mode observe", command("mode shop observe --yes"), summary.AtRisk, "No automatic failover: the mode is observe", ""},
		{"the brake", command("brake on --reason storm"), summary.AtRisk, "No automatic failover: the global brake holds", ""},
		{"two watchers", func(s *shell) { s.backend.Members = s.backend.Members[:2] }, summary.NeedsYou, "only 2 watchers", "watchers"},
		{"a watcher's low disk", func(s *shell) { s.backend.Members[2].Disk = &api.Space{FreeBytes: 1 << 20, SizeBytes: 1 << 30} },
			summary.Healthy, "is low on disk space", "disk-space"},
		{"failing backups", func(s *shell) { s.dump(func(r *wire.Report) { r.Failing = "503" }) }, summary.NeedsYou, "backups fail", "backups"},
		{"failing backups in a pause", func(s *shell) {
			s.run("pause shop --reason rack")
			s.dump(func(r *wire.Report) { r.Failing = "503" })
		}, summary.NeedsYou, "backups fail", "backups"},
		{"no backup", func(s *shell) { s.dump(func(r *wire.Report) { r.Newest = nil }) }, summary.NeedsYou, "no backup yet", "backups"},
		{"no dump service", func(s *shell) { s.run("status"); s.backend.Clock = s.backend.Clock.Add(time.Hour) }, summary.NeedsYou,
			"no dump service reports", "backups"},
	} {
		t.Run(c.fact, func(t *testing.T) {
			s := newShell(t)
			c.prepare(s)
			p := s.product(t)
			assert.Equal(t, c.want, p.Level())
			assertLevelFitsAnswers(t, p)
			assertOutputsAgree(t, s, p)
			assert.Contains(t, s.words("status"), c.says)
			if c.doctor != "" {
				assert.Contains(t, s.words("doctor shop"), "warn shop "+c.doctor)
			}
		})
	}
}

func TestStatusWithoutLeaderDoesNotClaimFailoverIsPossible(t *testing.T) {
	s := newShell(t)
	s.backend.Lose()
	p := s.product(t)
	assert.Equal(t, summary.Unknown, p.Level())
	assert.Nil(t, p.FailoverMs)
	assert.NotContains(t, s.words("status")+s.words("explain shop"), "would take")
	assert.Contains(t, s.words("status"), "whether a failover would work is unknown")
	assert.NotContains(t, s.metrics(t), "\nfailoverd_failover_possible")
}

func assertLevelFitsAnswers(t *testing.T, p api.Product) {
	t.Helper()
	switch p.Level() {
	case summary.NeedsYou:
		assert.True(t, p.Summary.Do.Needed, "needs you without a task")
	case summary.Healthy:
		assert.False(t, p.Summary.Do.Needed)
		assert.Equal(t, topology.Yes, p.Summary.Writes.Answer)
		assert.Equal(t, topology.Yes, p.Readiness.Worst().Answer)
	}
}

func assertOutputsAgree(t *testing.T, s *shell, p api.Product) {
	t.Helper()
	level, writes, ready := p.Level(), p.Summary.Writes.Answer, p.Readiness.Master().Answer
	client, err := api.NewClient([]string{s.server.URL}, nil)
	require.NoError(t, err)
	pages := panel.New(panel.Config{Client: client, ServedBy: "w1", Now: s.backend.Now})
	page := html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(pageOf(t, pages, "/products/shop"), ""))
	for name, text := range map[string]string{"status": s.words("status"), "explain": s.words("explain shop"), "panel": page} {
		for _, other := range summary.Levels {
			label := map[bool]string{true: "shop", false: "State: "}[name == "panel"] + other.Word()
			assert.Equal(t, other == level, strings.Contains(letters(text), letters(label)), "%s, %s:\n%s", name, other, text)
		}
		for _, answer := range []string{p.Summary.Writes.Text, p.Summary.Lost.Text, p.Summary.Do.Text} {
			assert.Contains(t, letters(text), letters(answer), name)
		}
		lost := p.Verdict.Action == topology.Failover || p.Verdict.Row().BlocksFailover != ""
		promised := strings.Contains(letters(text), letters("a failover now would take"))
		assert.Equal(t, ready == topology.Yes && !lost, promised, "%s:\n%s", name, text)
	}
	assert.Equal(t, level == summary.Healthy, strings.Contains(s.words("status --attention"), "all are healthy"))
	code, out, _ := s.run("check writer")
	states := map[topology.Answer]int{topology.Yes: checkOK, topology.No: checkCritical, topology.Unknown: checkUnknown}
	assert.Equal(t, states[writes], code, out)
	code, out, _ = s.run("check state")
	assert.Equal(t, levelStates[level], code, out)
	assert.Contains(t, out, level.Word())

	metrics := s.metrics(t)
	has := func(format string, args ...any) bool {
		return strings.Contains(metrics, fmt.Sprintf("\nfailoverd_"+format+"\n", args...))
	}
	assert.True(t, has(`level{level=%q,product="shop"} 1`, level))
	assert.True(t, has(`writes_work{answer=%q,product="shop"} 1`, writes))
	assert.True(t, has(`writes_lost{answer=%q,product="shop"} 1`, p.Summary.Lost.Answer))
	assert.Equal(t, ready == topology.Yes, has(`failover_possible{product="shop"} 1`))
	assert.Equal(t, ready == topology.No, has(`failover_possible{product="shop"} 0`))
}

// assertMessagesAgree lets the state last for ten minutes.
func assertMessagesAgree(t *testing.T, state *journal.State, p api.Product, now time.Time) {
	t.Helper()
	follow := incident.Tracker{Targets: func(incident.Kind, string) []string { return []string{"chat"} }}
	seen := incident.Observation{At: now, Chains: map[string]incident.Chain{
		"shop": {Verdict: p.Verdict, Summary: p.Summary}}}
	follow.Next(state, seen, now)
	seen.At = now.Add(10 * time.Minute)
	news := follow.Next(state, seen, seen.At)
	if skipped := p.Verdict.Action == topology.Failover || p.Verdict.Row().BlocksFailover != ""; p.Level() == summary.NeedsYou && !skipped {
		assert.NotEmpty(t, news, "nobody is told")
	}
	for _, n := range news {
		if m := n.Begin.Began; n.Begin.Kind == string(incident.Attention) && n.Begin.Product != "" {
			assert.Equal(t, p.Level() == summary.NeedsYou, strings.Contains(m.Subject, "needs you"), m.Subject)
			assert.Equal(t, []string{p.Summary.Writes.Text, p.Summary.Lost.Text, p.Summary.Do.Text}, []string{m.Writes.Text, m.Lost.Text, m.Do})
		}
	}
}

func (s *shell) product(t *testing.T) api.Product {
	t.Helper()
	var status api.Status
	_, out, errs := s.run("status -o json")
	require.NoError(t, json.Unmarshal([]byte(out), &status), errs)
	return status.Products[0]
}

func (s *shell) metrics(t *testing.T) string {
	t.Helper()
	response, err := s.server.Client().Get(s.server.URL + "/metrics")
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, response.StatusCode)
	return string(body)
}

// words is what a command prints, with single blanks.
func (s *shell) words(line string) string {
	_, out, _ := s.run(line)
	return strings.Join(strings.Fields(out), " ")
}

var noLetter = regexp.MustCompile(`[^a-z0-9]`)

// letters leaves out what differs between a terminal and a page: blanks, quotes and capitals.
func letters(text string) string { return noLetter.ReplaceAllString(strings.ToLower(text), "") }

func pageOf(t *testing.T, h http.Handler, path string) string {
	t.Helper()
	request, recorder := httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+path, nil), httptest.NewRecorder()
	h.ServeHTTP(recorder, request.WithContext(login.WithPerson(request.Context(), login.Person{Name: "ada", Role: journal.Admin})))
	require.Equal(t, http.StatusOK, recorder.Code, recorder.Body.String())
	return recorder.Body.String()
}
