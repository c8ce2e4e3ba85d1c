package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

func TestCloneNeedsCompatibleVersions(t *testing.T) {
	for _, c := range []struct {
		from, to string
		want     bool
	}{
		{"9.7.4", "9.7.4", true},
		{"9.7.4", "9.7.2-0ubuntu1", true},
		{"8.0.37", "8.0.42", true},
		{"8.0.36", "8.0.42", false},
		{"8.0.36", "8.0.36-28", true},
		{"8.0.42", "8.4.3", false},
		{"8.4.3", "9.7.4", false},
	} {
		assert.Equal(t, c.want, mysqlversion.Parse(c.from).ClonesWith(mysqlversion.Parse(c.to)), "%s to %s", c.from, c.to)
		assert.Equal(t, c.want, mysqlversion.Parse(c.to).ClonesWith(mysqlversion.Parse(c.from)), "%s to %s", c.to, c.from)
	}
}

// versionsAre gives the servers of a case these versions, by the order of their names.
func versionsAre(c Case, versions ...string) *Assessment {
	for _, v := range c.Views {
		for i, name := range []string{"a", "b", "c", "d"} {
			if f := v.Sightings[name].Facts; f != nil {
				f.Version = versions[i]
			}
		}
	}
	return c.Assess()
}

func TestPromotionAvoidsLeavingReplicasWithOlderMySQLThanTheMaster(t *testing.T) {
	for _, c := range []struct {
		name, a, b, c, d string
		target, stranded string
	}{
		{"all alike", "8.0.41", "8.0.41", "8.0.41", "8.0.41", "b", ""},
		{"the candidate was upgraded first", "8.0.41", "8.4.3", "8.0.41", "8.0.41", "c", ""},
		{"the slave was upgraded first", "8.0.41", "8.0.41", "8.4.3", "8.0.41", "b", ""},
		{"all replicas are upgraded", "8.0.41", "8.4.3", "8.4.3", "8.4.3", "b", "a (MySQL 8.0.41) cannot rely on"},
		{"the master was upgraded, and who is left behind is no better heir", "8.4.3", "8.4.3", "8.0.41", "8.0.41", "b",
			"c (MySQL 8.0.41), d (MySQL 8.0.41) cannot rely on replicating from b (MySQL 8.4.3), which is newer"},
		{"9 is not older than 26", "9.7.4", "26.7.0", "9.7.4", "9.7.4", "c", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := versionsAre(caseOf(t, "master-dead/refused-and-lost-by-its-replicas"), c.a, c.b, c.c, c.d)
			target, why := p.Target()
			assert.Equal(t, c.target, target, why)
			if text := p.Stranded(target); c.stranded == "" {
				assert.Empty(t, text)
			} else {
				assert.Contains(t, text, c.stranded)
			}
		})
	}
}

func TestReplicaWithOlderMySQLIsTheLastChoiceForSemiSync(t *testing.T) {
	healthy := caseOf(t, "healthy/all-well")
	assert.Equal(t, "b", versionsAre(healthy, "8.0.41", "8.0.41", "8.0.41", "8.0.41").SourceFor("c").Name)
	assert.Equal(t, "a", versionsAre(healthy, "8.0.41", "8.4.3", "8.0.41", "8.0.41").SourceFor("c").Name, "b may send what c does not know")
	assert.Equal(t, "b", versionsAre(healthy, "8.4.3", "8.4.3", "8.0.41", "8.0.41").SourceFor("c").Name, "so may a")

	lost := caseOf(t, "ackers-lost/candidate-silent")
	first := standInOf(versionsAre(lost, "8.4.3", "8.4.3", "8.4.3", "8.4.3"))
	other := map[string]string{"c": "d", "d": "c"}[first]
	versions := map[string]string{"a": "8.4.3", "b": "8.4.3", first: "8.0.41", other: "8.4.3"}
	assert.Equal(t, other, standInOf(versionsAre(lost, versions["a"], versions["b"], versions["c"], versions["d"])))
}

func TestVersionMixListsEachMySQLSeries(t *testing.T) {
	healthy := caseOf(t, "healthy/all-well")
	assert.Empty(t, versionsAre(healthy, "8.0.41", "8.0.42", "", "8.0.36").VersionMix())
	assert.Equal(t, "MySQL 8.0 at b, d; MySQL 8.4 at a; MySQL 9.7 at c",
		versionsAre(healthy, "8.4.3", "8.0.42", "9.7.4", "8.0.36").VersionMix())
}
