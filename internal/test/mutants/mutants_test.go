package mutants

import (
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
)

const root = "../../.."

// TestMutantEditsStillMatchTheSource keeps the list true to the source.
func TestMutantEditsStillMatchTheSource(t *testing.T) {
	seen := map[string]bool{}
	for _, m := range All {
		_, err := m.Mutate(root)
		assert.NoError(t, err)
		assert.False(t, seen[m.Name], "%s is there twice", m.Name)
		seen[m.Name] = true
		assert.NotEmpty(t, m.Breaks)
	}
	assert.GreaterOrEqual(t, len(All), 25)
}

// TestMutantsNameTestsOfTheirPackage notices a test that has moved: "go test -run" passes when nothing matches.
func TestMutantsNameTestsOfTheirPackage(t *testing.T) {
	for _, m := range All {
		at := slices.Index(m.Kill, "-run")
		if at < 0 {
			continue
		}
		files, err := filepath.Glob(filepath.Join(root, m.Kill[0], "*_test.go"))
		require.NoError(t, err)
		name, _, _ := strings.Cut(m.Kill[at+1], "/")
		wanted := regexp.MustCompile(name)
		assert.True(t, slices.ContainsFunc(files, func(file string) bool {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			return slices.ContainsFunc(testName.FindAllSubmatch(text, -1), func(found [][]byte) bool { return wanted.Match(found[1]) })
		}), "%s: %s has no test %s", m.Name, m.Kill[0], name)
	}
}

var testName = regexp.MustCompile(`\nfunc (Test\w+)`)

// TestEveryMutantDies plants them one after the other: all under "make test-long", else one that the commit chooses.
// A command counts only if it passes without the defect.
func TestEveryMutantDies(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the go command")
	}
	planted := All
	if !testenv.IsLong() {
		planted = chosenByCommit(t, 1)
	}
	t.Setenv("FAILOVERD_LONG", "") // the usual tests must notice
	sound := map[string]bool{}
	for _, m := range planted {
		t.Run(m.Name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
			defer cancel()
			if command := strings.Join(m.Command(), " "); !sound[command] {
				require.NoError(t, m.Sound(ctx, root))
				sound[command] = true
			}
			death, err := m.Hunt(ctx, root, t.TempDir())
			require.NoError(t, err)
			t.Log(death.By)
		})
	}
}

// chosenByCommit draws mutants from the hash of HEAD: each commit tries others, and a repeated run the same.
func chosenByCommit(t *testing.T, count int) (chosen []Mutant) {
	commit, err := exec.CommandContext(t.Context(), "git", "rev-parse", "HEAD").Output()
	if err != nil {
		t.Skip("this is no git clone: ", err)
	}
	for _, i := range rand.New(rand.NewChaCha8(sha256.Sum256(commit))).Perm(len(All))[:count] {
		chosen = append(chosen, All[i])
	}
	return chosen
}

func TestMutantWhoseEditMatchesNoSourceIsAnError(t *testing.T) {
	_, err := Mutant{Name: "x", Edits: []Edit{{"internal/test/mutants/mutants.go", "nowhere in this file", ""}}}.Mutate(root)
	assert.ErrorContains(t, err, "0 times")
	_, err = Mutant{Name: "x", Edits: []Edit{{"internal/test/mutants/mutants.go", "package mutants", "package"}}}.Mutate(root)
	assert.Error(t, err, "not Go any more")
}

func TestMutationThatKeepsBehaviourIsReportedAsSurviving(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the go command")
	}
	m := Mutant{Name: "harmless", Breaks: "nothing",
		Edits: []Edit{{"internal/test/mutants/mutants.go", "ErrSurvived says that", "ErrSurvived tells that"}},
		Kill:  []string{"./internal/test/mutants", "-run", "^TestMutantEditsStillMatchTheSource$"}}
	_, err := m.Hunt(t.Context(), root, t.TempDir())
	assert.ErrorIs(t, err, ErrSurvived)
}
