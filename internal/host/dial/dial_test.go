package dial

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var first, second = netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")

// reply is how the name servers answer: after a time, with an address or else an error.
type reply struct {
	ip    netip.Addr
	after time.Duration
}

// withDNS runs a test on a clock of its own. set changes the name servers' reply.
func withDNS(t *testing.T, test func(t *testing.T, c *cache, set func(reply))) {
	synctest.Test(t, func(t *testing.T) {
		var present atomic.Pointer[reply]
		test(t, newCache(func(_ context.Context, host string) ([]netip.Addr, error) {
			r := present.Load()
			select {
			case <-time.After(r.after):
			case <-t.Context().Done():
			}
			if !r.ip.IsValid() {
				return nil, &net.DNSError{Name: host, Err: "no such host"}
			}
			return []netip.Addr{r.ip}, nil
		}), func(r reply) { present.Store(&r) })
	})
}

func addressOf(t *testing.T, c *cache) netip.Addr {
	t.Helper()
	began := time.Now()
	ips, err := c.name("db1").addresses(t.Context())
	require.NoError(t, err)
	assert.LessOrEqual(t, time.Since(began), quickLookup)
	return ips[0]
}

func TestLastGoodAddressOutlastsAFaultOfDNSButIsNotConfirmed(t *testing.T) {
	for fault, r := range map[string]reply{"the name is gone": {}, "no name server answers": {after: 20 * time.Second}} {
		withDNS(t, func(t *testing.T, c *cache, set func(reply)) {
			set(reply{ip: first})
			require.NoError(t, c.name("db1").confirm(t.Context(), first))
			set(r)
			for _, pause := range []time.Duration{freshFor, time.Minute, forgetAfter / 2, forgetAfter / 2, forgetAfter / 2} {
				time.Sleep(pause)
				assert.Equal(t, first, addressOf(t, c), fault)
				assert.Error(t, c.name("db1").confirm(t.Context(), first), fault)
			}
			time.Sleep(2 * forgetAfter)
			assert.False(t, c.has("db1"), "nobody has asked for it")
		})
	}
}

func TestNameThatMovesIsFollowedAlsoWhileNobodyConnects(t *testing.T) {
	withDNS(t, func(t *testing.T, c *cache, set func(reply)) {
		set(reply{ip: first})
		addressOf(t, c)
		set(reply{ip: second})
		time.Sleep(freshFor)
		assert.Equal(t, second, addressOf(t, c))
		assert.Error(t, c.name("db1").confirm(t.Context(), first))

		set(reply{ip: first})
		time.Sleep(refreshEvery + time.Second)
		set(reply{})
		assert.Equal(t, first, addressOf(t, c))
	})
}

func TestLookupThatOutlastsItsCallerServesTheNext(t *testing.T) {
	withDNS(t, func(t *testing.T, c *cache, set func(reply)) {
		set(reply{first, 5 * time.Second}) // the first name server is down
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := c.name("db1").addresses(ctx)
		assert.ErrorAs(t, err, new(*net.DNSError))

		time.Sleep(7 * time.Second)
		assert.Equal(t, first, addressOf(t, c))
		assert.NoError(t, c.name("db1").confirm(t.Context(), first))
	})
}

func TestSecondAddressIsTriedWhenTheFirstRefusesOrIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused, accepted := errors.New("refused"), &net.TCPConn{}
		for silence, took := range map[time.Duration]time.Duration{0: 0, time.Hour: headStart} {
			connect := func(ctx context.Context, ip netip.Addr) (net.Conn, error) {
				if ip == second {
					return accepted, nil
				}
				select {
				case <-time.After(silence):
				case <-ctx.Done():
				}
				return nil, refused
			}
			began := time.Now()
			conn, err := connectFirst(t.Context(), []netip.Addr{first, second}, connect)
			require.NoError(t, err)
			assert.Same(t, accepted, conn)
			assert.Equal(t, took, time.Since(began))
			_, err = connectFirst(t.Context(), []netip.Addr{first, first}, connect)
			assert.ErrorIs(t, err, refused)
		}
	})
}
