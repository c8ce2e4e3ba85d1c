package reach

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// unheard is a world without followers.
type unheard struct{ World }

func (unheard) AnnounceSwitchover(context.Context, string, uint64) string { return "" }

func (unheard) AskPeer(context.Context, topology.Chain) topology.PeerView { return nil }

func (unheard) TellPeer(topology.Chain, topology.Signal) {}

func (unheard) WithdrawSwitchover(string, uint64) {}

// handover is both servers of a switchover, and its followers. It records the calls that applications notice.
type handover struct {
	fails string // the call that fails
	calls []string
}

func (h *handover) call(name string) error {
	if h.calls = append(h.calls, name); name == h.fails {
		return errors.New("failed")
	}
	return nil
}

type handoverServer struct {
	Server
	*handover
}

func (s handoverServer) AwaitStatements(context.Context, ...uint64) error {
	return s.call("statements")
}

func (handoverServer) Status(context.Context) (topology.Facts, error) {
	return topology.Facts{ReadOnly: true, SuperReadOnly: true}, nil
}

func (handoverServer) Position(context.Context) (string, gtidset.Set, error) {
	return "", gtidset.Set{}, nil
}

func (s handoverServer) SetSuperReadOnly(_ context.Context, on bool) error {
	return s.call(fmt.Sprint("read-only ", on))
}

func (s handoverServer) WaitExecuted(context.Context, gtidset.Set, time.Duration) error {
	return s.call("catch up")
}

type handoverWorld struct {
	replaced
	*handover
}

func (w handoverWorld) Server(topology.Server) Server { return handoverServer{handover: w.handover} }

func (w handoverWorld) AnnounceSwitchover(_ context.Context, product string, epoch uint64) string {
	_ = w.call(fmt.Sprint("announce ", product, epoch))
	return ""
}

func (w handoverWorld) WithdrawSwitchover(product string, epoch uint64) {
	_ = w.call(fmt.Sprint("withdraw ", product, epoch))
}

func TestSwitchoverHoldsProxiesWhileTheMasterMayBeReadOnly(t *testing.T) {
	chain := topology.Chain{Product: "shop", Epoch: 3, Servers: []topology.Server{
		{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.In}}}
	closing, undo := promote.Step{Goal: promote.Closed, Server: "a", Source: "b"}, promote.Step{Goal: promote.Writable, Server: "a"}
	for _, c := range []struct {
		step  promote.Step
		fails string
		want  []string
	}{
		{closing, "", []string{"statements", "announce shop3", "read-only true", "catch up"}},
		{closing, "statements", []string{"statements"}},
		{closing, "read-only true", []string{"statements", "announce shop3", "read-only true", "withdraw shop3"}},
		{closing, "catch up", []string{"statements", "announce shop3", "read-only true", "catch up"}},
		{undo, "", []string{"read-only false", "withdraw shop3"}},
		{undo, "read-only false", []string{"read-only false"}},
		{promote.Step{Goal: promote.Writable, Server: "b"}, "", []string{"read-only false"}},
	} {
		h := &handover{fails: c.fails}
		_, err := Step(t.Context(), handoverWorld{handover: h}, chain, promote.Plan{Kind: promote.Switchover, From: "a", Target: "b"}, c.step)
		assert.Equal(t, c.fails != "", err != nil, err)
		assert.Equal(t, c.want, h.calls, "%s, where %q fails", c.step, c.fails)
	}
}
