package protected

import (
	"cmp"
	"slices"
	"testing"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// deployment is a bed under load, with the faults and checks of this package.
type deployment struct{ *e2e.Bed }

// shared is a healthy chain of four that earlier tests have used. The test ends with Recovers, so that the next one can have it.
func shared(t *testing.T) *deployment {
	spare := testenv.ServerSpec{Name: "db5", Zone: "d", Seat: testenv.Spare}
	s := e2e.Borrow(t, cuttable(stage.Options{Chain: testenv.Options{Servers: append(testenv.DefaultServers(), spare)}}))
	s.Chain.At(testenv.Spare).Kill()
	d := begin(t, s)
	// A chain is healthy a moment before an acker that stood in is dropped.
	d.Await("only the candidate acknowledges", func(p api.Product) bool {
		return e2e.Settled(p) && slices.Equal(p.Ackers, []string{d.Candidate.Name})
	})
	return d
}

// own is a deployment with so many servers that no other test gets.
func own(t *testing.T, servers int, o stage.Options) *deployment {
	o.Chain.Servers = testenv.DefaultServers()[:servers]
	return begin(t, e2e.NewStage(t, cuttable(o)))
}

func begin(t *testing.T, s *stage.Stage) *deployment { return &deployment{e2e.On(t, s).UnderLoad()} }

// cuttable gives the deployment a network that can be cut, and no web servers.
func cuttable(o stage.Options) stage.Options {
	o.Webs, o.Chain.Network = -1, cmp.Or(o.Chain.Network, testenv.Netns)
	if testenv.NetnsWorks() != nil {
		o.Chain.Network = testenv.Proxied
	}
	// One test's failover does not hold up the next one's, and a busy machine causes none.
	o.Policy = append(o.Policy, "holdDown: 1s", "deadAfter: 3s")
	return o
}
