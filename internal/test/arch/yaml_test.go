package arch

import (
	"go/ast"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// TestOnePackageReadsYAML keeps every file under the limits and the rules of host/yamlfile. Others may only print YAML.
func TestOnePackageReadsYAML(t *testing.T) {
	for _, s := range everyGo(t) {
		if s.isTest() || s.dir() == "internal/host/yamlfile" {
			continue
		}
		for _, spec := range s.tree.Imports {
			if path := spec.Path.Value; strings.Contains(path, "yaml") && !strings.Contains(path, module) {
				assert.True(t, path == `"github.com/goccy/go-yaml"` && spec.Name == nil, "%s imports %s", s.path, path)
			}
		}
		ast.Inspect(s.tree, func(n ast.Node) bool {
			if name, ok := ofPackage(n, "yaml"); ok {
				assert.Equal(t, "JSONToYAML", name, "%s: read YAML with host/yamlfile", s.at(n.Pos()))
			}
			return true
		})
	}
}
