package haproxy_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/follow/haproxy"
	"github.com/failoverd/failoverd/internal/publish"
)

var (
	_ follow.Holder = (*haproxy.Config)(nil)
	_ follow.Mover  = (*haproxy.Config)(nil)
)

// writing is the config of an epoch.
func writing(epoch uint64, writer publish.Server) *publish.Document {
	return &publish.Document{Products: map[string]publish.Product{"shop": {Epoch: epoch, Writer: &writer}}}
}

func mustSync(t testing.TB, c *haproxy.Config, d *publish.Document) (changes []string) {
	t.Helper()
	changes, err := c.Sync(t.Context(), d, false)
	require.NoError(t, err)
	return changes
}

func mustHold(t *testing.T, c *haproxy.Config, d *publish.Document) (release func(context.Context) error) {
	t.Helper()
	release, err := c.Hold(t.Context(), d, "shop")
	require.NoError(t, err)
	require.NotNil(t, release)
	return release
}

// waiting connects a client, and checks that it is neither served nor refused while HAProxy tries twice.
func waiting(t *testing.T, address string) client {
	t.Helper()
	c := dial(t, address)
	require.NoError(t, c.conn.SetDeadline(time.Now().Add(300*time.Millisecond)))
	_, err := c.conn.Read(make([]byte, 1))
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	require.NoError(t, c.conn.SetDeadline(time.Now().Add(backendTimeout)))
	return c
}

func TestClientsPausedForSwitchoverWaitForNewWriter(t *testing.T) {
	t.Parallel()
	p := startProxy(t)
	db1, db2 := startServer(t, "db1"), startServer(t, "db2")
	mustSync(t, p.place, writing(1, db1))
	busy := connect(t, p.writes)

	limited, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	release, err := p.place.Hold(limited, writing(1, db1), "shop")
	assert.ErrorContains(t, err, "still has 1 connections, server shop_rw/writer")
	assert.Empty(t, mustSync(t, p.place, writing(1, db1)))
	assert.Empty(t, mustSync(t, p.another(), writing(1, db1)))
	newcomer := waiting(t, p.writes)
	assert.Equal(t, "db1", connect(t, p.reads).server, "reads go on")
	busy.leave()
	releaseOther := mustHold(t, p.another(), writing(1, db1))

	_, err = p.place.Move(t.Context(), writing(2, db2), []string{"shop", "of another target"})
	require.NoError(t, err)
	require.NoError(t, release(t.Context()))
	newcomer = newcomer.greeted()
	assert.Equal(t, "db2", newcomer.server)

	_, err = p.another().Sync(t.Context(), writing(1, db1), false)
	assert.ErrorContains(t, err, "backend shop_rw is at epoch 2, and this config is from epoch 1")
	require.NoError(t, releaseOther(t.Context()))
	assert.Equal(t, "db2", connect(t, p.writes).server, "a follower that is behind moves nothing back")
	assert.Equal(t, "db2", connect(t, p.reads).server)
}

func TestReleasingSwitchoverHoldUndoesNoOtherChange(t *testing.T) {
	t.Parallel()
	p := startProxy(t)
	db1 := startServer(t, "db1")
	d := writing(1, db1)
	mustSync(t, p.place, d)
	p.tell("set weight shop_rw/writer 7")
	release := mustHold(t, p.place, d)
	newcomer := waiting(t, p.writes)
	require.NoError(t, release(t.Context()))
	newcomer = newcomer.greeted()
	assert.Equal(t, "db1", newcomer.server)
	assert.Equal(t, "7 (initial 1)", p.tell("get weight shop_rw/writer"))
	newcomer.leave()

	require.Eventually(t, func() bool {
		_, err := p.place.Sync(t.Context(), d, false)
		return err == nil && strings.Contains(p.tell("show stat shop_rw 4 2"), ",MAINT,")
	}, backendTimeout, 100*time.Millisecond, "a visit closes the hold line")

	p.tell("set weight shop_rw/writer 0")
	release, err := p.place.Hold(t.Context(), d, "shop")
	require.NoError(t, err)
	assert.Nil(t, release)
	mustSync(t, p.place, writing(1, startServer(t, "db2")))
	mustSync(t, p.place, d)
	assert.Equal(t, "0 (initial 1)", p.tell("get weight shop_rw/writer"), "a person's 0 stays")

	p.tell("set weight shop_rw/writer 1")
	release = mustHold(t, p.place, d)
	mustSync(t, p.place, &publish.Document{Products: map[string]publish.Product{"shop": {Epoch: 1}}})
	require.NoError(t, release(t.Context()))
	waiting(t, p.writes) // a master that was closed meanwhile stays closed
}

