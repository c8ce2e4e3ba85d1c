package arch

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// TestOnlyOnePackageParsesYAML keeps every file under the limits and the rules of host/yamlfile.
func TestOnlyOnePackageParsesYAML(t *testing.T) {
	for _, s := range everyGo(t) {
		if s.isTest() || s.dir() == "internal/host/yamlfile" {
			continue
		}
		for _, spec := range s.tree.Imports {
			path := spec.Path.Value
			assert.False(t, strings.Contains(path, "yaml") && !strings.Contains(path, module), "%s imports %s: use host/yamlfile", s.path, path)
		}
	}
}
