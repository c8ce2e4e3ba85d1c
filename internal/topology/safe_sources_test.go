package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestAckerOfAFencedPeerFeedsOnlyWithoutErrantTransactions(t *testing.T) {
	const masterUUID, ackerUUID = "0d000000-0000-4000-8000-00000000000d", "0e000000-0000-4000-8000-00000000000e"
	site, shared := Site{Name: "eu", Peer: Peer{Name: "us"}}, gtidset.Span(masterUUID, 1, 9)
	view := PeerView{
		{Addr: "us1:3306", PeerFacts: PeerFacts{UUID: masterUUID, Executed: shared, SourceSemiSync: true, Signal: SignalStandby}},
		{Addr: "us2:3306", PeerFacts: PeerFacts{UUID: ackerUUID, Executed: shared, ReplicaSemiSync: true}}}
	assert.Len(t, site.SafeSources(view, shared), 1)

	view[1].Executed = shared.Union(gtidset.Span(ackerUUID, 1, 1))
	assert.Empty(t, site.SafeSources(view, shared))
}
