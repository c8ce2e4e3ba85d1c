package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func stopping(name string) change {
	return together(at(name, func(f *Facts) { f.Process = "1" }), func(c *Case) { c.Stopping = map[string]string{name: "1"} })
}

func TestSlaveOfALaggingCandidateTakesOverBeforeTheCandidateStops(t *testing.T) {
	backlog := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 101, 5*MaxAckerBacklog)
	lagging := together(holds("a", backlog), at("b", func(f *Facts) { f.Link.Received = f.Link.Received.Union(backlog) }),
		missed("d", Refused, 0))
	change, ok := changed(t, lagging, stopping("b")).DropAcker("b")
	assert.True(t, ok)
	assert.Equal(t, []string{"c"}, change.Grow)
}

func TestHandOverChoosesTheServerThatWouldTakeOverAfterTheStop(t *testing.T) {
	doubted := func(s *Server) { s.Doubt = &Suspicion{} }
	for name, state := range map[string]change{
		"all are well":              together(),
		"the dump slave is doubted": listed("d", doubted),
		"both are doubted":          together(listed("c", doubted), listed("d", doubted)),
		"doubted and quarantined":   together(listed("c", doubted), listed("d", quarantined)),
		"both are quarantined":      together(listed("c", quarantined), listed("d", quarantined)),
	} {
		before, ok := changed(t, state, stopping("b")).DropAcker("b")
		after, _ := changed(t, state, missed("b", Refused, 0)).rescueChange()
		assert.True(t, ok, name)
		assert.Len(t, after.Grow, 1, name)
		assert.Equal(t, after.Grow, before.Grow, name)
	}
}

func TestMaintenanceLeavesNoQuarantinedServerAsTheOnlyAcker(t *testing.T) {
	_, ok := changed(t, listed("c", quarantined), listed("d", quarantined)).DropAcker("b")
	assert.False(t, ok)
}

func TestReplicaThatLacksALoadedDumpAcknowledgesInQuarantine(t *testing.T) {
	dump := gtidset.Span(uuidOf(7), 1, 5*MaxAckerBacklog)
	loaded := at("a", func(f *Facts) { f.Executed, f.Purged = f.Executed.Union(dump), f.Purged.Union(dump) })
	refused := at("b", func(f *Facts) { f.Link.IO = Off })
	p := changed(t, loaded, refused, listed("b", quarantined), missed("d", Refused, 0))
	change, why := p.rescueChange()
	assert.Equal(t, []string{"b"}, change.Grow, "the master would refuse the slave too: %s", why)
	assert.Equal(t, dump.String(), p.Unlogged("b").String())

	late := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, 200)
	purged := at("a", func(f *Facts) { f.Executed, f.Purged = late, late })
	change, _ = changed(t, purged, refused, listed("b", quarantined), missed("d", Refused, 0)).rescueChange()
	assert.Empty(t, change.Grow, "a replica that is merely late passes over nothing")
}

func TestReplicaThatLacksAnExpiredErrantTransactionOfItsMasterAcknowledgesInQuarantine(t *testing.T) {
	errant := gtidset.Span(uuidOf(7), 1, 1)
	expired := together(at("a", func(f *Facts) { f.Executed = f.Executed.Union(errant); f.Purged = f.Executed }),
		at("b", func(f *Facts) { f.Link.IO = Off }), listed("b", quarantined), missed("cd", Refused, 0),
		func(c *Case) {
			c.Chain.Opened = errant.Union(gtidset.Must("0a000000-0000-4000-8000-00000000000a:1-90"))
		})
	change, _ := changed(t, expired).rescueChange()
	assert.Empty(t, change.Grow, "it may merely be late")
	change, _ = changed(t, expired, func(c *Case) { c.Chain.Adopted = errant }).rescueChange()
	assert.Equal(t, []string{"b"}, change.Grow)
}
