package metrics

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/summary"
)

func TestProblemsAreExportedOnceAndOnlyToWhoMaySeeThem(t *testing.T) {
	certificate := summary.Problem{Kind: summary.CertificateEnds, Subject: "operator ann", Level: summary.AtRisk, Shared: true}
	shared := summary.Problems{certificate, certificate, {Kind: summary.WatcherSilent, Subject: "w3", Level: summary.NeedsYou, Shared: true}}
	product := func(name string, own ...summary.Problem) api.Product {
		return api.Product{Name: name, Summary: &api.Summary{Problems: append(own, shared...)}}
	}
	status := api.Status{Leads: true, Problems: shared, Products: []api.Product{
		product("blog", summary.Problem{Kind: summary.Paused, Level: summary.AtRisk, Acknowledged: &summary.Acknowledged{}}),
		product("shop", summary.Problem{Kind: summary.Repairing, Subject: "db3", Level: summary.InProgress},
			summary.Problem{Kind: summary.NotReady, Level: summary.AtRisk, Cause: summary.Repairing})}}
	scrape := func(scope ...string) (samples []string) {
		w := httptest.NewRecorder()
		NewHandler(Sources{Status: func(context.Context, api.Filter) api.Status { return status }, Journal: journal.New,
			Certificates: func(time.Time) []api.Certificate { return nil }, Now: time.Now,
			Products: func(*http.Request) []string { return scope }}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		for line := range strings.Lines(w.Body.String()) {
			if labels, is := strings.CutPrefix(line, "failoverd_problem{"); is {
				samples = append(samples, strings.TrimSuffix(labels, "} 1\n"))
			}
		}
		return samples
	}
	ofAnn := `kind="certificate-ends",level="at-risk",product="",state="open",subject="operator ann"`
	ofBlog := `kind="paused",level="at-risk",product="blog",state="acknowledged",subject=""`
	forShop := []string{`kind="watcher-silent",level="needs-you",product="",state="open",subject="w3"`,
		`kind="repair",level="in-progress",product="shop",state="handled",subject="db3"`,
		`kind="not-ready",level="at-risk",product="shop",state="covered",subject=""`}
	assert.ElementsMatch(t, append([]string{ofAnn, ofBlog}, forShop...), scrape())
	assert.ElementsMatch(t, forShop, scrape("shop"))
	status.Leads = false
	assert.Equal(t, []string{ofAnn}, scrape())
}

func TestFullDiskStillFiresTheReleasedAlerts(t *testing.T) {
	assert.Equal(t, "open", problemState(summary.Problem{Kind: summary.WritesStopped, Level: summary.NeedsYou, Cause: summary.DiskFull}))
}
