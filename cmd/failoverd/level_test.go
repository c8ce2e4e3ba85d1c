package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli/products"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

func TestAllOutputsShowSameHealthLevelForEveryDiagnosis(t *testing.T) {
	if testenv.UnderRace() {
		t.Skip("thousands of cases pass the same goroutines: the race detector sees each problem alone")
	}
	levels := map[summary.Level]int{}
	for _, name := range rulecase.Names(t) {
		t.Run(name, func(t *testing.T) {
			var seen topology.Case
			rulecase.Read(t, name, &seen)
			w := newScene(t, seen)
			w.hear(t)
			if !testing.Short() {
				w.assertOutputsShowTheList(t)
			}
			status := w.service.Status(t.Context(), api.Filter{})
			levels[status.Products[0].Level()]++
			assertLevelFitsAnswers(t, status.Products[0])
			assertAnswersAgree(t, w, status)
		})
	}
	t.Log(levels)
	assert.Positive(t, levels[summary.Healthy], "never saying healthy is no way to agree")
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

func assertAnswersAgree(t *testing.T, w *scene, status api.Status) {
	t.Helper()
	s, p := w.shell, status.Products[0]
	level, writes, ready := p.Level(), p.Summary.Writes.Answer, p.Readiness.Master().Answer
	screens := w.screens(t, status)
	delete(screens, "doctor")
	for name, text := range screens {
		shown := letters(text)
		for _, other := range summary.Levels {
			says := strings.Contains(strings.Join(strings.Fields(text), " "), "State: "+other.Word())
			if name == "panel" {
				says = strings.HasPrefix(shown, letters("shop"+other.Word()))
			}
			assert.Equal(t, other == level, says, "%s, %s:\n%s", name, other, text)
		}
		for _, answer := range []string{p.Summary.Writes.Text, p.Summary.Lost.Text, p.Summary.Do.Text} {
			assert.Contains(t, shown, letters(answer), name)
		}
		lost := p.Verdict.Action == topology.Failover || p.Verdict.Row().BlocksFailover != ""
		promised := strings.Contains(shown, letters("a failover now would take"))
		assert.Equal(t, ready == topology.Yes && !lost, promised, "%s:\n%s", name, text)
	}
	assert.Equal(t, level == summary.Healthy, strings.Contains(s.words("status --attention"), "all are healthy"))
	code, out, _ := s.run("check writer")
	states := map[topology.Answer]int{topology.Yes: products.CheckOK, topology.No: products.CheckCritical,
		topology.Unknown: products.CheckUnknown}
	assert.Equal(t, states[writes], code, out)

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

// letters leaves out what differs between a terminal and a page: blanks, quotes and capitals.
func letters(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, text)
}

func pageOf(t *testing.T, h http.Handler, path string) string {
	t.Helper()
	request, recorder := httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+path, nil), httptest.NewRecorder()
	h.ServeHTTP(recorder, request.WithContext(login.WithPerson(request.Context(), login.Person{Name: "ada", Role: journal.Admin})))
	require.Equal(t, http.StatusOK, recorder.Code, recorder.Body.String())
	return recorder.Body.String()
}
