package sim

import (
	"context"

	"github.com/failoverd/failoverd/internal/topology"
)

func (*control) Feed(context.Context, topology.Server, topology.Peer) error        { panic("TODO") }
func (*control) CloneOfPeer(context.Context, topology.Server, topology.Peer) error { panic("TODO") }
func (*control) StopFeed(context.Context) error                                    { panic("TODO") }
func (*control) DropFeed(context.Context) error                                    { panic("TODO") }
func (*control) StartFeedApplier(context.Context) error                            { panic("TODO") }
func (*control) PreparedXA(context.Context) (int, error)                           { panic("TODO") }

func (simWorld) AskPeer(context.Context, topology.Chain) topology.PeerView { panic("TODO") }
func (simWorld) TellPeer(topology.Chain, topology.Signal)                  { panic("TODO") }
func (*simWatcher) Peer(topology.Chain) topology.PeerView                  { panic("TODO") }
