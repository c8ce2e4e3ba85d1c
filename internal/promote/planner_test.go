package promote

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

var update = flag.Bool("update", false, "write the golden plans anew")

// cases are those of the rule table: every verdict that asks for a plan gets one.
func cases(t *testing.T) map[string]topology.Case {
	t.Helper()
	out := map[string]topology.Case{}
	for _, name := range rulecase.Names(t) {
		out[name] = caseOf(t, name)
	}
	return out
}

func caseOf(t *testing.T, name string) topology.Case {
	t.Helper()
	var c topology.Case
	rulecase.Read(t, name, &c)
	return c
}

// asText is what of a plan a reader of a golden file wants to see.
func asText(p *Plan) string {
	if p == nil {
		return "no plan\n"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s of epoch %d, rule %s, by %s\n", p.Kind, p.Epoch, p.Rule, p.Actor)
	for i, s := range p.Steps {
		if i == p.Commit {
			fmt.Fprintln(&b, "-- point of no return")
		}
		fmt.Fprintf(&b, "%s", s)
		if !s.Floor.Empty() {
			fmt.Fprintf(&b, ", at least %s", s.Floor)
		}
		if s.Lenient {
			fmt.Fprint(&b, " (lenient)")
		}
		fmt.Fprintln(&b)
	}
	for _, s := range p.Undo {
		fmt.Fprintf(&b, "undo: %s\n", s)
	}
	if p.After != nil {
		fmt.Fprintf(&b, "then: epoch %d, ackers {%s}\n", p.After.Epoch, strings.Join(p.After.Ackers, ","))
		for _, s := range p.After.Servers {
			fmt.Fprintf(&b, "then: %s %s %s\n", s.Name, s.Seat, s.Standing)
		}
	}
	return b.String()
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", filepath.FromSlash(name)+".plan")
	if *update {
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o750))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o600))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, string(want), got, "go test -update writes it anew")
}

func TestEachVerdictGetsItsPlan(t *testing.T) {
	for name, c := range cases(t) {
		t.Run(name, func(t *testing.T) {
			v := topology.Judge(c)
			plan := For(c, v)
			if v.Action == topology.None || v.Action == topology.Wait || v.Action == topology.Alert {
				assert.Nil(t, plan)
				return
			}
			require.NotNil(t, plan)
			golden(t, name, asText(plan))
			wellFormed(t, c, plan)
		})
	}
}

// wellFormed checks what must hold of any plan.
func wellFormed(t *testing.T, c topology.Case, p *Plan) {
	t.Helper()
	data, err := json.Marshal(p)
	require.NoError(t, err)
	var again Plan
	require.NoError(t, json.Unmarshal(data, &again))
	assert.Equal(t, asText(p), asText(&again), "a plan survives its wire format")
	at := map[Goal]int{}
	for i, s := range p.Steps {
		if _, ok := at[s.Goal]; !ok {
			at[s.Goal] = i
		}
	}
	if !p.Kind.Promotes() {
		assert.Equal(t, len(p.Steps), p.Commit)
		assert.Equal(t, c.Chain.Epoch, p.Epoch)
		return
	}
	assert.Equal(t, c.Chain.Epoch+1, p.Epoch)
	assert.Equal(t, Writable, p.Steps[p.Commit].Goal, "opening is the point of no return")
	assert.NotEmpty(t, p.After.Ackers)
	assert.NotContains(t, p.After.Ackers, p.Target)
	if p.Kind == Failover {
		for _, goal := range []Goal{Revoked, Fed} {
			step := p.Steps[at[goal]]
			assert.Equal(t, p.Target, step.Server)
			assert.Equal(t, c.Chain.RevokeNeeded(), step.Need, "%s: N−W+1 ackers are needed", goal)
			assert.Subset(t, c.Chain.Ackers, step.Ackers)
			assert.GreaterOrEqual(t, len(step.Ackers), step.Need)
		}
		assert.Less(t, at[Revoked], at[Drained])
		assert.Less(t, at[Drained], at[Fed])
		assert.Less(t, at[Fed], p.Commit)
	} else if p.Rule == topology.RuleMasterMoved {
		assert.NotContains(t, at, Closed)
		assert.Empty(t, p.Undo, "nobody is opened who was not")
		ours, _ := c.Assess().Facts(p.Target)
		assert.True(t, p.After.HighWater.Contains(ours.Executed.WithoutServer(ours.UUID)), "the next acker may lack what was acknowledged before")
	} else {
		assert.Less(t, at[Closed], p.Commit)
		assert.Equal(t, []Step{{Goal: Writable, Server: p.From}}, p.Undo)
	}
}

