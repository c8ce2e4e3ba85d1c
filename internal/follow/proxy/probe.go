package proxy

import (
	"context"
	"fmt"
	"io"
	"net"
	"time"
)

// probeTimeout is how long Probe waits. A proxy without a master keeps its clients waiting.
const probeTimeout = 3 * time.Second

// Probe returns nil if a MySQL server greets at a proxy's address.
func Probe(ctx context.Context, addr string) error {
	network := "tcp"
	if (port{addr: addr}).isSocket() {
		network = "unix"
	}
	deadline := time.Now().Add(probeTimeout)
	c, err := (&net.Dialer{Deadline: deadline}).DialContext(ctx, network, addr)
	if err != nil {
		return fmt.Errorf("the proxy does not listen yet: %w", err)
	}
	defer c.Close()
	_ = c.SetDeadline(deadline)
	const protocolVersion = 10 // follows the packet's header, where an error has 0xff
	var start [5]byte
	if _, err := io.ReadFull(c, start[:]); err != nil || start[4] != protocolVersion {
		return fmt.Errorf("the proxy at %s leads to no master yet", addr)
	}
	return nil
}
