package summary_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// seeCorrupt has the named server show a report of InnoDB, and records that.
func (s *shop) seeCorrupt(name, report string) {
	s.seeAllWell()
	s.facts(name).Corruption = topology.Corruption{Report: report, What: "InnoDB has reported corrupt data"}
	s.noteFindings()
}

func (s *shop) server(name string) topology.Server {
	server, _ := s.chain().Server(name)
	return server
}

func TestCorruptReplicaIsDoubtedUntilItIsRebuilt(t *testing.T) {
	s := newShop(t, "")
	_, err := promote.ForRebuild(s.now(), "c", "", "ann", "", false)
	require.Error(t, err)

	s.seeCorrupt("c", "first")
	s.seeAllWell() // the error log was rotated
	s.noteFindings()
	assert.NotNil(t, s.now().Assess().Barred("c", topology.AsReader))
	assert.Contains(t, s.text(), "InnoDB has found corrupt data at c")
	assert.Contains(t, s.text(), `"failoverd server rebuild shop c"`)
	assert.NotContains(t, s.text(), "verify")

	s.run(promote.ForRebuild(s.now(), "c", "", "ann", "", false))
	s.seeCorrupt("c", "first")
	assert.Nil(t, s.server("c").Doubt, "the error log outlasts the clone")
	assert.NotContains(t, s.text(), "corrupt")

	s.seeCorrupt("c", "second")
	assert.NotNil(t, s.server("c").Doubt)
}

func TestReplicasOfACorruptServerAreNotDoubted(t *testing.T) {
	s := newShop(t, "")
	s.seeCorrupt("b", "first")
	assert.NotNil(t, s.server("b").Doubt)
	assert.Nil(t, s.server("c").Doubt)
	assert.Nil(t, s.now().Assess().Barred("c", topology.AsMaster))
}

func TestCorruptMasterKeepsItsRoleUntilASwitchoverAndIsThenRebuilt(t *testing.T) {
	s := newShop(t, "")
	s.seeCorrupt("a", "first")
	assert.Contains(t, s.text(), "InnoDB has found corrupt data at a")
	assert.Contains(t, s.text(), `"failoverd switchover shop"`)

	s.run(promote.ForSwitchover(s.now(), "", "ann", ""))
	s.seeCorrupt("a", "first")
	assert.Nil(t, s.server("b").Doubt)
	assert.NotNil(t, s.now().Assess().Barred("a", topology.AsReader))
	_, err := promote.ForRebuild(s.now(), "a", "", "ann", "", false)
	assert.NoError(t, err)
}

func TestNewDataDirectoryIsNotCorrupt(t *testing.T) {
	s := newShop(t, "")
	s.seeCorrupt("c", "first")
	s.facts("c").UUID = "99999999-9999-9999-9999-999999999999"
	s.noteFindings()
	assert.False(t, s.server("c").IsCorrupt(), "so a comparison can lift its doubt")
}
