package promote

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestServerThatWasRestoredWithoutAKeyIsDoubted(t *testing.T) {
	c := caseOf(t, "server-refill/restored")
	assert.Nil(t, For(c, topology.Judge(c)).Steps[0].Doubt)
	c.Backups.Doubt = "foreign key k of table shop.items could not be made"
	doubt := For(c, topology.Judge(c)).Steps[0].Doubt
	require.NotNil(t, doubt)
	assert.Contains(t, doubt.Why, c.Backups.Doubt)
}
