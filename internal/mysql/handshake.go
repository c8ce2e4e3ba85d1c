package mysql

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// handshakeTimeout is how long one handshake may take. A frozen server completes TCP connects and sends no greeting. If
// each ping ended its own handshake, the server would find hundreds of broken ones when it continues, and block our host
// (max_connect_errors, 100 by default). So a handshake outlives the ping that began it, and the next ping waits for the
// same one.
const handshakeTimeout = 3 * time.Second

// pendingHandshake is a connection attempt that runs in the background.
type pendingHandshake struct {
	connected chan struct{} // closed when TCP is connected
	done      chan struct{} // closed when cn and err are set
	abandon   func()        // cancels the attempt, and closes the connection if it still succeeds
	cn        driver.Conn
	socket    *gatedConn // the TCP connection under cn
	err       error
}

// startHandshake starts a connection attempt in the background. ctx limits the TCP connect, so that each ping sends a packet of its
// own, but not the MySQL handshake.
func (p *Probe) startHandshake(ctx context.Context) *pendingHandshake {
	own, cancel := context.WithTimeout(context.WithoutCancel(ctx), handshakeTimeout)
	g := &pendingHandshake{connected: make(chan struct{}), done: make(chan struct{})}
	var once sync.Once
	g.abandon = func() {
		once.Do(func() {
			cancel()
			go func() {
				<-g.done
				if g.cn != nil {
					g.cn.Close()
				}
			}()
		})
	}
	cfg := p.cfg.Login().DriverConfig()
	cfg.DialFunc = func(dialing context.Context, network, addr string) (net.Conn, error) {
		ctx := ctx
		if g.socket != nil { // once more, without TLS
			ctx = dialing
		}
		dialing, stop := context.WithCancelCause(dialing)
		defer stop(nil)
		defer context.AfterFunc(ctx, func() { stop(ctx.Err()) })()
		cn, err := dial.Dialer{}.DialContext(dialing, network, addr)
		if err != nil {
			return nil, err
		}
		tcp, ok := cn.(*net.TCPConn)
		if !ok {
			cn.Close()
			return nil, fmt.Errorf("a %s connection is not TCP", network)
		}
		if g.socket == nil {
			close(g.connected)
		}
		g.socket = &gatedConn{TCPConn: tcp}
		return g.socket, nil
	}
	go func() {
		defer close(g.done)
		defer cancel()
		defer func() { ctx = nil }() // the driver keeps DialFunc for as long as the connection stands
		g.cn, g.err = p.cfg.Account.Connector(cfg).Connect(own)
		if g.err != nil && g.socket != nil && g.socket.failure != nil && own.Err() == nil && conn.ErrorNumber(g.err) == 0 {
			g.err = errors.Join(g.err, g.socket.failure)
		}
		if g.err != nil && g.socket != nil {
			g.err = conn.RefusedByStranger(own, cfg.Addr, g.socket.RemoteAddr(), g.err)
		}
	}()
	return g
}
