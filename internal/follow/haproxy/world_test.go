package haproxy_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/failoverd/failoverd/internal/follow/haproxy"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/freeport"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// proxy is a real HAProxy with the example of deploy/, at ports of its own.
type proxy struct {
	t              testing.TB
	program        *testenv.Program
	place          *haproxy.Config
	config         string // the path of its file
	writes, reads  string // where its clients connect
	path, log, env string
}

// startProxy replaces pairs of texts in the example.
func startProxy(t testing.TB, change ...string) *proxy {
	t.Helper()
	p := newProxy(t)
	p.run(p.example(change...))
	return p
}

func newProxy(t testing.TB) *proxy {
	t.Helper()
	if testing.Short() {
		t.Skip("needs HAProxy")
	}
	tools, err := testenv.FindTools(t.Context(), "haproxy", func(s string) { t.Log(s) }, "haproxy")
	if err != nil {
		t.Skip("no HAProxy: ", err)
	}
	path, err := tools.Path("haproxy")
	require.NoError(t, err)
	dir, err := os.MkdirTemp("", "haproxy") // t.TempDir is too long for the path of a socket
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	p := &proxy{t: t, path: path, env: tools.Env[0], config: filepath.Join(dir, "haproxy.cfg"), log: filepath.Join(dir, "log"),
		writes: freeport.Address(t), reads: freeport.Address(t),
		place: &haproxy.Config{Socket: filepath.Join(dir, "admin.sock"),
			Products: map[string]haproxy.Backends{"shop": {Writer: "shop_rw", Readers: "shop_ro"}}}}
	return p
}

func (p *proxy) example(change ...string) string {
	p.t.Helper()
	example, err := os.ReadFile("../../../deploy/haproxy.cfg")
	require.NoError(p.t, err)
	return strings.NewReplacer(append(change, "/run/haproxy/admin.sock", p.place.Socket, "127.0.0.1:3306", p.writes,
		"127.0.0.1:3307", p.reads)...).Replace(string(example))
}

func (p *proxy) run(config string) {
	p.t.Helper()
	require.NoError(p.t, os.WriteFile(p.config, []byte(config), 0o600))
	p.start()
	p.t.Cleanup(func() { p.program.Kill() })
}

// tell runs a command as a person does.
func (p *proxy) tell(command string) string {
	p.t.Helper()
	conn, err := net.Dial("unix", p.place.Socket)
	require.NoError(p.t, err)
	defer conn.Close()
	_, err = fmt.Fprintln(conn, command)
	require.NoError(p.t, err)
	answer, err := io.ReadAll(conn)
	require.NoError(p.t, err)
	return strings.TrimSpace(string(answer))
}

// another is a second follower of the same HAProxy, or the first one after a restart.
func (p *proxy) another() *haproxy.Config {
	return &haproxy.Config{Socket: p.place.Socket, Products: p.place.Products}
}

// start runs HAProxy and returns when it answers.
func (p *proxy) start(args ...string) {
	p.t.Helper()
	var err error
	p.program, err = testenv.StartProgram("haproxy", p.log, "/usr/bin/env", append([]string{p.env, p.path, "-db", "-f", p.config}, args...)...)
	require.NoError(p.t, err)
	require.Eventually(p.t, func() bool {
		conn, err := net.Dial("unix", p.place.Socket)
		if err != nil {
			return false
		}
		return conn.Close() == nil
	}, backendTimeout, tick, "HAProxy says: %s", p.program.Output())
}

// startServer stands for a MySQL server: it says its name to each client and keeps the connection.
func startServer(t testing.TB, name string) publish.Server {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var serving sync.WaitGroup
	ended := make(chan struct{})
	t.Cleanup(func() { close(ended); _ = listener.Close(); serving.Wait() })
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer conn.Close()
				defer context.AfterFunc(t.Context(), func() { _ = conn.Close() })()
				_, _ = fmt.Fprintln(conn, name)
				if _, err := conn.Read(make([]byte, 1)); err != nil { // a client that says something is done
					<-ended
					return
				}
				_, _ = io.WriteString(conn, "bye")
			})
		}
	})
	return publish.Server{Host: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port}
}

// client is a connection through HAProxy.
type client struct {
	conn   net.Conn
	server string // whom it reached, "" when nobody
}

func connect(t testing.TB, address string) client {
	t.Helper()
	return dial(t, address).greeted()
}

// dial does not wait for a server.
func dial(t testing.TB, address string) client {
	t.Helper()
	network := "tcp"
	if filepath.IsAbs(address) {
		network = "unix"
	}
	conn, err := net.Dial(network, address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(backendTimeout)))
	return client{conn: conn}
}

func (c client) greeted() client {
	name, _ := bufio.NewReader(c.conn).ReadString('\n') // HAProxy closes it when there is nobody
	return client{c.conn, strings.TrimSpace(name)}
}

// leave ends the connection from both sides, and says whether it was whole until then.
func (c client) leave() bool {
	defer c.conn.Close()
	_, _ = c.conn.Write([]byte{0})
	rest, _ := io.ReadAll(c.conn)
	return string(rest) == "bye"
}

// cut waits until HAProxy has closed the connection.
func (c client) cut() bool {
	_, err := c.conn.Read(make([]byte, 1))
	return err != nil && !os.IsTimeout(err)
}

func document(writer *publish.Server, readers ...publish.Server) *publish.Document {
	return &publish.Document{Products: map[string]publish.Product{"shop": {Writer: writer, Readers: readers}}}
}

const (
	backendTimeout = 20 * time.Second
	tick           = 5 * time.Millisecond
)
