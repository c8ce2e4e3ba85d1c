package cluster

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/stall"
)

func TestDiskProbeLeavesItsFileEmpty(t *testing.T) {
	n := &Node{cfg: Config{Dir: t.TempDir()}, stalls: stall.New()}
	space, err := n.writeDiskProbe()
	require.NoError(t, err)
	assert.Positive(t, space.Size)
	probe, err := os.Stat(inDir(n.cfg.Dir, probeName))
	require.NoError(t, err)
	assert.Zero(t, probe.Size(), "the next probe would write the same blocks, which a full disk allows")
}
