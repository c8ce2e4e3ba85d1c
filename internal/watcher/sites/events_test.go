package sites

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// eventAt is a host at which the one event with its name is disabled.
type eventAt struct {
	table
	host string
}

func (e eventAt) DisabledEvents(context.Context) ([]string, error) {
	return []string{"shop." + e.host}, nil
}

func TestStandbyLearnsTheDisabledEventsOfAForeignPeersMaster(t *testing.T) {
	master, replica := topology.PeerHost{Addr: "old:1", UUID: "1"}, topology.PeerHost{Addr: "copy:1", UUID: "2"}
	writing := master
	writing.Writable = true
	for name, c := range map[string]struct {
		peer topology.PeerView
		want string
	}{
		"while it writes":              {topology.PeerView{replica, writing}, "shop.old"},
		"when it is closed to be left": {topology.PeerView{replica, master}, "shop.old"},
		"not while it is away":         {topology.PeerView{replica, {Addr: "old:1", Error: "refused"}}, "shop.known"},
	} {
		chain := topology.Chain{Product: "shop", Servers: []topology.Server{{Name: "a", Host: "eu1", Port: 1, Seat: topology.Master}},
			DisabledEvents: []string{"shop.known"},
			Site: &topology.Site{Name: "eu", Role: topology.SiteStandby, FarWriter: topology.FarWriter{Addr: "old:1", UUID: "1"},
				Peer: topology.Peer{Hosts: []string{"old:1", "copy:1"}}}}
		state := journal.New()
		state.Products["shop"] = &journal.Product{Chain: chain}
		p := product{Service: &Service{Watcher: leader{state: state},
			Dial: func(_ topology.Chain, s topology.Server) Conn { return eventAt{host: s.Host} }}}
		require.NoError(t, p.learnForeignEvents(t.Context(), topology.Case{Chain: chain, Peer: c.peer}.Assess()))
		assert.Equal(t, []string{c.want}, state.Products["shop"].Chain.DisabledEvents, name)
	}
}
