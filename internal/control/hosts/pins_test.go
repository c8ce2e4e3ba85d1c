package hosts_test

import (
	"crypto/x509"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// keyed returns the chain of a certificate that no CA vouches for.
func keyed(key string) []*x509.Certificate {
	return []*x509.Certificate{{RawSubjectPublicKeyInfo: []byte(key)}}
}

// withPinned runs test with a leader that has pinned the key "first" for db3.
func withPinned(t *testing.T, test func(t *testing.T, c *certifying, addr string)) {
	synctest.Test(t, func(t *testing.T) {
		c, addr := newCertifying(t), apitest.Shop("shop").Servers[2].Addr()
		require.True(t, c.certs.Verify(addr, keyed("first")))
		c.certify()
		test(t, c, addr)
	})
}

func (c *certifying) report(guard, key, uuid string) api.CertificateReply {
	by, _ := c.guard(guard)
	ask := api.CertificateReport{UUID: uuid}
	if key != "" {
		ask.Pin = pki.Pin(keyed(key))
	}
	reply, err := c.service.Hosts.ReportCertificate(c.Context(), by, ask)
	require.NoError(c, err)
	return reply
}

func (c *certifying) refusals() summary.Problems {
	return c.service.Status(c.Context(), api.Filter{}).Problems.Of(summary.ServerUnverified)
}

func TestServerMustKeepItsFirstKeyAlsoUnderANewLeader(t *testing.T) {
	withPinned(t, func(t *testing.T, c *certifying, addr string) {
		c.newCA()
		c.certify()
		assert.True(t, c.certs.Requires(addr))
		for _, other := range [][]*x509.Certificate{keyed("stranger"), nil} {
			assert.False(t, c.certs.Verify(addr, other))
			c.certify()
			require.Len(t, c.refusals(), 1)
			assert.Equal(t, "failoverd tls unverify shop db3 --reason TEXT", c.refusals()[0].Remedy.Command)
		}
		assert.Nil(t, c.renewalOf("db3"), "it has kept MySQL's own certificate")
		assert.True(t, c.certs.Verify(addr, keyed("first")))
		assert.Empty(t, c.refusals())
		assert.Contains(t, c.service.Hosts.Pins(ada), api.ServerPin{Product: "shop", Server: "db3", Addr: addr, Pin: pki.Pin(keyed("first"))})
		assert.Empty(t, c.service.Hosts.Pins(requests.Caller{Identity: pki.Identity{Products: []string{"wiki"}}}))
	})
}

func TestServerThatHasGoneIsNotSaidToOfferNoTLS(t *testing.T) {
	withPinned(t, func(t *testing.T, c *certifying, addr string) {
		assert.False(t, c.certs.Verify(addr, nil))
		require.Len(t, c.refusals(), 1)

		c.Clock = c.Clock.Add(10 * time.Second)

		assert.Empty(t, c.refusals())
	})
}

func TestNewKeyIsAcceptedOnlyIfTheServersOwnGuardFindsItToo(t *testing.T) {
	withPinned(t, func(t *testing.T, c *certifying, addr string) {
		assert.False(t, c.report("db3", "", "").Wanted)
		c.report("db3", "copy", "")
		assert.True(t, c.certs.Verify(addr, keyed("first")), "a copy of the host changes nothing")

		began := time.Now()
		time.AfterFunc(time.Second, func() { c.certs.Verify(addr, keyed("second")) })
		assert.True(t, c.report("db3", "", "a new data directory").Wanted)
		assert.Equal(t, time.Second, time.Since(began), "the refusal ends the guard's wait")
		assert.True(t, c.report("db3", "first", "").Wanted)
		c.report("db2", "second", "")
		_, err := c.service.Hosts.ReportCertificate(t.Context(), requests.Caller{Actor: "db3"},
			api.CertificateReport{Pin: pki.Pin(keyed("second"))})
		assert.Error(t, err, "no guard")
		assert.False(t, c.certs.Verify(addr, keyed("second")))

		assert.False(t, c.report("db3", "second", "").Wanted)
		assert.True(t, c.certs.Verify(addr, keyed("second")))
		assert.False(t, c.certs.Verify(addr, keyed("first")))
		history := c.State().History
		assert.Equal(t, journal.CertificateAccepted, history[len(history)-1].What)

		assert.False(t, c.certs.Verify(addr, nil))
		assert.False(t, c.report("db3", "", "").Wanted, "only a person accepts a server without TLS")
	})
}

func TestLostCertificateOfTheInstallationIsAcceptedAndStillRenewed(t *testing.T) {
	withPinned(t, func(t *testing.T, c *certifying, addr string) {
		require.True(t, c.certs.Verify(addr, c.serverChain(apitest.Shop("shop").Servers[2])))
		c.certify()
		assert.False(t, c.certs.Verify(addr, keyed("first")), "the pin has followed")
		assert.False(t, c.report("db3", "", "a new data directory").Wanted, "that gets its keys before its clone")
		c.report("db3", "first", "")
		assert.True(t, c.certs.Verify(addr, keyed("first")))
		assert.NotNil(t, c.renewalOf("db3"))
		c.keepsAnother("db3")
		assert.Nil(t, c.renewalOf("db3"))
		assert.False(t, c.certs.Verify(addr, keyed("stranger")))
	})
}

func TestOperatorAcceptsOneKeyOfAServerOrOfAPeersHost(t *testing.T) {
	withPinned(t, func(t *testing.T, c *certifying, addr string) {
		const peer = "db1.eu:3306"
		site := topology.Site{Name: "us", Role: topology.SiteWriting, Peer: topology.Peer{Name: "eu", Hosts: []string{peer}}}
		c.Must(journal.Command{Peer: &journal.SetPeer{Product: "shop", Site: &site}})
		require.True(t, c.certs.Verify(peer, keyed("first")))
		c.certify()
		for name, addr := range map[string]string{"db3": addr, peer: peer} {
			require.False(t, c.certs.Verify(addr, keyed("second")))
			require.Len(t, c.refusals(), 1)
			assert.Contains(t, c.refusals()[0].Remedy.Command, "shop "+name)
			for range 2 {
				require.NoError(t, c.service.Hosts.Unverify(t.Context(), ada, "shop", api.UnverifyRequest{Server: name, Reason: "renewed"}))
			}
			assert.False(t, c.certs.Verify(addr, keyed("stranger")))
			assert.True(t, c.certs.Verify(addr, keyed("second")))
		}
		c.certs.ByCA = true
		assert.False(t, c.certs.Verify(peer, keyed("third")), "mysql.ca says nothing about the peer")
	})
}

func TestPinFollowsWhereACAVerifies(t *testing.T) {
	withPinned(t, func(t *testing.T, c *certifying, addr string) {
		c.certs.ByCA = true
		assert.True(t, c.certs.Verify(addr, keyed("second")))
		c.certify()
		assert.Equal(t, pki.Pin(keyed("second")), c.State().Pins[addr])
	})
}

func TestEnrollmentPinsBeforeTheFirstLogin(t *testing.T) {
	withPinned(t, func(t *testing.T, c *certifying, db3 string) {
		enroll := func(name, product, address string) {
			ask := c.request(name, product, journal.DatabaseHost)
			ask.Address = address
			key := pki.KeyID(leafOf(t, c.mustEnroll(ask).Certificates[pki.RoleGuard]).PublicKey)
			_, _ = c.service.Hosts.EnrollServer(t.Context(), requests.Caller{Identity: pki.Identity{Key: key}},
				api.EnrollServerRequest{Port: 3306, Pin: pki.Pin(keyed("found"))})
		}
		enroll("wiki1", "wiki", "wiki1.example.net")
		c.AddShop("other") // changes the inventory, in which wiki is not yet
		assert.False(t, c.certs.Verify("wiki1.example.net:3306", keyed("stranger")))
		assert.True(t, c.certs.Verify("wiki1.example.net:3306", keyed("found")))

		c.Must(journal.Command{Inventory: &journal.SetInventory{Remove: []string{"other"}}})
		enroll("db3", "shop", apitest.Shop("shop").Servers[2].Host)
		c.certify()
		assert.False(t, c.certs.Verify(db3, keyed("first")), "the machine that was replaced")
		assert.True(t, c.certs.Verify(db3, keyed("found")))
	})
}
