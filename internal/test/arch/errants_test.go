package arch

import (
	"go/ast"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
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
	t.Parallel()
	program := newTypeChecker(t)
	_, err := program.Import(module + "/cmd/failoverd")
	require.NoError(t, err)
	uses := 0
	for at, field := range program.info.Selections {
		if field.Kind() != types.FieldVal || slices.Contains(positions, at.Sel.Name) {
			continue
		}
		_, record, _ := strings.Cut(field.Recv().String(), module+"/internal/topology.")
		if slices.Contains([]string{"Chain", "Server", "Site"}, record) && strings.HasSuffix(field.Type().String(), "gtidset.Set") {
			uses++
			assert.Contains(t, program.fset.Position(at.Pos()).String(), "internal/topology/errants", "ask topology.Errants for %s", at.Sel.Name)
		}
	}
	assert.Positive(t, uses)
}

// typeChecker imports our packages from their source: to compile them would take most of a minute after a change of topology. It knows the
// standard library too, through whose generic functions our types pass, and no other.
type typeChecker struct {
	fset     *token.FileSet
	files    map[string][]*ast.File
	standard types.Importer
	checked  map[string]*types.Package
	info     types.Info
}

func newTypeChecker(t *testing.T) *typeChecker {
	c := &typeChecker{fset: everyGo(t)[0].fset, files: map[string][]*ast.File{}, checked: map[string]*types.Package{},
		info: types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}}
	exports := map[string]string{}
	for _, s := range everyGo(t) {
		if s.isTest() {
			continue
		}
		name := module + "/" + s.dir()
		c.files[name] = append(c.files[name], s.tree)
		_, foreign := s.imports()
		for _, name := range foreign {
			if !strings.Contains(name, ".") {
				exports[name] = ""
			}
		}
	}
	args := slices.AppendSeq([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, maps.Keys(exports))
	out, err := exec.CommandContext(t.Context(), "go", args...).Output()
	require.NoError(t, err)
	for line := range strings.Lines(string(out)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[name] = file
	}
	c.standard = importer.ForCompiler(c.fset, "gc", func(name string) (io.ReadCloser, error) { return os.Open(exports[name]) })
	return c
}

func (c *typeChecker) Import(name string) (*types.Package, error) {
	if c.files[name] == nil {
		return c.standard.Import(name)
	}
	if c.checked[name] == nil {
		config := types.Config{Importer: c, Error: func(error) {}} // libraries are missing, and files for other systems declare names twice
		c.checked[name], _ = config.Check(name, c.fset, c.files[name], &c.info)
	}
	return c.checked[name], nil
}
