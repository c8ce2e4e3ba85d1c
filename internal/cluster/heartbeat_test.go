package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
)

// heartbeatTransport lets a test deliver heartbeats.
type heartbeatTransport struct {
	raft.Transport
	deliver func(raft.RPC)
}

func (h *heartbeatTransport) SetHeartbeatHandler(handle func(raft.RPC)) { h.deliver = handle }

func TestStoreStaysOpenWhileHeartbeatIsHandled(t *testing.T) {
	network := &heartbeatTransport{}
	g := &guard{Transport: network}
	began, end, closed := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	g.SetHeartbeatHandler(func(raft.RPC) {
		close(began)
		<-end
	})
	go network.deliver(raft.RPC{})
	<-began
	go func() { closed <- g.closeAfterHeartbeats(func() error { return nil }) }()
	assert.Never(t, func() bool { return len(closed) > 0 }, 100*time.Millisecond, 5*time.Millisecond)
	close(end)
	assert.NoError(t, <-closed)
}
