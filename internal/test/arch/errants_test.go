package arch

import (
	"go/ast"
	"go/importer"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// positions are the stored GTID sets that say how far a master has come. All others are about errant transactions.
var positions = []string{"HighWater", "Opened", "Shared"}

func TestOnlyErrantsTouchesTheSetsOfErrantGTIDs(t *testing.T) {
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", "./cmd/failoverd")
	list.Dir = root
	out, err := list.Output()
	require.NoError(t, err)
	exports, files, fset := map[string]string{}, map[string][]*ast.File{}, everyGo(t)[0].fset
	for line := range strings.Lines(string(out)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[name] = file
	}
	for _, s := range everyGo(t) {
		if name := module + "/" + s.dir(); !s.isTest() && exports[name] != "" {
			files[name] = append(files[name], s.tree)
		}
	}
	checker := types.Config{Error: func(error) {}, // files for other systems declare names twice
		Importer: importer.ForCompiler(fset, "gc", func(name string) (io.ReadCloser, error) { return os.Open(exports[name]) })}
	uses := 0
	for name, trees := range files {
		info := types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}
		_, _ = checker.Check(name, fset, trees, &info)
		for at, field := range info.Selections {
			_, record, _ := strings.Cut(field.Recv().String(), module+"/internal/topology.")
			if field.Kind() == types.FieldVal && slices.Contains([]string{"Chain", "Server", "Site"}, record) &&
				strings.HasSuffix(field.Type().String(), "gtidset.Set") && !slices.Contains(positions, at.Sel.Name) {
				uses++
				assert.Contains(t, fset.Position(at.Pos()).String(), "internal/topology/errants", "ask topology.Errants for %s", at.Sel.Name)
			}
		}
	}
	assert.Positive(t, uses)
}
