package arch

import (
	"go/ast"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// .ci/test finds tests by their marks. One that is misspelt or misplaced would keep its test out of a layer without a word.
func TestEveryMarkIsKnownAndStandsAboveATest(t *testing.T) {
	const prefix = "//" + "test:"
	used := map[string]int{"essential": 0, "newest": 0, "race": 0, "series": 0}
	for _, s := range everyGo(t) {
		placed := 0
		for _, declaration := range s.tree.Decls {
			function, ok := declaration.(*ast.FuncDecl)
			if !ok || function.Doc == nil || !strings.HasPrefix(function.Name.Name, "Test") {
				continue
			}
			for _, line := range function.Doc.List {
				if mark, marked := strings.CutPrefix(line.Text, prefix); marked && assert.Contains(t, used, mark, s.at(line.Pos())) {
					used[mark]++
					placed++
				}
			}
		}
		assert.Equal(t, strings.Count(s.text, "\n"+prefix), placed, "%s has a mark that is not above a test", s.path)
	}
	for mark, tests := range used {
		assert.Positive(t, tests, "no test has the mark %s", mark)
	}
}
