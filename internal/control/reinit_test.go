package control

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestCloneOfAnEmptyMasterIsNoNewDataDirectory(t *testing.T) {
	assert.True(t, hasNewDataDirectory(&topology.Facts{}))
	assert.True(t, hasNewDataDirectory(&topology.Facts{Clone: &topology.Clone{State: topology.CloneFailed}}))
	assert.False(t, hasNewDataDirectory(&topology.Facts{Clone: &topology.Clone{State: topology.CloneCompleted}}))
}