func TestSwitchoverHoldExpiresAfterFollowerIsKilled(t *testing.T) {
	t.Parallel()
	saved := filepath.Join(t.TempDir(), "state")
	p := startProxy(t, "hard-stop-after 10s", "server-state-file "+saved, "mode tcp", "mode tcp\n    load-server-state-from-file global")
	db1, db2 := startServer(t, "db1"), startServer(t, "db2")
	mustSync(t, p.place, writing(1, db1))
	mustHold(t, p.place, writing(1, db1))
	mustSync(t, p.another(), writing(2, db2))
	moved := connect(t, p.writes)
	assert.Equal(t, "db2", moved.server, "at once when the writer moves")
	moved.leave()

	mustHold(t, p.place, writing(2, db2))
	// A state file makes the hold 10 s old without a wait: srv_time_since_last_change is the sixth column after the name.
	older := regexp.MustCompile(`( hold(?: \S+){5}) \d+`).ReplaceAllString(p.tell("show servers state"), "$1 10")
	require.NoError(t, os.WriteFile(saved, []byte(older+"\n"), 0o600))
	p.program.Kill()
	p.start()
	newcomer := waiting(t, p.writes)
	changes := mustSync(t, p.another(), writing(2, db2))
	assert.Equal(t, []string{"backend shop_rw holds no clients any more: no follower had released them"}, changes)
	assert.Equal(t, "db2", newcomer.greeted().server)
}

func TestBackendThatCannotPauseClientsStillSwitchesWriter(t *testing.T) {
	t.Parallel()
	p := startProxy(t, "server hold 127.0.0.1:1 backup disabled", "", "timeout connect 250ms", "", "retries 40\n    option redispatch 1", "")
	db1, db2 := startServer(t, "db1"), startServer(t, "db2")
	mustSync(t, p.place, writing(1, db1))
	release, err := p.place.Hold(t.Context(), writing(1, db1), "shop")
	assert.Nil(t, release)
	assert.ErrorContains(t, err, `backend shop_rw cannot hold clients: add these lines to it, and reload HAProxy: "timeout connect 250ms"`)
	_, err = p.place.Hold(t.Context(), writing(1, db1), "shop")
	assert.NoError(t, err, "it is said once")
	old := connect(t, p.writes)
	assert.Equal(t, "db1", old.server)
	mustSync(t, p.place, writing(2, db2))
	assert.True(t, old.cut())
	assert.Equal(t, "db2", connect(t, p.writes).server)
}

func TestNoClientIsRefusedOrDisconnectedWithConcurrentFollowers(t *testing.T) {
	t.Parallel()
	p := startProxy(t, "timeout connect 250ms", "timeout connect 5ms", "retries 40", "retries 9999")
	servers := []publish.Server{startServer(t, "0"), startServer(t, "1")}
	mustSync(t, p.place, writing(0, servers[0]))
	followers := []*haproxy.Config{p.place, p.another()}
	for epoch := range uint64(15) {
		var releases []func(context.Context) error
		for _, f := range followers {
			releases = append(releases, mustHold(t, f, writing(epoch, servers[epoch%2])))
		}
		var clients []client
		for range 5 {
			clients = append(clients, dial(t, p.writes))
		}
		var moving sync.WaitGroup
		for i, f := range followers {
			moving.Go(func() {
				_, err := f.Sync(t.Context(), writing(epoch+1, servers[(epoch+1)%2]), false)
				assert.NoError(t, errors.Join(err, releases[i](t.Context())))
			})
		}
		moving.Wait()
		for _, c := range clients {
			require.Equal(t, fmt.Sprint((epoch+1)%2), c.greeted().server, "epoch %d", epoch)
			require.True(t, c.leave(), "epoch %d", epoch)
		}
	}
}

// overtaken returns a follower of p whose first read coincides with another follower's sync. That sync's command arrives 50 ms later, or
// right after the follower has begun a hold, if that is sooner.
func overtaken(t *testing.T, p *proxy, command string) *haproxy.Config {
	follower := p.another()
	follower.Socket += ".relay"
	listener, err := net.Listen("unix", follower.Socket)
	require.NoError(t, err)
	var relaying sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); relaying.Wait() })
	relaying.Go(func() {
		firstRead := sync.OnceValue(time.Now)
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			line, _ := bufio.NewReader(conn).ReadString('\n')
			line = strings.TrimSpace(line)
			switch late := time.Since(firstRead()) < 50*time.Millisecond; {
			case !strings.HasSuffix(line, "weight 0%"):
			case late:
				line += ";" + command
			default:
				line = command + ";" + line
			}
			_, _ = fmt.Fprintln(conn, p.tell(line))
			_ = conn.Close()
		}
	})
	return follower
}

func TestClientsWaitWhenAnotherFollowerStillCleansUpAfterTheLastSwitchover(t *testing.T) {
	t.Parallel()
	const cleanUp = "set server shop_rw/hold state maint"
	twoSecondsOld := regexp.MustCompile(` hold(?: \S+){5} ([2-9]|\d\d+) `)
	for name, before := range map[string]func(*proxy){
		"the hold server is still enabled": func(p *proxy) {
			require.Eventually(p.t, func() bool { return twoSecondsOld.MatchString(p.tell("show servers state shop_rw")) }, backendTimeout, tick)
		},
		"the hold server was just disabled": func(p *proxy) { p.tell(cleanUp) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startProxy(t)
			d := writing(2, startServer(t, "db2"))
			mustSync(t, p.place, writing(1, startServer(t, "db1")))
			mustSync(t, p.place, d)
			follower := overtaken(t, p, cleanUp)
			before(p)

			release := mustHold(t, follower, d)

			newcomer := waiting(t, p.writes)
			require.NoError(t, release(t.Context()))
			assert.Equal(t, "db2", newcomer.greeted().server)
		})
	}
}
