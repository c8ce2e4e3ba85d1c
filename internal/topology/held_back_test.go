package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestReplicaWithStoppedThreadsCanReplaceTheLastSemiSyncReplica(t *testing.T) {
	committed := at("ab", func(f *Facts) { f.Executed = f.Executed.Union(gtidset.Span(uuidOf(9), 1, 5*MaxAckerBacklog)) })
	stopped := at("cd", func(f *Facts) { f.Link.IO, f.Link.SQL = Off, Off })
	change, why := changed(t, committed, stopped, stalledFor(3*time.Second)).rescueChange()
	assert.Equal(t, []string{"c"}, change.Grow, why)

	purged := at("a", func(f *Facts) { f.Purged = f.Executed })
	change, _ = changed(t, committed, stopped, purged, stalledFor(3*time.Second)).rescueChange()
	assert.Empty(t, change.Grow, "the master cannot send what they lack")
}

func TestReplicaWithStoppedApplierIsNotTriedAsAFasterSemiSyncReplica(t *testing.T) {
	_, tried := ackerSlow(changed(t, stalledFor(time.Minute), receivesAt("b", 1<<20), at("c", func(f *Facts) { f.Link.SQL = Off })))
	assert.False(t, tried, "the plan would start its applier")
}

func TestReplicaWithABadNetworkIsNotTheFirstChoiceForSemiSync(t *testing.T) {
	assert.Equal(t, "d", standInOf(changed(t)), "the dump slave follows the master already")
	assert.Equal(t, "c", standInOf(changed(t, at("d", func(f *Facts) { f.Link.Silence = Duration(4 * time.Second) }))))
}

func TestSlaveTakesOverSemiSyncFromItsLaggingSource(t *testing.T) {
	committed := at("a", func(f *Facts) { f.Executed = f.Executed.Union(gtidset.Span(uuidOf(9), 1, 5*MaxAckerBacklog)) })
	change, why := changed(t, committed, missed("bd", Refused, time.Second)).rescueChange()
	assert.Equal(t, []string{"c"}, change.Grow, why)
}

func standInOf(p *Assessment) string {
	name, _ := p.standIn(Ordinary, "")
	return name
}
