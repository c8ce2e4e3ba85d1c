package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/freeport"
)

// world is a MySQL server and the ways to it.
type world struct {
	dir   string
	chain *testenv.Chain
	ways  []*way
}

// way is an address that leads to the server.
type way struct {
	name, addr string
	program    *testenv.Program // nil for the server itself
}

func newWorld(ctx context.Context, binaries []string) (*world, error) {
	dir, err := os.MkdirTemp("", "failoverd-bench-")
	if err != nil {
		return nil, err
	}
	w := &world{dir: dir}
	if err := w.build(ctx, binaries); err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

func (w *world) build(ctx context.Context, binaries []string) (err error) {
	if w.chain, err = testenv.NewChain(ctx, testenv.Options{Dir: filepath.Join(w.dir, "chain"), Relaxed: true, Progress: harness.Say,
		Config: []string{"max_connections=1000"}, Servers: []testenv.ServerSpec{{Name: "db1", Seat: testenv.Master}}}); err != nil {
		return err
	}
	server := w.chain.Servers[0]
	w.ways = []*way{{name: "direct", addr: server.Addr()}, {name: "HAProxy"}}
	for _, binary := range binaries {
		w.ways = append(w.ways, &way{name: binary})
	}
	addrs, err := freeport.Addresses(len(w.ways) - 1)
	if err != nil {
		return err
	}
	for i, way := range w.ways[1:] {
		way.addr = addrs[i]
	}
	if err := w.startHAProxy(ctx, w.ways[1], server.Addr()); err != nil {
		return err
	}
	for _, way := range w.ours() {
		if way.program, err = w.startFollower(way.name, way.addr); err != nil {
			return err
		}
	}
	for _, way := range w.ways {
		if err := awaitPort(ctx, way.addr); err != nil {
			if way.program != nil {
				err = fmt.Errorf("%w: %s", err, way.program.Output())
			}
			return fmt.Errorf("%s: %w", way.name, err)
		}
	}
	return nil
}

// ours are the ways through failoverd. They come after the direct one and HAProxy.
func (w *world) ours() []*way { return w.ways[2:] }

// startHAProxy has it do what the proxy does, and nothing more: no log and no checks.
func (w *world) startHAProxy(ctx context.Context, way *way, to string) error {
	tools, err := testenv.FindTools(ctx, "haproxy", harness.Say, "haproxy")
	if err != nil {
		return err
	}
	path, err := tools.Path("haproxy")
	if err != nil {
		return err
	}
	config := filepath.Join(w.dir, "haproxy.cfg")
	text := fmt.Sprintf("defaults\n mode tcp\n timeout connect 10s\n timeout client 1h\n timeout server 1h\nlisten shop\n bind %s\n"+
		" server db1 %s\n", way.addr, to)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		return err
	}
	way.program, err = testenv.StartProgram("haproxy", filepath.Join(w.dir, "haproxy.log"), "/usr/bin/env",
		append(tools.Env, path, "-db", "-f", config)...)
	return err
}

// startFollower starts one with a proxy at each address. It reads a config from a directory, once a second.
func (w *world) startFollower(binary string, addrs ...string) (*testenv.Program, error) {
	to := publish.Server{Host: w.chain.Servers[0].Host, Port: w.chain.Servers[0].Port}
	key, err := publish.GenerateKey()
	if err != nil {
		return nil, err
	}
	public, err := key.Public().PEM()
	if err != nil {
		return nil, err
	}
	head, err := key.Seal(publish.Document{Version: 1, GeneratedAt: time.Now(), Zones: []string{}, Products: map[string]publish.Product{
		"shop": {Epoch: 1, State: "healthy", Writer: &to, Readers: []publish.Server{}}}})
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(w.dir, "follow-")
	if err != nil {
		return nil, err
	}
	config, store := filepath.Join(dir, "follow.yaml"), filepath.Join(dir, "store")
	if err := os.Mkdir(store, 0o755); err != nil {
		return nil, err
	}
	for path, content := range map[string][]byte{
		filepath.Join(store, publish.HeadKey): head.Bytes, filepath.Join(dir, "publish.pub"): public,
		config: fmt.Appendf(nil, "store: file://%s\npublicKeys: [%s]\n", store, filepath.Join(dir, "publish.pub")),
	} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return nil, err
		}
	}
	if binary, err = filepath.Abs(binary); err != nil {
		return nil, err
	}
	args := []string{"follow", "--config", config}
	for _, addr := range addrs {
		args = append(args, "--proxy", addr)
	}
	return testenv.StartProgram("proxy", filepath.Join(dir, "log"), binary, args...)
}

func (w *world) close() {
	for _, way := range w.ways {
		if way.program != nil {
			way.program.Kill()
		}
	}
	if w.chain != nil {
		_ = w.chain.Close()
	}
	_ = os.RemoveAll(w.dir)
}

// awaitPort waits until a server greets there.
func awaitPort(ctx context.Context, addr string) error {
	for range 200 {
		c, err := net.Dial("tcp", addr)
		if err == nil {
			_ = c.SetDeadline(time.Now().Add(time.Second))
			_, err = c.Read(make([]byte, 1))
			_ = c.Close()
		}
		if err == nil {
			return nil
		}
		if err := testenv.Pause(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	return errors.New("no server greets there")
}
