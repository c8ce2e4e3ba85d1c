package servers

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/stage"
)

var (
	seeds = flag.Int("seeds", 0, `how many seeds of the inherited site to run in place of "all"`)
	first = flag.Int("first", 1, "the first of those seeds")
)

// ofEveryStage are the warnings that doctor has for new servers too.
var ofEveryStage = []string{"guard", "standby-acker", "backups"}

// lackedByEveryStage are the warnings about optional privileges. The accounts of a stage lack them, as those of an upgraded site do.
var lackedByEveryStage = []string{"lacks " + conn.QuietPrivilege + " ON *.*", "lacks " + conn.PersistOnlyPrivilege + " ON *.*"}

//test:series
func TestInheritedSiteIsAdoptedFailedOverAndRebuilt(t *testing.T) {
	testenv.Long(t)
	choices := []string{"all"}
	if choice := os.Getenv(inherited.Variable); choice != "" {
		choices = []string{choice}
	} else if *seeds > 0 {
		choices = nil
		for seed := range *seeds {
			choices = append(choices, fmt.Sprint(*first+seed))
		}
	}
	for _, choice := range choices {
		t.Run(fmt.Sprintf("%.20s", choice), func(t *testing.T) {
			site := e2e.SiteOf(t, choice, inherited.Bed{Adopts: true})
			a := adoption{e2e.On(t, e2e.NewStageAt(t, site, stage.Options{NoInventory: true})), site}
			old := a.Chain.At(testenv.Master)
			answers := a.ask(old)
			stopNeighbours := site.StartNeighbours(t.Context(), old)
			defer func() { assert.NoError(t, stopNeighbours()) }()

			a.adopt()
			a.failOver()
			a.assertServes(a.Stage.Master(t.Context()), answers, "after the failover")
			rebuilt := a.rebuild(old)
			a.assertServes(old, answers, "after its return")
			a.assertServes(rebuilt, answers, "after the rebuild")
			e2e.AssertNothingLost(t, a.Stage)
			assert.Len(t, e2e.Must(a.Promotions(t.Context())), 1)
			assertAckersNeverStuck(t, a.Stage)

			outcomes := map[inherited.Outcome]int{}
			for _, trait := range site {
				outcomes[trait.Outcome()]++
			}
			t.Log("traits by outcome:", outcomes)
		})
	}
}

// adoption is a DBA who does what failoverd says, and nothing else.
type adoption struct {
	*e2e.Bed
	site inherited.Site
}

func (a adoption) adopt() {
	a.Run("adopt", a.Chain.At(testenv.Master).Addr(), "--product", a.Product)
	file := filepath.Join(a.T.TempDir(), "products.yaml") // with the names of the servers, and without those that stay outside
	require.NoError(a.T, os.WriteFile(file, []byte(a.Inventory()), 0o600))
	a.Run("apply", "-f", file, "--yes")
	a.assertOutcomes()
	for _, trait := range a.site {
		require.NoError(a.T, a.Chain.At(testenv.Master).ExecAll(a.T.Context(), trait.Cure...))
	}
	a.cure()
	a.Run("mode", a.Product, "auto")
	a.awaitNoError()
}

// findings returns doctor's warnings and errors. On a busy machine it may have to be asked again until it could read everything.
func (a adoption) findings() (all []api.Finding) {
	require.EventuallyWithT(a.T, func(c *assert.CollectT) {
		_, out, errs := e2e.Command(a.T, a.Stage, "doctor", a.Product, "-o", "json")
		all = nil
		require.NoError(c, json.Unmarshal([]byte(out), &all), errs)
		all = slices.DeleteFunc(all, func(f api.Finding) bool {
			return f.Level == api.LevelOK || slices.Contains(ofEveryStage, f.Check) || strings.HasPrefix(f.Check, api.CheckOfProblem) ||
				f.Level == api.LevelWarn && slices.Contains(lackedByEveryStage, f.Found)
		})
		for _, f := range all {
			require.False(c, strings.HasPrefix(f.Found, "not known"), "%+v", f)
		}
	}, time.Minute, 100*time.Millisecond)
	return all
}

// assertOutcomes holds doctor against the table: it says what the traits expect, with a repair, and nothing else.
func (a adoption) assertOutcomes() {
	found := a.findings()
	expected := map[string]string{}
	for _, trait := range a.site {
		for level, checks := range map[string][]string{api.LevelWarn: trait.Notes, api.LevelError: trait.Refusals} {
			for _, check := range checks {
				expected[check] = level
				assert.True(a.T, slices.ContainsFunc(found, func(f api.Finding) bool { return f.Check == check && f.Level == level && f.Fix != "" }),
					"%s: doctor has no %s %s with a repair", trait.Name, level, check)
			}
		}
	}
	for _, f := range found {
		assert.Equal(a.T, expected[f.Check], f.Level, "no trait explains %+v", f)
	}
}

