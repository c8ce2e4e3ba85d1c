package promote

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func collation(value string) topology.Variables {
	return topology.Variables{{Name: topology.VarCollation, Value: value, Likeness: topology.Everywhere | topology.ForClone}}
}

// unlikeReplicas is a golden case in which the master has another collation than all others.
func unlikeReplicas(t *testing.T, name string) topology.Case {
	c := caseOf(t, name)
	for _, v := range c.Views {
		for server, s := range v.Sightings {
			if s.Facts != nil {
				s.Facts.Variables = collation(map[bool]string{true: "latin1_bin", false: "utf8mb4_bin"}[server == "a"])
			}
		}
	}
	return c
}

func TestPlannedChangeToOtherSettingsNeedsAPerson(t *testing.T) {
	c := unlikeReplicas(t, "healthy/all-well")
	_, err := ForSwitchover(c, "", "op", "")
	require.ErrorContains(t, err, `b would give other results than a: collation_server is "utf8mb4_bin", not "latin1_bin"`)
	assert.Contains(t, Request{Verb: VerbSwitchover}.Alternative(c, nil), `"failoverd switchover shop --accept-differences"`)

	plan, err := Request{Verb: VerbSwitchover, AcceptDifferences: true}.Plan(c, "op", "")
	require.NoError(t, err)
	assert.False(t, plan.has(Alike, "b"), "the new values may be what the person wants")
	assert.Contains(t, plan.Why, "b would give other results")
	assert.Equal(t, []topology.FormerValue{{Server: "a", Name: topology.VarCollation, Value: "latin1_bin", Instead: "utf8mb4_bin"}},
		plan.After.Last.Former)
}

func TestFailoverGivesTheMastersSettingsBeforeTheFirstWrite(t *testing.T) {
	dead := unlikeReplicas(t, "master-dead/refused-and-lost-by-its-replicas")
	plan := For(dead, topology.Judge(dead))
	step, at := stepWith(plan, Alike)
	carried := []topology.Setting{{Name: topology.VarCollation, Value: "latin1_bin"}}
	assert.Equal(t, Step{Goal: Alike, Server: "b", Lenient: true, Settings: carried}, step)
	assert.Equal(t, carried, plan.After.Last.Carried)
	assert.Less(t, at, plan.Commit)
	assert.Equal(t, Writable, plan.Steps[plan.Commit].Goal)
	assert.NotContains(t, plan.Why, "other results")
}

// givenUp says that the my.cnf of master a has another collation by now, which these replicas have.
func givenUp(ahead ...string) []topology.GivenUp {
	return []topology.GivenUp{{Server: "a", Name: topology.VarCollation, Value: "latin1_bin", Ahead: ahead}}
}

func TestFailoverCarriesOverNoValueThatMyCnfHasGivenUp(t *testing.T) {
	dead := unlikeReplicas(t, "master-dead/refused-and-lost-by-its-replicas")
	dead.Chain.GivenUp = givenUp()
	plan := For(dead, topology.Judge(dead))
	assert.False(t, plan.has(Alike, "b"))
	assert.Empty(t, plan.After.Last.Former, "doctor would advise the old value")
}

func TestStopHandsOverToOtherSettingsOnlyIfTheRestartWouldGiveThem(t *testing.T) {
	c := unlikeReplicas(t, "healthy/all-well")
	for _, c.Chain.GivenUp = range [][]topology.GivenUp{nil, givenUp("d")} {
		_, err := ForHandOver(c, "a", "guard")
		assert.ErrorContains(t, err, "b would give other results than a")
		assert.ErrorContains(t, err, "a stays the master")
	}
	c.Chain.GivenUp = givenUp("b")
	plan, err := ForHandOver(c, "a", "guard")
	require.NoError(t, err)
	assert.Equal(t, "switchover b", string(plan.Kind)+" "+plan.Target)
	assert.False(t, plan.has(Alike, "b"))
}

func TestOnlyAPersonReplacesAStoppedMasterByAnUncomparedServer(t *testing.T) {
	c := uncompared(t, "master-dead/refused-and-lost-by-its-replicas", "bc")
	c.Chain.Stop = uncompared(t, "healthy/all-well", "bc").Assess().MasterStop(nil)
	v := topology.Judge(c)
	assert.Equal(t, topology.RuleMasterDeadNoTarget, v.Rule)
	assert.Contains(t, v.Why, "a was stopped, and is opened again when it is back; candidate b is not yet compared with a")

	plan, err := ForFailover(c, "", "op", "it stays away", false)
	require.NoError(t, err)
	assert.Equal(t, "b is not yet compared with a", plan.Unproved)

	c.Chain.Stop = uncompared(t, "healthy/all-well", "b").Assess().MasterStop(nil)
	assert.Equal(t, "c", For(c, topology.Judge(c)).Target, "a failed hand-over is made up for")
}

