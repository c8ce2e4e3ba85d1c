package metrics

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

type silentNotifier struct{}

func (silentNotifier) Counts(count func(string, uint64, uint64)) { count("chat", 0, 0) }

// firstScrape returns the metrics of a watcher with one product, to which nothing has happened.
func firstScrape() string {
	state := journal.New()
	state.Products["shop"] = &journal.Product{}
	w := httptest.NewRecorder()
	NewHandler(Sources{Status: func(context.Context, api.Filter) api.Status { return api.Status{} },
		Journal: func() *journal.State { return state }, Certificates: func(time.Time) []api.Certificate { return nil },
		Notifier: silentNotifier{}, Now: time.Now, Products: func(*http.Request) []string { return nil },
	}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return w.Body.String()
}

// matches returns the first group of each match in some files.
func matches(t *testing.T, files, expression string) (found []string) {
	t.Helper()
	names, err := filepath.Glob(files)
	require.NoError(t, err)
	for _, name := range names {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(expression).FindAllSubmatch(text, -1) {
			found = append(found, string(m[1]))
		}
	}
	return found
}

// Prometheus sees no increase in a series that begins with 1.
func TestCountersUsedByAlertsAndDashboardStartAtZero(t *testing.T) {
	scrape := firstScrape()
	counters := matches(t, "../../deploy/*.[jy][sa][om][nl]", `(?:increase|rate)\((failoverd_\w+)`)
	require.NotEmpty(t, counters)
	for _, name := range counters {
		assert.True(t, regexp.MustCompile(`(?m)^`+name+`\{.*\} 0$`).MatchString(scrape), name)
	}
	lines := []string{`failoverd_promotions_total{kind="failover",product="shop"} 0`,
		`failoverd_promotions_total{kind="switchover",product="shop"} 0`}
	for _, kind := range matches(t, "../promote/*.go", `\sKind = "([\w-]+)"`) {
		lines = append(lines, fmt.Sprintf(`failoverd_plans_aborted_total{kind=%q,product="shop"} 0`, kind))
	}
	require.Greater(t, len(lines), 10)
	assert.Subset(t, regexp.MustCompile(`(?m)^failoverd_.*_total.*$`).FindAllString(scrape, -1), lines)
}

// Every watcher counts the plans of the one journal, so a sum shows one failover as three.
func TestDashboardDoesNotSumCountersAcrossWatchers(t *testing.T) {
	aggregations := matches(t, "../../deploy/grafana.json", `(\w+) by \([^)]*\) \(increase\(failoverd_(?:promotions|plans|failovers)`)
	require.NotEmpty(t, aggregations)
	assert.NotContains(t, aggregations, "sum")
}
