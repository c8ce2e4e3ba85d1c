package cluster

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/test/memnet"
)

// A heartbeat of a term far ahead would replace any leader, so only a watcher may be able to send one.
func TestRaftListenerAcceptsOnlyWatcherCertificates(t *testing.T) {
	run := func(name string, test func(t *testing.T, c *trio, addr string)) {
		t.Run(name, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				c := newTrio(t, "a")
				test(t, c, c.leader().cfg.Advertise)
			})
		})
	}
	for _, role := range []string{pki.RoleFollower, pki.RoleOperator, pki.RoleDump} {
		run(role, func(t *testing.T, c *trio, addr string) {
			_, client := c.tls("intruder-"+role, role)
			_, err := io.ReadAll(dialTLS(t, addr, client))
			assert.ErrorContains(t, err, "remote error: tls")
		})
	}
	run("no certificate", func(t *testing.T, c *trio, addr string) {
		_, client := c.tls("w", pki.RoleWatcher)
		_, err := io.ReadAll(dialTLS(t, addr, &tls.Config{RootCAs: client.RootCAs}))
		assert.ErrorContains(t, err, "remote error: tls")
	})
	run("a client of the API is told that the port is wrong", func(t *testing.T, c *trio, addr string) {
		_, operator := c.tls("alice", pki.RoleOperator)
		client, err := api.NewClient([]string{addr}, operator)
		require.NoError(t, err)
		client.RetryFor = 0
		_, err = client.Resume(t.Context(), "shop")
		assert.ErrorIs(t, err, api.ErrUnreachable, "so the next endpoint is asked")
		assert.ErrorContains(t, err, "is it the Raft port?")
	})
	run("plaintext", func(t *testing.T, c *trio, addr string) {
		conn, err := dial.Dialer{}.DialContext(t.Context(), "tcp", addr)
		require.NoError(t, err)
		defer conn.Close()
		_, err = conn.Write([]byte("\x00 a heartbeat without TLS"))
		require.NoError(t, err)
		require.NoError(t, conn.SetDeadline(time.Now().Add(timeout)))
		answer, err := io.ReadAll(conn)
		if ne, ok := err.(net.Error); ok {
			assert.False(t, ne.Timeout(), "the connection was kept")
		}
		assert.LessOrEqual(t, len(answer), 7, "at most a TLS alert comes back")
	})
	run("a watcher", func(t *testing.T, c *trio, addr string) {
		_, client := c.tls("other", pki.RoleWatcher)
		conn := dialTLS(t, addr, client)
		require.NoError(t, conn.Handshake())
		require.NoError(t, conn.SetReadDeadline(time.Now().Add(100*time.Millisecond)))
		_, err := conn.Read(make([]byte, 1))
		var netErr net.Error
		require.ErrorAs(t, err, &netErr)
		assert.True(t, netErr.Timeout(), "it is let in and waited for")
	})
}

func dialTLS(t *testing.T, addr string, config *tls.Config) *tls.Conn {
	conn, err := dial.Dialer{}.DialContext(t.Context(), "tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	config.ServerName = memnet.Host
	return tls.Client(conn, config)
}

func TestDialRejectsImpostorAtPeerAddress(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		c := newTrio(t, "a")
		server, _ := c.tls("web", pki.RoleFollower)
		l := tls.NewListener(memnet.Listen(t), server)
		go func() {
			for {
				conn, err := l.Accept()
				if err != nil {
					return
				}
				_ = conn.(*tls.Conn).Handshake()
				conn.Close()
			}
		}()
		err := c.leader().Join(within(t, timeout), "web", l.Addr().String())
		assert.ErrorContains(t, err, `role "follower"`)
		assert.Len(t, c.leader().Peers(), 1)
	})
}
