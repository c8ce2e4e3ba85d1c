package reach

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// giver is a master that hands over to its peer.
type giver struct {
	handoverServer
	executed gtidset.Set
}

func (giver) PreparedXA(context.Context) (int, error) { return 0, nil }

func (g giver) Position(context.Context) (string, gtidset.Set, error) { return "", g.executed, nil }

func (giver) Burn(context.Context, gtidset.Set) error { return nil }

func (g giver) Status(context.Context) (topology.Facts, error) {
	return topology.Facts{ReadOnly: true, SuperReadOnly: true, Executed: g.executed}, nil
}

// giversWorld has a peer whose master always gives the same answer.
type giversWorld struct {
	handoverWorld
	executed gtidset.Set
	peer     topology.PeerFacts
}

func (w giversWorld) Server(topology.Server) Server {
	return giver{handoverServer{handover: w.handover}, w.executed}
}

func (w giversWorld) AskPeer(context.Context, topology.Chain) topology.PeerView {
	return topology.PeerView{{Addr: "us1:3306", PeerFacts: w.peer}}
}

func (giversWorld) Pause(context.Context, time.Duration) error { return nil }

func TestHandOverClosesOnlyForAReadyPeerAndEndsOnlyWithItsProof(t *testing.T) {
	all := gtidset.Must("0a000000-0000-4000-8000-00000000000a:1-9")
	stray := gtidset.Must("0b000000-0000-4000-8000-00000000000b:1")
	chain := topology.Chain{Product: "shop", Servers: []topology.Server{{Name: "a", Seat: topology.Master, Standing: topology.In}},
		Site: &topology.Site{Name: "eu", Role: topology.SiteWriting, Peer: topology.Peer{Name: "us"}}}
	for name, c := range map[string]struct {
		peer         topology.PeerFacts
		closes, ends bool
	}{
		"has all":   {topology.PeerFacts{UUID: "u", Signal: topology.SignalHolds, Executed: all}, true, true},
		"has more":  {topology.PeerFacts{UUID: "u", Signal: topology.SignalHolds, Executed: all.Union(stray)}, true, false},
		"behind":    {topology.PeerFacts{UUID: "u", Signal: topology.SignalHolds}, true, false},
		"not ready": {topology.PeerFacts{UUID: "u", Signal: topology.SignalStandby, Executed: all}, false, false},
		"burns":     {topology.PeerFacts{UUID: "u", Signal: topology.SignalBurns, Executed: all.Union(stray)}, false, false},
		"silent":    {},
	} {
		h := &handover{}
		_, err := Step(t.Context(), giversWorld{handoverWorld{handover: h}, all, c.peer}, chain, promote.Plan{Kind: promote.SiteChange},
			promote.Step{Goal: promote.HandedOver, Server: "a"})
		assert.Equal(t, c.ends, err == nil, "%s: %v", name, err)
		assert.Equal(t, c.peer.Signal == topology.SignalBurns, errors.Is(err, topology.ErrUnderway), "%s: %v", name, err)
		assert.Equal(t, c.closes, slices.Contains(h.calls, "read-only true"), name)
	}
}

// writtenTo is a server at which every set of transactions has a change of rows.
type writtenTo struct{ giver }

func (writtenTo) BurnAtStandby(context.Context, gtidset.Set) error { return nil }

func (writtenTo) Change(context.Context, gtidset.Set) (string, error) { return "rows of shop.t", nil }

type writtenToWorld struct{ giversWorld }

func (writtenToWorld) Server(topology.Server) Server { return writtenTo{} }

func TestBurnAtAStandbyIsCheckedWhateverItsSize(t *testing.T) {
	for _, n := range []int64{1, topology.MaxErrantToRead + 1} {
		set := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, n)
		chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}}, Retired: set, Burning: set,
			Site: &topology.Site{Role: topology.SiteStandby}}
		_, err := Step(t.Context(), writtenToWorld{}, chain, promote.Plan{Kind: promote.Mend},
			promote.Step{Goal: promote.Burned, Server: "a", Floor: set})
		assert.ErrorIs(t, err, ErrErrant, n)
	}
}

func TestInterruptedBurnIsReadWhateverItsSize(t *testing.T) {
	set := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 1, topology.MaxErrantToRead+1)
	world := readable{servers: map[string]read{"a": {looked: looked{facts: topology.Facts{Executed: set}}}}}
	for _, burning := range []gtidset.Set{set, {}} {
		chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}}, Burning: burning,
			Site: &topology.Site{Role: topology.SiteStandby, Unread: set}}
		var note promote.Note
		_, err := readSurplus(t.Context(), stepContext{World: world, chain: chain, step: promote.Step{Server: "a"}, note: &note})
		assert.NoError(t, err)
		assert.Equal(t, set.Minus(burning).String(), note.Errant.String())
	}
}
