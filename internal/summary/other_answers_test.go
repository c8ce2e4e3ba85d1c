package summary_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// compareDefinitions records a comparison that has these findings at the candidate.
func (s *shop) compareDefinitions(result journal.Equality, found ...journal.TableFinding) {
	s.seeAllWell()
	s.do(journal.Command{Amended: &journal.SetVerification{Product: "shop", Asked: true, Verification: journal.Verification{
		Epoch: s.chain().Epoch, Master: "a", Began: s.c.Now, Only: &journal.Part{Objects: true},
		Replicas: []journal.ComparedReplica{{Server: "b", Result: result, Findings: found}}}}})
}

func TestReplicaWithAnUnprovedPasswordKeepsItsRolesButIsNotEqual(t *testing.T) {
	s := newShop(t, "")
	s.compareDefinitions(journal.DataUnknown, journal.TableFinding{Table: "password of `app`@`%`", Object: true, Kind: journal.Unproved,
		Matters: true})
	_, err := promote.ForSwitchover(s.now(), "b", "ann", "")
	require.ErrorContains(t, err, "b is not known to have the same password of `app`@`%` as a")
	assert.Contains(t, s.text(), `"failoverd verify shop --definitions"`)
	assert.Nil(t, s.now().Assess().Barred("b", topology.AnyRole))

	s.compareDefinitions(journal.DataUnknown, journal.TableFinding{Table: "definitions", Object: true, Kind: journal.NotCompared})
	assert.NotEmpty(t, s.server("b").Unproved, "a comparison that fails proves nothing")

	s.compareDefinitions(journal.DataEqual)
	_, err = promote.ForSwitchover(s.now(), "b", "ann", "")
	assert.NoError(t, err)
}

// seeForeignKeys has the master show this value of innodb_native_foreign_keys, and records that.
func (s *shop) seeForeignKeys(native string) {
	s.seeAllWell()
	s.facts("a").Settings = map[string]string{"innodb_native_foreign_keys": native}
	s.noteFindings()
}

func TestModeAutoIsRefusedUntilTheMasterCascadesAsItsReplicasDo(t *testing.T) {
	s := newShop(t, "")
	s.do(journal.Command{Mode: &journal.SetMode{Product: "shop", Mode: topology.Observe}})
	s.seeForeignKeys("OFF")
	_, err := promote.Request{Verb: promote.VerbModeAuto}.Plan(s.now(), "ann", "")
	assert.ErrorContains(t, err, "innodb_native_foreign_keys = ON")
	assert.ErrorContains(t, err, "systemctl restart mysql && mysql -e 'SET GLOBAL read_only = OFF'")

	s.seeForeignKeys("ON")
	_, err = promote.Request{Verb: promote.VerbModeAuto}.Plan(s.now(), "ann", "")
	assert.NoError(t, err)
}

func TestReplicasOfAMasterThatCascadesAloneAreNotEqualUntilComparedAgain(t *testing.T) {
	s := newShop(t, "")
	s.seeForeignKeys("ON")
	assert.False(t, s.server("b").Uncompared)

	s.seeForeignKeys("OFF")
	_, err := promote.ForSwitchover(s.now(), "", "ann", "")
	assert.ErrorContains(t, err, "b may lack rows that a REPLACE has kept at a")
	assert.ErrorContains(t, err, `"systemctl restart mysql" at each server, the master last`)

	s.seeForeignKeys("ON")
	assert.Len(t, s.now().Assess().Uncompared(), 3)
}

func TestChainInModeAutoFailsOverAndKeepsTheDataOfAMasterThatCascadedAlone(t *testing.T) {
	s := newShop(t, masterDead)
	s.chain().UpdateServers(func(server *topology.Server) { server.CascadesAlone = server.Name == "a" })
	s.noteFindings()
	s.failOver()
	assert.Equal(t, "b", s.chain().Master())
	assert.Equal(t, topology.Unknown, s.summary().Lost.Answer)
	assert.True(t, s.server("a").Uncompared)
}
