package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// twoOf leaves master and candidate of a case, under a policy that lets one go on alone.
func twoOf(t *testing.T, name string) Case {
	c := caseOf(t, name)
	c.Chain.Servers = c.Chain.Servers[:2]
	c.Chain.Policy.AloneAfter = Duration(10 * time.Second)
	for _, v := range c.Views {
		for server := range v.Sightings {
			if server != "a" && server != "b" {
				delete(v.Sightings, server)
			}
		}
	}
	return c
}

func TestMasterDropsSemiSyncWhenItsOnlyReplicaIsGoneIfPolicyAllows(t *testing.T) {
	judge := func(change func(*Case), gone time.Duration, clients int) Verdict {
		c := twoOf(t, "healthy/all-well")
		for _, v := range c.Views {
			v.Sightings["b"] = Sighting{Server: "b", Contact: Silent, Unanswered: Duration(gone)}
			if master := v.Sightings["a"].Facts; master != nil {
				master.Source.Clients = clients
			}
		}
		change(&c)
		return Judge(c)
	}
	as := func(*Case) {}
	v := judge(as, 12*time.Second, 0)
	assert.EqualValues(t, "ackers-lost", v.Rule)
	assert.Contains(t, v.Why, "a goes on alone, unprotected, as the policy says (aloneAfter 10s)")
	assert.EqualValues(t, "commits-stalled", judge(as, 8*time.Second, 0).Rule, "it may be back in a moment")
	assert.EqualValues(t, "commits-stalled", judge(func(c *Case) { c.Chain.Policy.AloneAfter = 0 }, time.Hour, 0).Rule,
		"nobody said that it may")
	assert.EqualValues(t, "commits-stalled", judge(as, 12*time.Second, 1).Rule, "only the watchers miss it: it acknowledges")

	c := twoOf(t, "healthy/all-well")
	c.Chain.Servers[1].Standing = Quarantined
	c.Chain.Policy.Rebuild = RebuildAsk
	assert.NotContains(t, Judge(c).Why, "goes on alone")
	c.Chain.Policy.Rebuild = RebuildAuto
	assert.Contains(t, Judge(c).Why, "a goes on alone", "else it could not be rebuilt")
}

func TestFailoverIsRefusedAfterTheMasterCommittedWithoutSemiSync(t *testing.T) {
	for name, without := range map[string]string{
		"master-dead/refused-and-lost-by-its-replicas": "master-dead",
		"master-lost-data/disk-lost-and-boots-open":    "master-lost-data",
	} {
		c := twoOf(t, name)
		assert.EqualValues(t, without, Judge(c).Rule)
		c.Chain.Ackers = []string{"b", "a"}
		v, p := Judge(c), c.Assess()
		assert.Contains(t, []Action{Wait, Alert}, v.Action, "%s: %s", v.Rule, v.Why)
		target, why := p.Target()
		assert.Empty(t, target)
		assert.Contains(t, why, "a acknowledged writes alone")
		lost, _ := p.After(HostLoss{Servers: []string{"a"}, Contact: Refused, For: Duration(time.Minute)}).Recovery("a")
		assert.Equal(t, "a acknowledged writes alone while no other server answered, and they may be nowhere else", lost.Cause)
	}
}

func TestAloneAfterSettingIsValidOnlyWithTwoServers(t *testing.T) {
	c := caseOf(t, "healthy/all-well").Chain
	c.Policy.AloneAfter = Duration(10 * time.Second)
	assert.ErrorContains(t, c.Validate(), "aloneAfter 10s is for chains of two servers")
	c.Servers = c.Servers[:2]
	assert.NoError(t, c.Validate())
	c.Policy.AloneAfter = Duration(time.Millisecond)
	assert.ErrorContains(t, c.Validate(), "below 1s")
}

// Nobody waits for the other server yet, so under load it lacks a commit at every look.
func TestSoleReplicaReturnsToSemiSyncUnderLoad(t *testing.T) {
	c := twoOf(t, "healthy/all-well")
	c.Chain.Ackers = []string{"b", "a"}
	for _, v := range c.Views {
		if master := v.Sightings["a"].Facts; master != nil {
			master.Source.Enabled = false
			master.Executed = master.Executed.Union(gtidset.Span(master.UUID, 1_000_000, 1_000_009))
		}
	}
	v := Judge(c)
	assert.EqualValues(t, "ackers-astray", v.Rule, v.Why)
	assert.EqualValues(t, AckerChange{Drop: []string{"a"}, Acks: 1}, c.Assess().AckerChange(v.Rule))
}
