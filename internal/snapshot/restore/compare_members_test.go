package restore

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestSchemaComparisonDetectsEnumValuesHiddenByShowCreate(t *testing.T) {
	with := func(hex ...string) snapshot.Schema {
		return snapshot.Schema{Tables: []snapshot.Table{{Database: "a", Name: "t", Members: []snapshot.Members{{Column: "r", Hex: hex}}}}}
	}
	assert.Len(t, CompareSchemas(with("F09F918D"), with("3F")), 1)
	assert.Empty(t, CompareSchemas(with("F09F918D"), with("F09F918D")))
	assert.Empty(t, CompareSchemas(with(), with("3F")), "the snapshot has a warning instead")
}
