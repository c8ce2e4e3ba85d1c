package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/notify/incident"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// pagesAfter returns the incidents that begin when the present status has lasted so long. open has the keys of earlier ones.
func (w *scene) pagesAfter(t *testing.T, lasted time.Duration, open ...string) (begun []journal.Incident) {
	status, state := w.service.Status(t.Context(), api.Filter{}), w.State()
	for _, key := range open {
		state.Incidents = append(state.Incidents, journal.Incident{About: key, Product: "shop", Kind: "attention",
			Targets: []journal.NotifyTarget{{Name: "chat"}}})
	}
	tracker := incident.Tracker{Targets: func(incident.Kind, string) []string { return []string{"chat"} }}
	seen := incident.Observation{Chains: map[string]incident.Chain{"shop": {Verdict: status.Products[0].Verdict,
		Summary: status.Products[0].Summary}}}
	for _, seen.At = range []time.Time{w.Now(), w.Now().Add(lasted)} {
		for _, news := range tracker.Next(state, seen, seen.At) {
			require.NotNil(t, news.Begin, "%+v", news)
			begun = append(begun, *news.Begin)
		}
	}
	return begun
}

func TestSymptomWithoutACauseIsAProblemWithItsFigures(t *testing.T) {
	w := sceneWith(t, summary.ApplicationFails)
	const symptom = "200 of 216 connections from app1 to a failed in the last 20 s: timeout."
	p := w.shell.product(t)
	assert.Equal(t, topology.Claimf(topology.Unknown, "%s Other clients may still write.", symptom), p.Summary.Writes)
	assert.Equal(t, topology.None, p.Verdict.Action, "no rule acts on a symptom")
	assert.EqualValues(t, 200, p.Application.Proxies.Failed["timeout"])
	assert.Contains(t, w.shell.metrics(t), `failoverd_proxy_connections_per_second{product="shop",result="timeout"} 10`)
	assert.Contains(t, w.shell.metrics(t), `failoverd_application_commits_per_second{product="shop"} 1`)
	pages := w.pagesAfter(t, summary.FeltAfter)
	require.Len(t, pages, 1)
	assert.Equal(t, []string{"critical", "shop: " + symptom}, []string{pages[0].Severity, pages[0].Began.Subject})
}

func TestKnownCauseTakesTheSymptomInAndIsPagedAsSoon(t *testing.T) {
	for _, cause := range []summary.ProblemKind{summary.LockWaits, "master-closed-by-hand"} {
		t.Run(string(cause), func(t *testing.T) {
			assert.Empty(t, sceneWith(t, cause).pagesAfter(t, summary.FeltAfter), "the application does not feel it")
			w := sceneWith(t, cause, summary.ApplicationFails)
			assert.Equal(t, cause, w.shell.product(t).Problems().Of(summary.ApplicationFails)[0].Cause)
			pages := w.pagesAfter(t, summary.FeltAfter)
			require.Len(t, pages, 1)
			assert.Equal(t, "critical", pages[0].Severity)
			assert.Contains(t, pages[0].About, cause)
		})
	}
}

func TestSymptomThatOutlastsItsCauseByMomentsIsNoSecondPage(t *testing.T) {
	tracker := incident.Tracker{Targets: func(incident.Kind, string) []string { return []string{"chat"} }}
	during, after := sceneWith(t, summary.LockWaits, summary.ApplicationFails), sceneWith(t, summary.ApplicationFails)
	isPaged := func(w *scene, seconds time.Duration) bool {
		p := w.shell.product(t)
		seen := incident.Observation{At: during.Now().Add(seconds * time.Second),
			Chains: map[string]incident.Chain{"shop": {Verdict: p.Verdict, Summary: p.Summary}}}
		return slices.ContainsFunc(tracker.Next(w.State(), seen, seen.At), func(news journal.IncidentChange) bool {
			return news.Begin != nil && strings.Contains(news.Begin.About, string(summary.ApplicationFails))
		})
	}
	assert.Equal(t, []bool{false, false, false, true}, []bool{isPaged(during, 0), isPaged(during, 20), isPaged(after, 35), isPaged(after, 50)})
}

func TestWarningThatTheApplicationBeginsToFeelIsPagedAnew(t *testing.T) {
	pages := sceneWith(t, summary.LockWaits, summary.ApplicationFails).pagesAfter(t, summary.FeltAfter, "shop/attention/lock-waits/a")
	require.Len(t, pages, 1)
	assert.Equal(t, "critical", pages[0].Severity)
}

func TestOldProblemOfTheMasterHidesNoSymptom(t *testing.T) {
	for _, old := range []summary.ProblemKind{"master-differs", summary.CommitsSlow} {
		assert.True(t, sceneWith(t, old, summary.ApplicationFails).shell.product(t).Problems().Of(summary.ApplicationFails)[0].Pages(), old)
	}
}

func TestSwitchoverIsAdvisedWhenTheWatchersCannotLogInAtTheMaster(t *testing.T) {
	w := sceneOf(t, readRuleCases(t), problemRow{change: func(w *scene) {
		w.timeouts = 50
		facts, _ := w.seen.Assess().Facts("a")
		facts.NoLogin = "no answer in time"
		for _, view := range w.seen.Views {
			view.Sightings["a"] = topology.Sighting{Server: "a", Contact: topology.Answered, Facts: facts}
		}
	}})
	p := w.shell.product(t)
	assert.Equal(t, "failoverd switchover shop", p.Summary.Do.Command)
	assert.Len(t, w.pagesAfter(t, time.Hour), 1, "one fault is one page")
}
