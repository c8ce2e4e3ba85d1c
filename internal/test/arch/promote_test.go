package arch

import (
	"go/ast"
	"testing"

	"github.com/stretchr/testify/assert"
)

// TestPromoteHasNoEffects: a pure package could still act through an interface that it is given, as promote/reach does.
func TestPromoteHasNoEffects(t *testing.T) {
	assert.Contains(t, pure, "internal/promote", "which forbids the clock")
	harmless := []string{"cmp", "errors", "fmt", "maps", "slices", "strconv", "strings", "time"}
	for _, s := range everyGo(t) {
		if s.isTest() || s.dir() != "internal/promote" {
			continue
		}
		_, foreign := s.imports()
		assert.Subset(t, harmless, foreign, "%s: a planner needs no context, network or files", s.path)
		ast.Inspect(s.tree, func(n ast.Node) bool {
			switch n.(type) {
			case *ast.InterfaceType, *ast.ChanType, *ast.GoStmt:
				t.Errorf("%s: interfaces, channels and goroutines are for effects, which belong in promote/reach", s.at(n.Pos()))
			}
			return true
		})
	}
}