// pasteable matches a repair that is SQL and nothing else.
var pasteable = regexp.MustCompile(`^(STOP REPLICA|SET) [^<]*$`)

// statementEnd matches what lies between two statements of a repair. The value of init_connect has semicolons too.
var statementEnd = regexp.MustCompile(`; (SET PERSIST|SET GLOBAL|START REPLICA)`)

// cure runs "doctor --fix", and pastes the SQL of what that leaves.
func (a adoption) cure() {
	_, out, errs := e2e.Command(a.T, a.Stage, "doctor", a.Product, "--fix", "--yes", "--config", filepath.Join(a.Dir, "w1.yaml"))
	a.T.Log(out, errs)                                           // it exits with 1 while an error is left
	if strings.Contains(out, "SET GLOBAL binlog_format = ROW") { // its note asks for that
		for _, server := range a.Chain.Servers {
			require.NoError(a.T, server.Configure("binlog_format = ROW"))
		}
	}
	for _, f := range a.findings() {
		if !pasteable.MatchString(f.Fix) {
			continue
		}
		for statement := range strings.SplitSeq(statementEnd.ReplaceAllString(f.Fix, "\n$1"), "\n") {
			assert.NoError(a.T, a.Chain.Server(f.Server).Exec(a.T.Context(), statement), "%+v", f)
		}
	}
}

func (a adoption) awaitNoError() {
	a.T.Helper()
	require.EventuallyWithT(a.T, func(c *assert.CollectT) {
		found, err := a.Client.Doctor(a.T.Context(), a.Product)
		assert.NoError(c, err)
		assert.Empty(c, slices.DeleteFunc(found, func(f api.Finding) bool { return f.Level != api.LevelError }))
	}, 2*e2e.Timeout, time.Second) // two servers may be rebuilt, one after the other
	e2e.AwaitHealthy(a.T, a.Stage)
}

func (a adoption) failOver() {
	require.NoError(a.T, a.StartWebs(a.T.Context()))
	a.Chain.At(testenv.Master).Kill()
	e2e.AwaitEpoch(a.T, a.Stage, 2)
	e2e.AwaitWrites(a.T, a.Stage, 2)
	e2e.AssertNothingLost(a.T, a.Stage)
}

// rebuild lets the old master return, and gives the other replica that may be promoted a new disk. That loses what was persisted there.
func (a adoption) rebuild(old *testenv.Server) *testenv.Server {
	ctx := a.T.Context()
	require.NoError(a.T, old.Start(ctx))
	e2e.AwaitHealthy(a.T, a.Stage)
	renewed := e2e.ServerIn(a.T, a.Stage, topology.Slave)
	if renewed == old {
		renewed = e2e.ServerIn(a.T, a.Stage, topology.Candidate)
	}
	require.NoError(a.T, renewed.Renew(ctx))
	require.EventuallyWithT(a.T, func(c *assert.CollectT) {
		var state, failure string
		require.NoError(c, renewed.DB().QueryRowContext(ctx, "SELECT RTRIM(STATE), ERROR_MESSAGE FROM performance_schema.clone_status").
			Scan(&state, &failure))
		assert.Equal(c, "Completed", state, failure)
	}, e2e.Timeout, time.Second)
	require.NoError(a.T, a.Stage.Await(ctx, "the end of the rebuild", func(p api.Product) bool {
		return p.Open == nil && e2e.Standing(p, renewed.Name) == topology.In
	}))
	a.cure()
	a.awaitNoError()
	return renewed
}

// ask runs the probe as the application.
func (a adoption) ask(server *testenv.Server) map[string]string {
	db := e2e.Must(a.Chain.Open(testenv.Clients, server.Name, testenv.Accounts.App, testenv.Database))
	defer db.Close()
	return inherited.Ask(inherited.At(a.T.Context(), db))
}

func (a adoption) assertServes(server *testenv.Server, answers map[string]string, when string) {
	assert.NoError(a.T, a.site.Check(inherited.At(a.T.Context(), server.DB())), "%s %s", server.Name, when)
	for query, answer := range a.ask(server) {
		assert.Equal(a.T, answers[query], answer, "%s %s: %s", server.Name, when, query)
	}
}