func TestSwitchoverPlanHasTheExpectedSteps(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	plan, err := ForSwitchover(c, "", "ann", "new kernel")
	require.NoError(t, err)
	golden(t, "operator/switchover", asText(plan))
	wellFormed(t, c, plan)
}

func TestSwitchoverEnablesSemiSyncAtTargetBeforeMovingTheOnlyAcker(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	c.Chain.Ackers = []string{"c"}
	candidate, _ := c.Assess().Facts("b")
	slave, _ := c.Assess().Facts("c")
	candidate.ReplicaSemiSync, slave.ReplicaSemiSync, slave.Link.SourceAddr = false, true, candidate.Link.SourceAddr
	plan, err := ForSwitchover(c, "", "ann", "new kernel")
	require.NoError(t, err)
	golden(t, "operator/switchover-with-the-slave-as-only-acker", asText(plan))
	wellFormed(t, c, plan)
}

// TestFailoverTargetFillsItsOldErrantGTIDsWithEmptyTransactions when it has not received that the dead master did.
func TestFailoverTargetFillsItsOldErrantGTIDsWithEmptyTransactions(t *testing.T) {
	c := caseOf(t, "master-dead/refused-and-lost-by-its-replicas")
	facts, _ := c.Assess().Facts("b")
	goals := func() (out []Goal) {
		for _, s := range For(c, topology.Judge(c)).Steps {
			out = append(out, s.Goal)
		}
		return out
	}
	assert.NotContains(t, goals(), Burned)
	c.Chain.Burned = gtidset.Must(facts.UUID + ":7-9")
	assert.Contains(t, goals(), Burned)
}

func TestMakeCandidateCommandSwapsSlaveAndCandidate(t *testing.T) {
	c := caseOf(t, "healthy/all-well")
	plan, err := ForMakeCandidate(c, "c", "ann", "b is to be replaced")
	require.NoError(t, err)
	golden(t, "operator/raise", asText(plan))
	wellFormed(t, c, plan)
}

func TestSwitchoverIsRefusedWhenUnsafe(t *testing.T) {
	all := cases(t)
	for _, c := range []struct{ name, inputs, to, want string }{
		{"an unknown server", "healthy/all-well", "x", "has no server x"},
		{"the master", "healthy/all-well", "a", "is the master already"},
		{"the dump slave", "healthy/all-well", "d", "never promoted"},
		{"a slave", "healthy/all-well", "c", "change places with the candidate first"},
		{"a dead master", "master-dead/refused-and-lost-by-its-replicas", "", "does not answer"},
		{"a closed master", "master-closed/restarted", "", "is not writable"},
		{"a candidate that is gone", "ackers-lost/candidate-refused", "", "b does not answer"},
		{"a candidate in quarantine", "ackers-lost/candidate-in-quarantine", "", "b is quarantined"},
		{"an errant candidate", "server-errant/candidate-was-written-to", "", "errant"},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan, err := ForSwitchover(all[c.inputs], c.to, "ann", "test")
			assert.Nil(t, plan)
			var refusal Refusal
			require.ErrorAs(t, err, &refusal)
			assert.ErrorContains(t, err, c.want)
		})
	}
}

func TestMakeCandidateCommandRefusesUnsuitableServers(t *testing.T) {
	all := cases(t)
	for _, c := range []struct{ name, inputs, to, want string }{
		{"an unknown server", "healthy/all-well", "x", "has no server x"},
		{"the candidate", "healthy/all-well", "b", "only a slave"},
		{"a slave while the master is dead", "master-dead/refused-and-lost-by-its-replicas", "c", "master a does not answer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := ForMakeCandidate(all[c.inputs], c.to, "ann", "test")
			assert.ErrorContains(t, err, c.want)
		})
	}
}

// Its GTID set would pass for one that the candidate has caught up with.
func TestMasterWhoseGTIDsWereResetDoesNotHandOver(t *testing.T) {
	for _, name := range []string{"master-lost-data/gtids-were-reset", "master-below-high-water/commits-passed-at-a-reset"} {
		_, err := ForSwitchover(caseOf(t, name), "", "operator", "test")

		assert.ErrorContains(t, err, "master a lacks transactions that it had committed", name)
	}
}
