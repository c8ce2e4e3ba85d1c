package promote

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// loseRelayLog leaves a replica as it is after a start without its relay log files, once START REPLICA has failed.
func loseRelayLog(f *topology.Facts) {
	f.Link.IO, f.Link.SQL, f.Link.Received = topology.Off, topology.Off, gtidset.Set{}
	f.Link.SQLError, f.Link.Torn = "error 13124", true
}

func TestReadinessDoesNotCountOnAReplicaWithoutItsRelayLog(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.facts("c", loseRelayLog)
	assert.Equal(t, topology.Yes, s.rehearse().Worst().Answer, "the dump slave can acknowledge")
	s.keep("a", "b", "c")
	for _, r := range s.rehearse() {
		assert.Contains(t, r.Against(), "c has lost its relay log", r.Server)
	}

	s = siteOf(t, "healthy/all-well")
	s.facts("b", loseRelayLog)
	target, _ := s.Assess().Target()
	assert.Equal(t, "c", target)
	s.keep("a", "b", "d")
	assert.Contains(t, s.rehearse().Master().Against(), "its relay log cannot be read")
}
