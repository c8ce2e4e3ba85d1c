package topology

import (
	"encoding/json"
	"flag"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/rulecase"
)

var update = flag.Bool("update", false, "write the golden verdicts anew")

// TestJudgeGivesTheExpectedVerdictForEachCaseFile plays every case of testdata/RULE/CASE. changes.json says how the case differs from a
// healthy chain (see package rulecase), and verdict.json is the expected verdict.
func TestJudgeGivesTheExpectedVerdictForEachCaseFile(t *testing.T) {
	covered := map[RuleName]bool{}
	for _, name := range rulecase.Names(t) {
		rule := RuleName(path.Dir(name))
		covered[rule] = true
		t.Run(name, func(t *testing.T) {
			var c Case
			rulecase.Read(t, name, &c)
			v := Judge(c)
			assert.EqualValues(t, rule, v.Rule, v.Why)
			got, err := json.MarshalIndent(v, "", " ")
			require.NoError(t, err)
			golden(t, filepath.Join("testdata", name, "verdict.json"), append(got, '\n'))
			assert.True(t, slices.ContainsFunc(Explain(c), func(f Fit) bool { return f.Rule == rule && f.Fits }), "an explanation says so too")
		})
	}
	for _, c := range changedCases {
		covered[c.want] = true
	}
	for _, rule := range Rules {
		assert.True(t, covered[rule.Name], "rule %s has a case", rule.Name)
		delete(covered, rule.Name)
	}
	assert.Empty(t, covered, "every folder is a rule's")
}

func golden(t *testing.T, file string, got []byte) {
	t.Helper()
	if *update {
		require.NoError(t, os.WriteFile(file, got, 0o600))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, string(want), string(got), "go test -update writes it anew")
}

// TestVerdictDoesNotDependOnTheOrderOfWatcherReports: the order of the views changes nothing.
func TestVerdictDoesNotDependOnTheOrderOfWatcherReports(t *testing.T) {
	for _, name := range rulecase.Names(t) {
		var c Case
		rulecase.Read(t, name, &c)
		want := Judge(c)
		slices.Reverse(c.Views)
		assert.Equal(t, want, Judge(c), name)
	}
}
