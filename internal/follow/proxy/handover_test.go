package proxy_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/proxy"
)

// handOver stops a proxy, and returns the function that starts the next.
func handOver(t *testing.T, p *proxy.Proxy, cfg proxy.Config) func() *proxy.Proxy {
	h := proxy.NewHandover()
	p.HandOver(h)
	state, files, err := h.Encode()
	require.NoError(t, err)
	return func() *proxy.Proxy {
		h, err := proxy.DecodeHandover(state, files)
		require.NoError(t, err)
		defer h.Close()
		next := proxy.New(cfg, hclog.NewNullLogger())
		t.Cleanup(next.Close)
		require.NoError(t, next.TakeOver(h))
		require.NoError(t, next.Listen(t.Context()))
		return next
	}
}

func TestProxyRestartKeepsPortsAndSessions(t *testing.T) {
	atPortAndSocket(t, func(t *testing.T, address func(*testing.T) string) {
		db1 := newMaster(t, "db1")
		p, cfg := newProxyAt(t, address, time.Minute)
		follow(t, p, document(1, db1))
		open, encrypted := login(t, cfg.Writer, inClear), login(t, cfg.Writer, withTLS)
		open.run("BEGIN")
		start := handOver(t, p, cfg)
		between := connect(t, cfg.Writer)
		open.send("INSERT")
		start = handOver(t, start(), cfg) // the second process stops before its first config
		p = start()
		assert.True(t, open.silent(), "the master may have changed")
		follow(t, p, document(1, db1))
		open.ok()
		assert.Contains(t, p.Positions(), proxy.InTransaction)
		encrypted.run("SELECT")
		open.run("COMMIT")
		assert.Equal(t, "\x0adb1", between.greeted())
		assert.Contains(t, p.Positions(), proxy.BetweenWork)
		assert.Equal(t, "BEGIN;INSERT;SELECT;COMMIT;", db1.received())
	})
}

func TestRestartedProxySendsNothingToReplacedMaster(t *testing.T) {
	db1 := newMaster(t, "db1")
	p, cfg := newProxy(t, time.Minute)
	follow(t, p, document(1, db1))
	c := login(t, cfg.Writer, inClear)
	start := handOver(t, p, cfg)
	c.send("INSERT")
	restarted := start()
	assert.Never(t, func() bool { return db1.received() != "" }, 200*time.Millisecond, 10*time.Millisecond, "before its first config")
	follow(t, restarted, document(2, newMaster(t, "db2")))
	c.closed()
	assert.Empty(t, db1.received())
}

func TestInheritedSessionsAreClosedIfNoConfigArrives(t *testing.T) {
	p, cfg := newProxy(t, time.Minute)
	follow(t, p, document(1, newMaster(t, "db1")))
	c := login(t, cfg.Writer, inClear)
	cfg.Wait = 50 * time.Millisecond
	handOver(t, p, cfg)()
	c.closed()
}

func TestRestartClosesInheritedConnectionsIfStateFormatIsUnknown(t *testing.T) {
	p, cfg := newProxy(t, time.Minute)
	follow(t, p, document(1, newMaster(t, "db1")))
	c := login(t, cfg.Writer, inClear)
	h := proxy.NewHandover()
	p.HandOver(h)
	h.Format++
	state, files, err := h.Encode()
	require.NoError(t, err)
	h, err = proxy.DecodeHandover(state, files)
	require.ErrorContains(t, err, "format 2")
	assert.Empty(t, h.Ports)
	h.Close()
	c.closed()
}

func TestRestartLosesNoBytesWhenSocketBuffersAreFull(t *testing.T) {
	data := make([]byte, 48<<20) // more than the kernel's buffers hold
	_, _ = rand.Read(data)
	db1 := newBackend(t, "db1")
	db1.answer = func(c net.Conn) { _, _ = io.Copy(c, c) }
	p, cfg := newProxy(t, time.Minute)
	follow(t, p, document(1, db1.start()))
	c := connect(t, cfg.Writer)
	c.greeted()
	require.NoError(t, c.SetDeadline(time.Now().Add(2*time.Minute)))
	go func() { _, _ = c.Write(data) }()
	for i := 0; i < len(data); i += 4 << 20 {
		got := make([]byte, 4<<20)
		_, err := io.ReadFull(c, got)
		require.NoError(t, err)
		require.True(t, bytes.Equal(data[i:i+len(got)], got), "at %d", i)
		assert.Equal(t, "db1", connect(t, cfg.Writer).greeted())
		p = handOver(t, p, cfg)()
		follow(t, p, document(1, db1))
	}
}

func TestShutdownWaitsForTransactionAndKeepsServing(t *testing.T) {
	atPortAndSocket(t, func(t *testing.T, address func(*testing.T) string) {
		db1 := newMaster(t, "db1")
		p, cfg := newProxyAt(t, address, time.Minute)
		follow(t, p, document(1, db1))
		open := login(t, cfg.Writer, inClear)
		open.run("BEGIN")
		p.Age(time.Minute)
		other, otherCfg := newProxyAt(t, address, time.Minute)
		follow(t, other, document(1, db1))
		finishing := &holding{t: t, done: make(chan struct{})}
		go func() {
			defer close(finishing.done)
			proxy.AwaitOpenWork(other, p)
			finishing.err = errors.Join(other.Finish(false), p.Finish(false))
		}()
		finishing.waits()
		require.NoError(t, login(t, cfg.Writer, inClear).Close())
		require.NoError(t, login(t, otherCfg.Writer, inClear).Close())
		open.run("INSERT", "COMMIT")
		require.NoError(t, finishing.drained())
		open.closed()
	})
}

func TestShutdownWaitsForSwitchover(t *testing.T) {
	db1 := newMaster(t, "db1")
	p, _ := newProxy(t, time.Minute)
	follow(t, p, document(1, db1))
	h := hold(t, p, document(1, db1))
	require.NoError(t, h.drained())
	stopping := &holding{t: t, done: make(chan struct{})}
	go func() {
		defer close(stopping.done)
		proxy.AwaitOpenWork(p)
	}()
	stopping.waits()
	h.end()
	require.NoError(t, stopping.drained())
}
