package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// olderAt gives the servers with these letters MySQL 8.0, and the others 8.4.
func olderAt(names string) change {
	var changes []change
	for _, name := range "abcd" {
		changes = append(changes, at(string(name), func(f *Facts) { f.Version = "8.4.6" }))
	}
	for _, name := range names {
		changes = append(changes, at(string(name), func(f *Facts) { f.Version = "8.0.41" }))
	}
	return together(changes...)
}

func TestReplicaWithOlderMySQLAndNoDutiesIsNotAFault(t *testing.T) {
	assert.Equal(t, RuleHealthy, changed(t, olderAt("d")).Judge().Rule)
	assert.Nil(t, changed(t, olderAt("d")).Untrusted("d"), "a failover may be fed from it")
}

func TestReplicaWithOlderMySQLIsReplacedAsFailoverCandidate(t *testing.T) {
	f, due := candidateLost(changed(t, olderAt("b")))
	assert.True(t, due)
	assert.Equal(t, "c", f.server)
}

func TestOlderMySQLReplicaWithStoppedApplierReplicatesFromTheCandidate(t *testing.T) {
	assert.Equal(t, "a", changed(t, olderAt("d")).SourceFor("d").Name)
	stopped := at("d", func(f *Facts) { f.Link.SQL, f.Link.SQLError, f.Executed = Off, "1064", gtidset.Set{} })
	p := changed(t, olderAt("d"), stopped)
	assert.Equal(t, "b", p.SourceFor("d").Name)
	retrying := at("d", func(f *Facts) { f.Link.SourceAddr, f.Executed = p.SourceFor("d").Addr(), gtidset.Set{} })
	assert.Equal(t, "b", changed(t, olderAt("d"), retrying).SourceFor("d").Name, "it does not move back while its error is cleared")
}

func TestReplicaWithOlderMySQLIsPromotedLast(t *testing.T) {
	heir, _ := changed(t, olderAt("b"), masterKilled).Target()
	assert.Equal(t, "c", heir)
	heir, _ = changed(t, olderAt("bc"), masterKilled).Target()
	assert.Equal(t, "b", heir)
}

func TestReplicaWithOlderMySQLIsRecognisedWithoutProbingTheMaster(t *testing.T) {
	unseen := func(c *Case) {
		for _, v := range c.Views {
			s := v.Sightings["a"]
			s.Facts = nil
			v.Sightings["a"] = s
		}
	}
	heir, _ := changed(t, olderAt("c"), masterKilled, unseen, listed("c", func(s *Server) { s.Barred = fallbackBars })).Target()
	assert.Equal(t, "b", heir)
}
