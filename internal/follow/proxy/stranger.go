package proxy

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"sync"

	"github.com/failoverd/failoverd/internal/host/dial"
)

// greeter is what a greeting tells of a mysqld. The proxy has no account with which it could ask for the server_uuid.
type greeter struct {
	version    string
	connection uint32 // the ID of the new session, which only grows while mysqld runs
}

// greeterOf reads the start of a greeting (MySQL's protocol, "Protocol::HandshakeV10").
func greeterOf(greeting []byte) greeter {
	version, rest, _ := bytes.Cut(greeting[headerBytes+1:], []byte{0})
	if len(rest) < 4 {
		return greeter{}
	}
	return greeter{string(version), binary.LittleEndian.Uint32(rest)}
}

// greeters has the latest greeter of each server that has a DNS name, by host:port.
type greeters struct{ latest sync.Map }

// last returns the server's latest greeter, or the zero one. Ask before connecting: the greetings of parallel connections come in any
// order.
func (g *greeters) last(addr string) greeter {
	stored, _ := g.latest.Load(addr)
	last, _ := stored.(greeter)
	return last
}

// admit refuses a mysqld that is not the one that greeted before, unless DNS confirms its address. The first one has the word of the
// watchers, who publish no server whose UUID they have not checked.
func (g *greeters) admit(ctx context.Context, addr string, remote net.Addr, before greeter, greeting []byte) error {
	if !dial.HasName(addr) {
		return nil
	}
	now := greeterOf(greeting)
	if before != (greeter{}) && (now.version != before.version || now.connection <= before.connection) {
		if err := dial.Confirm(ctx, addr, remote); err != nil {
			return fmt.Errorf("another mysqld than before answers at its last good address %s: %w", remote, err)
		}
	}
	g.latest.Store(addr, now)
	return nil
}