func TestFailoverToAServerThatLacksRowsNeedsConsent(t *testing.T) {
	all := []string{"b", "c", "d"}
	lacking := func(name string, servers ...string) topology.Case {
		c := caseOf(t, name)
		c.Difference = &topology.Difference{Replicas: all, Lacking: servers, Where: " in `shop`.`orders`"}
		return c
	}
	const dead = "master-dead/refused-and-lost-by-its-replicas"
	const needs = "a failover needs b, which lacks rows that a has in `shop`.`orders`: a person must consent"
	assert.Contains(t, whyNoFailover(lacking("healthy/all-well", all...).Assess()), needs, "status says so beforehand")

	c := lacking(dead, all...)
	assert.Equal(t, topology.RuleMasterDeadNoTarget, topology.Judge(c).Rule)
	_, err := ForFailover(c, "", "op", "", false)
	assert.ErrorContains(t, err, needs)
	_, err = ForFailover(c, "c", "op", "", false)
	assert.ErrorContains(t, err, "c lacks rows")
	plan, err := ForFailover(c, "", "op", "", true)
	require.NoError(t, err)
	stake := topology.Stake{Server: "b", Doubt: "it lacks rows that a has in `shop`.`orders`"}
	assert.Equal(t, &Loss{Kept: true, Stakes: []topology.Stake{stake}}, plan.Loss)

	for want, c := range map[string]topology.Case{"b": lacking(dead), "c": lacking(dead, "b", "d")} {
		assert.Equal(t, want, For(c, topology.Judge(c)).Target, "one that lacks nothing needs no consent")
	}
}

// uncompared is a golden case in which these servers were never compared with the master.
func uncompared(t *testing.T, name, servers string) topology.Case {
	c := caseOf(t, name)
	c.Chain.UpdateServers(func(s *topology.Server) { s.Uncompared = strings.Contains(servers, s.Name) })
	return c
}

func TestUncomparedServerTakesOverOnlyIfNoOtherCan(t *testing.T) {
	const well, dead = "healthy/all-well", "master-dead/refused-and-lost-by-its-replicas"
	_, err := ForSwitchover(uncompared(t, well, "b"), "", "op", "")
	assert.ErrorContains(t, err, `b is not yet compared with a, so data may be lost: "failoverd verify shop"`)
	plan, err := ForSwitchover(uncompared(t, well, "cd"), "", "op", "")
	require.NoError(t, err, "the other replicas do not matter")
	assert.Empty(t, plan.Unproved)

	plan, err = ForHandOver(uncompared(t, well, "b"), "a", "guard")
	require.NoError(t, err)
	assert.Equal(t, "raise c", string(plan.Kind)+" "+plan.Target, "a stop takes the slave that is known to be equal")
	_, err = ForHandOver(uncompared(t, well, "bc"), "a", "guard")
	assert.ErrorContains(t, err, "b is not yet compared with a. Only an equal server takes over, so a stays the master")

	for servers, want := range map[string]struct{ target, unproved string }{"b": {"c", ""}, "bc": {"b", "b is not yet compared with a"}} {
		c := uncompared(t, dead, servers)
		plan = For(c, topology.Judge(c))
		assert.Equal(t, want.target, plan.Target)
		assert.Equal(t, want.unproved, plan.Unproved)
		assert.Equal(t, want.unproved != "", plan.After.Last.Unproved)
	}
}

func TestSwitchoverIsRefusedAfterADumpPastTheBinaryLog(t *testing.T) {
	loaded := gtidset.Span("0e000000-0000-4000-8000-00000000000e", 1, 50)
	c := seenWith(t, "healthy/all-well", "a", func(f *topology.Facts) { f.Executed, f.Purged = f.Executed.Union(loaded), loaded })
	_, err := Request{Verb: VerbSwitchover, AcceptDifferences: true}.Plan(c, "op", "")
	assert.ErrorContains(t, err, "b lacks 50 transactions that a has in no binary log")
}

func TestSwitchOfSitesToOtherSettingsNeedsAPerson(t *testing.T) {
	c := seenWith(t, "healthy/writing-site", "a", func(f *topology.Facts) { f.Variables = collation("latin1_bin") })
	for value, refused := range map[string]bool{"latin1_bin": false, "utf8mb4_bin": true} {
		c.PeerVariables = collation(value)
		_, err := Request{Verb: VerbSwitchover, Site: "us"}.Plan(c, "op", "")
		assert.Equal(t, refused, err != nil, err)
		_, err = Request{Verb: VerbSwitchover, Site: "us", AcceptDifferences: true}.Plan(c, "op", "")
		assert.NoError(t, err)
	}
}

func TestSwitchOfSitesFromAMasterThatCascadesAloneNeedsAPerson(t *testing.T) {
	c := seenWith(t, "healthy/writing-site", "a", func(*topology.Facts) {})
	c.Chain.UpdateServers(func(s *topology.Server) { s.CascadesAlone = s.Seat == topology.Master })
	_, err := Request{Verb: VerbSwitchover, Site: "us"}.Plan(c, "op", "")
	assert.ErrorContains(t, err, "innodb_native_foreign_keys = ON")
	_, err = Request{Verb: VerbSwitchover, Site: "us", AcceptDifferences: true}.Plan(c, "op", "")
	assert.NoError(t, err)
}

func TestRollingRestartChangesResultsOnlyAsMyCnfSays(t *testing.T) {
	give := func(w *restarting, changed string) {
		for _, name := range []string{"a", "b", "c", "d"} {
			w.facts(name).Variables = collation(map[bool]string{true: "utf8mb4_bin", false: "latin1_bin"}[strings.Contains(changed, name)])
		}
	}
	w := newRestarting(t)
	give(w, "bcd")
	_, _, err := ForRolling(w.Case, nil, nil, false)
	assert.ErrorContains(t, err, `"failoverd rolling-restart shop --accept-differences"`, "no restart has made that difference")
	_, _, err = ForRolling(w.Case, nil, nil, true)
	assert.NoError(t, err)

	w.done(3)
	assert.Contains(t, w.move(), "plan switchover b", "all restarted servers have the new value")
	w.facts("a").Variables[0].Unsaved = true
	assert.Contains(t, w.move(), "stopped: b would give other results", "the restarts have only lost a SET GLOBAL")
	give(w, "b")
	assert.Contains(t, w.move(), "stopped: b would give other results", "one host's file was changed")
}
