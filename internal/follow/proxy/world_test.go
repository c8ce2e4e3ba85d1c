package proxy_test

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/failoverd/failoverd/internal/follow/proxy"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/testenv/freeport"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// backend is a server that greets as MySQL does, notes what it gets, and sends it back.
type backend struct {
	t        *testing.T
	name     string
	socket   net.Listener
	greeting []byte // none: it accepts and says nothing, as a frozen server does
	answer   func(net.Conn)

	mu    sync.Mutex
	got   []byte
	conns []net.Conn
}

func newBackend(t *testing.T, name string) *backend {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	b := &backend{t: t, name: name, socket: l, greeting: packet(name)}
	t.Cleanup(b.kill)
	return b
}

func packet(text string) []byte { return append([]byte{byte(len(text)), 0, 0, 0}, text...) }

func (b *backend) start() *backend {
	go func() {
		for {
			c, err := b.socket.Accept()
			if err != nil {
				return
			}
			b.mu.Lock()
			b.conns = append(b.conns, c)
			b.mu.Unlock()
			go b.talk(c)
		}
	}()
	return b
}

func (b *backend) talk(c net.Conn) {
	if len(b.greeting) == 0 {
		return
	}
	_, _ = c.Write(b.greeting)
	if b.answer != nil {
		b.answer(c)
		return
	}
	buffer := make([]byte, 1024)
	for {
		n, err := c.Read(buffer)
		b.mu.Lock()
		b.got = append(b.got, buffer[:n]...)
		b.mu.Unlock()
		if err != nil {
			_, _ = c.Write([]byte("bye")) // a half of the connection that was closed leaves the other open
			_ = c.Close()
			return
		}
		_, _ = c.Write(buffer[:n])
	}
}

func (b *backend) kill() {
	_ = b.socket.Close()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.conns {
		_ = c.Close()
	}
}

func (b *backend) received() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return string(b.got)
}

func (b *backend) connections() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.conns)
}

func (b *backend) server(zone string) publish.Server {
	at := b.socket.Addr().(*net.TCPAddr)
	return publish.Server{Host: at.IP.String(), Port: at.Port, Zone: zone}
}

// document has one product, shop.
func document(epoch uint64, writer *backend, readers ...publish.Server) *publish.Document {
	p := publish.Product{Epoch: epoch, Readers: readers}
	if writer != nil {
		s := writer.server("a")
		p.Writer = &s
	}
	return &publish.Document{Version: epoch, Products: map[string]publish.Product{"shop": p}}
}

func freeAddress(t *testing.T) string { return freeport.Address(t) }

// socketPath is short: the path of a socket has 103 bytes at most, and t.TempDir may be longer.
func socketPath(t *testing.T) string {
	dir, err := os.MkdirTemp("", "proxy")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	return filepath.Join(dir, "run", "mysqld.sock")
}

// network is that of a port or a socket.
func network(addr string) string {
	if filepath.IsAbs(addr) {
		return "unix"
	}
	return "tcp"
}

// newProxy listens for the writer and the readers.
func newProxy(t *testing.T, wait time.Duration) (*proxy.Proxy, proxy.Config) {
	return newProxyAt(t, freeAddress, wait)
}

func newProxyAt(t *testing.T, address func(*testing.T) string, wait time.Duration) (*proxy.Proxy, proxy.Config) {
	cfg := proxy.Config{Writer: address(t), Readers: address(t), Zone: "a", Wait: wait}
	level := hclog.Off
	if testing.Verbose() {
		level = hclog.Debug
	}
	p := proxy.New(cfg, hclog.New(&hclog.LoggerOptions{Level: level}))
	p.WaitForGreetings(time.Minute)
	t.Cleanup(p.Close)
	require.NoError(t, p.Listen(t.Context()))
	return p, cfg
}

func follow(t *testing.T, p *proxy.Proxy, d *publish.Document) {
	t.Helper()
	_, err := p.Follow(d)
	require.NoError(t, err)
}

// client is a connection through the proxy.
type client struct {
	t *testing.T
	net.Conn
}

func (c client) CloseWrite() error { return c.Conn.(interface{ CloseWrite() error }).CloseWrite() }

func connect(t *testing.T, addr string) client {
	t.Helper()
	c, err := (&net.Dialer{}).DialContext(context.Background(), network(addr), addr)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	require.NoError(t, c.SetDeadline(time.Now().Add(time.Minute)))
	return client{t, c}
}

// greeted returns the name of the server that greets.
func (c client) greeted() string {
	c.t.Helper()
	head := make([]byte, 4)
	_, err := io.ReadFull(c, head)
	require.NoError(c.t, err)
	text := make([]byte, int(head[0])+int(head[1])<<8)
	_, err = io.ReadFull(c, text)
	require.NoError(c.t, err)
	return string(text)
}

func (c client) says(text string) string {
	c.t.Helper()
	_, err := c.Write([]byte(text))
	require.NoError(c.t, err)
	answer := make([]byte, len(text))
	_, err = io.ReadFull(c, answer)
	require.NoError(c.t, err)
	return string(answer)
}

// cut says whether the connection is closed by now.
func (c client) cut() bool {
	_ = c.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	defer c.SetReadDeadline(time.Time{})
	_, err := c.Read(make([]byte, 1))
	timeout, ok := err.(net.Error)
	return err != nil && !(ok && timeout.Timeout())
}
