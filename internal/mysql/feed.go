package mysql

import (
	"context"

	"github.com/failoverd/failoverd/internal/topology"
)

func (*Server) Feed(context.Context, topology.Server, topology.Peer) error        { panic("TODO") }
func (*Server) CloneOfPeer(context.Context, topology.Server, topology.Peer) error { panic("TODO") }
func (*Server) StopFeed(context.Context) error                                    { panic("TODO") }
func (*Server) DropFeed(context.Context) error                                    { panic("TODO") }
func (*Server) StartFeedApplier(context.Context) error                            { panic("TODO") }
func (*Server) PreparedXA(context.Context) (int, error)                           { panic("TODO") }
