package arch

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// testOnly matches the import paths that only tests may use.
var testOnly = regexp.MustCompile(`^(testing|go\.uber\.org/goleak|github\.com/stretchr/testify|` + module + `/internal/test)(/|$)`)

// ofDemo are the packages of testenv that the program may link.
var ofDemo = []string{"testenv", "testenv/demo", "testenv/freeport", "testenv/ledger", "testenv/s3", "testenv/stage"}

// The demo links testenv into the program, so test code can get there unnoticed. Only our own imports are checked:
// hashicorp/raft imports "testing" itself.
func TestBinaryLinksNoTestCode(t *testing.T) {
	t.Parallel()
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./cmd/failoverd")
	list.Dir = root
	out, err := list.Output()
	require.NoError(t, err)
	require.Contains(t, string(out), module+"/testenv ")
	for line := range strings.Lines(string(out)) {
		if names := strings.Fields(line); strings.HasPrefix(names[0], module+"/") {
			if dir := strings.TrimPrefix(names[0], module+"/"); strings.HasPrefix(dir, realWorld) {
				assert.Contains(t, ofDemo, dir)
			}
			for _, name := range names[1:] {
				assert.NotRegexp(t, testOnly, name, "%s is linked into failoverd", names[0])
			}
		}
	}
}
