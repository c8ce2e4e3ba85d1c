package deploy

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/summary"
)

var ofProblems = regexp.MustCompile(`failoverd_problem\{kind=~?"([^"]+)"([^}]*)\}`)

func problemSeries(kind summary.ProblemKind, subject string, level summary.Level, state string) string {
	product := "shop"
	if kind.Row().Shared() {
		product = ""
	}
	return fmt.Sprintf(`failoverd_problem{product=%q,kind=%q,subject=%q,level=%q,state=%q,instance="w1"}`,
		product, kind, subject, level, state)
}

func TestEachKindOfProblemHasAnAlertThatWaitsAsLongAsItsNotification(t *testing.T) {
	alerted := map[summary.ProblemKind]bool{summary.NoMajority: true} // FailoverdNoLeader
	for _, rule := range alerts(t) {
		wait, err := time.ParseDuration(cmp.Or(rule.For, "0"))
		require.NoError(t, err, rule.Alert)
		for _, m := range ofProblems.FindAllStringSubmatch(rule.Expr, -1) {
			for name := range strings.SplitSeq(m[1], "|") {
				p := summary.Problem{Kind: summary.ProblemKind(name)}
				if strings.Contains(m[2], `level="needs-you"`) {
					p.Level = summary.NeedsYou
				}
				alerted[p.Kind] = true
				assert.Equal(t, p.Kind, p.Kind.Row().Kind, "%s names no kind", rule.Alert)
				if p.Kind.Row().Topic != "" {
					assert.Equal(t, p.TellAfter(), wait, "%s for %s", rule.Alert, name)
				}
			}
		}
	}
	for _, row := range summary.ProblemKinds {
		assert.True(t, alerted[row.Kind], "no alert is about %s", row.Kind)
	}
}

// releasedAlerts are those of 0.4.0. Routes and silences name them.
const releasedAlerts = `
WatcherDown WatcherCannotStore WatcherDiskLow ServerDiskLow NoLeader LeaderUnsteady NeedsAPerson TaskOpen WritesStopped
RepairUnfinished AtRisk StateUnknown BrakeHolds BrakeSet FailoverSkipped WritesStalled UnknownAcker DataDiffers DurabilityWeak
Unprotected NoFailover AutomationOff Promoted ServerDown ServerOut ReplicaBroken RebuildLong ReplicaSilent ReplicaBehind FailoverSlow
PlanOpen PlansGivenUp StoreFailing StoreBehind FurtherStoreBehind WebServerRefuses WebServersBehind WebServersSilent MessagesNotTaken
CertificateEnds CopiesOld RecoveryPointBehind DumpServiceAway SnapshotFailing ShippingBehind ShippingFails CopyStoreBehind DrillFailed
DrillOld ExporterMissing`

func TestAlertsOfEarlierReleasesStillExist(t *testing.T) {
	var names []string
	for _, rule := range alerts(t) {
		names = append(names, strings.TrimPrefix(rule.Alert, "Failoverd"))
	}
	assert.Subset(t, names, strings.Fields(releasedAlerts))
}

func TestEachOpenProblemFiresOneAlert(t *testing.T) {
	t.Parallel()
	var file strings.Builder
	file.WriteString("rule_files: [alerts.yaml]\nevaluation_interval: 30m\ntests:\n")
	for _, row := range summary.ProblemKinds {
		if row.Kind == summary.NoMajority {
			continue
		}
		for state, fires := range map[string]int{"open": 1, "acknowledged": 0} {
			fmt.Fprintf(&file, "  - name: %s %s\n    interval: 30m\n    input_series:\n", row.Kind, state)
			for _, series := range []string{problemSeries(row.Kind, "db3", summary.NeedsYou, state), `failoverd_leader{instance="w1"}`,
				`failoverd_server_up{product="shop",server="db3",seat="slave",instance="w1"}`, `failoverd_followers_behind{instance="w1"}`} {
				fmt.Fprintf(&file, "      - {series: '%s', values: 1+0x2}\n", series)
			}
			fmt.Fprintf(&file, "    promql_expr_test:\n      - expr: count(ALERTS{alertstate=\"firing\"}) or vector(0)\n"+
				"        eval_time: 1h\n        exp_samples: [{labels: '{}', value: %d}]\n", fires)
		}
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"alerts.yaml": read(t, "alerts.yaml"), "test.yaml": file.String()} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	out, err := promtool(t, dir, "test", "rules", "test.yaml")
	require.NoError(t, err, out)
}
