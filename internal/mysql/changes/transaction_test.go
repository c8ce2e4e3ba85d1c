package changes

import (
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestEventsThatMayBeIgnoredEndNothing(t *testing.T) {
	raw := make([]byte, replication.EventHeaderSize+4)
	raw[4], raw[9] = 200, byte(len(raw)) // of no kind that is known
	var s transactions
	_, err := s.event(raw)
	require.ErrorContains(t, err, "outside of any transaction")
	raw[flagsAt] = byte(replication.LOG_EVENT_IGNORABLE_F)
	step, err := s.event(raw)
	require.NoError(t, err)
	assert.True(t, step.Artificial)
	s.inside = true
	step, err = s.event(raw)
	require.NoError(t, err)
	assert.Zero(t, step)
	more, err := newGatherer(topology.MustGTIDSet("0a000000-0000-4000-8000-00000000000a:1"), snapshot.Schema{}, ample).event(raw)
	require.NoError(t, err)
	assert.True(t, more)
}
