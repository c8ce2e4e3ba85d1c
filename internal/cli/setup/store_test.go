package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestStoresAreFoundInEachExampleConfiguration(t *testing.T) {
	for file, role := range map[string]string{"watcher.yaml": "watcher", "dump.yaml": "dump", "follow.yaml": "follower"} {
		got, stores, err := storesInConfig("../../../deploy/" + file)
		require.NoError(t, err)
		assert.Equal(t, role, got)
		assert.NotEmpty(t, stores)
	}
}
