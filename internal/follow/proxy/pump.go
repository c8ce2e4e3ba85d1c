package proxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"
)

// pump is a carrier with a goroutine for each direction. It serves the clients of a Unix socket, and all clients where there is no epoll.
type pump struct {
	session    *session
	protection protection
	resumed    chan struct{}
	over       chan struct{} // closed when the session is cut

	mu     sync.Mutex
	client net.Conn
	server *net.TCPConn
}

// pumpBuffer is the most that a pump moves at a time: one TLS record.
const pumpBuffer = 16 << 10

func newPump(s *session, p protection) *pump {
	return &pump{session: s, protection: p, resumed: make(chan struct{}, 1), over: make(chan struct{})}
}

func (p *pump) join(client net.Conn, server *net.TCPConn) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.client, p.server = client, server
	select {
	case <-p.over:
		p.interrupt()
	default:
	}
	go p.run()
	return nil
}

func (p *pump) run() {
	defer p.session.listener.ended(p.session)
	defer p.client.Close()
	defer p.server.Close()
	l := &leg{Conn: p.server}
	if p.protection == encrypted {
		limit := time.AfterFunc(loginTimeout, p.abort)
		err := l.encrypt(p.client, &p.session.gate)
		limit.Stop()
		if err != nil {
			p.refuse(2, fmt.Sprintf("no TLS connection to %s: %s", p.session.addr, plain(err)))
			return
		}
	}
	var up sync.WaitGroup
	up.Go(func() { p.toServer(l) })
	p.toClient(l)
	p.abort()
	up.Wait()
}

func (p *pump) toServer(l *leg) {
	buffer := make([]byte, pumpBuffer)
	for {
		n, err := p.client.Read(buffer)
		for n > 0 && !p.session.gate.fromClient(buffer[:n], time.Now()) {
			select {
			case <-p.resumed:
			case <-p.over:
				return
			}
		}
		if errors.Is(err, io.EOF) {
			l.closeWrite()
			return
		}
		if err != nil {
			p.abort()
			return
		}
		if _, err := l.Write(buffer[:n]); err != nil {
			return // the other direction delivers the server's last words, and ends then
		}
	}
}

func (p *pump) toClient(l *leg) {
	buffer := make([]byte, pumpBuffer)
	for {
		n, err := l.Read(buffer)
		if n > 0 {
			if p.session.gate.fromServer(buffer[:n], time.Now()) && p.protection == noPassword {
				p.refuse(buffer[min(n, packetHead)-1], p.session.addr+" offers no TLS, and the client of a Unix socket would send it the "+
					"password in clear: turn TLS on at the server, or connect to the proxy by TCP")
				return
			}
			if _, err := p.client.Write(buffer[:n]); err != nil {
				return
			}
		}
		if err != nil {
			p.sayLast(p.session.gate.farewell())
			return
		}
	}
}

func (p *pump) refuse(number byte, why string) { p.sayLast(errorOf(number, "failoverd: "+why)) }

func (p *pump) sayLast(packets []byte) {
	if len(packets) > 0 {
		_ = p.client.SetWriteDeadline(time.Now().Add(refuseLimit))
		_, _ = p.client.Write(packets) // a client that has gone needs no reason
	}
}

func (p *pump) resume() {
	select {
	case p.resumed <- struct{}{}:
	default:
	}
}

func (p *pump) cut(done func()) {
	p.abort()
	done()
}

func (p *pump) abort() {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.over:
		return
	default:
	}
	close(p.over)
	if p.server != nil {
		p.interrupt()
	}
}

// interrupt resets the server's connection, and ends every wait for the client. The caller holds p.mu.
func (p *pump) interrupt() {
	_ = p.server.SetLinger(0)
	_ = p.server.Close()
	_ = p.client.SetReadDeadline(time.Unix(1, 0))
	_ = p.client.SetWriteDeadline(time.Now().Add(refuseLimit))
}
