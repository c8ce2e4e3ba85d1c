// Package memnet gives the tests that run in testing/synctest a network in memory. That clock stands still while a goroutine waits for a
// socket; with this network, a timeout passes only when nothing else can happen, however slow the machine is. Outside synctest the package
// hands out real sockets, so one test helper serves both.
package memnet

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/failoverd/failoverd/internal/host/dial"
)

// Host is the address of every listener in memory. No socket is opened to it.
const Host = "127.77.0.1"

var (
	ports     atomic.Uint32
	listeners sync.Map // of *listener, by address
)

// They are set before any goroutine can connect.
func init() {
	dial.Connect = connect
	http.DefaultTransport.(*http.Transport).DialContext = dial.Dialer{}.DialContext
}

func connect(d *net.Dialer, ctx context.Context, network, addr string) (net.Conn, error) {
	if !HasFakeClock() && !strings.HasPrefix(addr, Host+":") {
		patient := *d
		if strings.HasPrefix(addr, "127.0.0.1:") { // it accepts or refuses at once, so a timeout would only measure the machine
			patient.Timeout = 0
		}
		return patient.DialContext(ctx, network, addr)
	}
	found, listens := listeners.Load(addr)
	if !listens {
		return nil, refused(addr)
	}
	return found.(*listener).connect()
}

func refused(addr string) error {
	at, _ := netip.ParseAddrPort(addr)
	return &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(at), Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
}

// HasFakeClock reports whether the caller runs in synctest, whose clock begins in 2000.
func HasFakeClock() bool { return time.Now().Year() < 2020 }

// Listen returns a listener at a new address, until the test ends.
func Listen(t testing.TB) net.Listener {
	if HasFakeClock() {
		return ListenAgain(t, newAddr())
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// ListenAgain returns a listener at the address of one in memory that was closed.
func ListenAgain(t testing.TB, addr net.Addr) net.Listener {
	l := &listener{addr: addr, backlog: make(chan net.Conn, 1024)}
	listeners.Store(addr.String(), l)
	t.Cleanup(func() { l.Close() })
	return l
}

// NewServer is httptest.NewServer at Listen, until the test ends. A test that uses it in synctest must not be parallel: closing any such
// server closes the idle connections of http.DefaultTransport, and that is fatal for those of another bubble.
func NewServer(t *testing.T, h http.Handler) *httptest.Server {
	s := &httptest.Server{Listener: Listen(t), Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

func newAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(Host), uint16(ports.Add(1))))
}

// listener takes connections before Accept asks for them, as a kernel does.
type listener struct {
	addr    net.Addr
	backlog chan net.Conn
	mu      sync.Mutex
}

func (l *listener) connect() (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if found, _ := listeners.Load(l.addr.String()); found != l || len(l.backlog) == cap(l.backlog) {
		return nil, refused(l.addr.String())
	}
	up, down := newPipe(), newPipe()
	caller := &net.TCPAddr{IP: net.ParseIP(Host)}
	l.backlog <- &conn{in: up, out: down, local: l.addr, remote: caller}
	return &conn{in: down, out: up, local: caller, remote: l.addr}, nil
}

func (l *listener) Accept() (net.Conn, error) {
	c, open := <-l.backlog
	if !open {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l *listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if listeners.CompareAndDelete(l.addr.String(), l) {
		close(l.backlog)
		for c := range l.backlog {
			c.Close()
		}
	}
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }
