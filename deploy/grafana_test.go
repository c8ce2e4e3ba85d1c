package deploy

import (
	"encoding/json"
	"fmt"
	"github.com/failoverd/failoverd/testenv"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestGrafanaDashboardQueriesAreValid has Prometheus' own tool parse every expression of the Grafana dashboard.
func TestGrafanaDashboardQueriesAreValid(t *testing.T) {
	testenv.Long(t)
	type place struct{ X, Y, W, H int }
	var dashboard struct {
		Annotations struct{ List []struct{ Expr string } }
		Panels      []struct {
			ID      int
			Title   string
			GridPos place
			Targets []struct{ Expr string }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(read(t, "grafana.json")), &dashboard))
	var exprs []string
	for _, a := range dashboard.Annotations.List {
		exprs = append(exprs, a.Expr)
	}
	ids, taken := map[int]bool{}, map[[2]int]string{}
	for _, p := range dashboard.Panels {
		assert.False(t, ids[p.ID], "two panels have the id %d", p.ID)
		ids[p.ID] = true
		for _, target := range p.Targets {
			exprs = append(exprs, target.Expr)
		}
		for x := p.GridPos.X; x < p.GridPos.X+p.GridPos.W; x++ {
			for y := p.GridPos.Y; y < p.GridPos.Y+p.GridPos.H; y++ {
				require.Empty(t, taken[[2]int{x, y}], "%s lies over another panel", p.Title)
				taken[[2]int{x, y}] = p.Title
			}
		}
	}
	known := metrics(t)
	var rules strings.Builder
	rules.WriteString("groups:\n  - name: dashboard\n    rules:\n")
	for i, expr := range exprs {
		names := ownMetric.FindAllString(expr, -1)
		assert.NotEmpty(t, names, expr)
		assert.Subset(t, known, names, expr)
		fmt.Fprintf(&rules, "      - {record: 'expr:%d', expr: '%s'}\n", i,
			strings.NewReplacer("$product", "shop|blog", "$__rate_interval", "5m").Replace(expr))
	}
	assert.Greater(t, len(exprs), 20)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "dashboard.yaml"), []byte(rules.String()), 0o600))
	said, err := promtool(t, dir, "check", "rules", "dashboard.yaml")
	require.NoError(t, err, said)
}
