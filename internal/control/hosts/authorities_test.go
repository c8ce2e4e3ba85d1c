package hosts_test

import (
	"context"
	"crypto/x509"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

func chainBy(certs ...*testenv.Certificate) (chain []*x509.Certificate) {
	for _, cert := range certs {
		chain = append(chain, cert.Certificate)
	}
	return chain
}

func selfMade() []*x509.Certificate {
	ca := testenv.NewCA("MySQL_Server_Auto_Generated_CA_Certificate", nil)
	return chainBy(ca.Issue(), ca)
}

// fetch asks as the guard of db2, stores the answer in has, and returns it.
func (c *certifying) fetch(has map[string]string) map[string][]byte {
	by, _ := c.guard("db2")
	reply, err := c.service.Hosts.Authorities(c.Context(), by, api.AuthoritiesRequest{Has: maps.Clone(has)})
	require.NoError(c, err)
	for name, content := range reply.Files {
		has[name] = api.AuthorityDigest(content)
	}
	return reply.Files
}

func TestGuardGetsTheCAOfEachAdmittedSourceAndOfNoStranger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, servers := newCertifying(t), apitest.Shop("shop").Servers
		db1, db2 := servers[0].Addr(), servers[1].Addr()
		first := selfMade()
		require.True(t, c.certs.Verify(db1, first))
		require.True(t, c.certs.Verify(db2, selfMade()))
		c.certify()
		has := map[string]string{}
		files := c.fetch(has)
		require.Len(t, files, 1)
		assert.Equal(t, first[1:], chainOf(t, string(files[topology.AuthorityFile(db1)])))
		assert.False(t, c.certs.Proof(db2, db1).Filed, "the guard has not said that it has stored it")
		assert.Empty(t, c.fetch(has))
		proof := c.certs.Proof(db2, db1)
		assert.Equal(t, topology.SourceProof{Pin: proof.Pin, Filed: true}, proof)

		assert.False(t, c.certs.Untried(db2, db1), "it does not lead")
		term, end := context.WithCancel(t.Context())
		defer end()
		go c.service.Hosts.CertifyServers(term)
		synctest.Wait()
		assert.True(t, c.certs.Untried(db2, db1))
		c.certs.GiveUp(db2, db1, proof)
		assert.False(t, c.certs.Untried(db2, db1), "the link is not restarted again and again")

		require.False(t, c.certs.Verify(db1, selfMade()))
		assert.Empty(t, c.fetch(has))
		assert.Zero(t, c.certs.Proof(db2, db1))
		require.True(t, c.certs.Verify(db1, first))
		assert.True(t, c.certs.Proof(db2, db1).Filed)
		c.pass(time.Minute)
		assert.False(t, c.certs.Proof(db2, db1).Filed, "its guard is gone")
	})
}

func TestNoLinkGetsAGuardsFileWhileAnOlderWatcherCouldLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, servers := newCertifying(t), apitest.Shop("shop").Servers
		c.service = control.New(c.Backend, control.Config{Clock: requests.WallClock(c.Now), Cluster: c.Backend, Doctor: c.Backend,
			Hosts: hosts.Config{ServerCerts: c.certs, Protocol: func() int { return 2 }}})
		c.certs.Verify(servers[0].Addr(), selfMade())
		has := map[string]string{}
		require.NotEmpty(t, c.fetch(has))
		c.fetch(has)
		assert.False(t, c.certs.Proof(servers[1].Addr(), servers[0].Addr()).Filed)
	})
}

func TestServersOwnCAIsCountedOnOnlyIfItIsKnownToVerifyTheSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, servers := newCertifying(t), apitest.Shop("shop").Servers
		source, replica := servers[0], servers[1]
		proofOf := func(theirs, own []*x509.Certificate) topology.SourceProof {
			c.certs.Verify(source.Addr(), theirs)
			c.certs.Verify(replica.Addr(), own)
			proof := c.certs.Proof(replica.Addr(), source.Addr())
			proof.Pin = ""
			return proof
		}
		root := testenv.NewCA("root", nil)
		between := testenv.NewCA("between", root)
		certain := topology.SourceProof{SameIssuer: true, SameCA: true}
		assert.Zero(t, proofOf(selfMade(), selfMade()), "their CAs have only the name in common")
		assert.Equal(t, certain, proofOf(c.serverChain(source), c.serverChain(replica)))
		assert.Equal(t, topology.SourceProof{SameIssuer: true}, proofOf(chainBy(between.Issue(), between), chainBy(between.Issue(), between)))
		assert.Equal(t, certain, proofOf(chainBy(between.Issue(), between, root), chainBy(root.Issue(), root)))
		named := root.Issue(source.Host)
		assert.True(t, proofOf(chainBy(named, root), chainBy(root.Issue(), root)).Named)
		c.pass(400 * day)
		assert.Zero(t, proofOf(chainBy(named, root), chainBy(root.Issue(), root)), "MySQL refuses a certificate that has ended")
	})
}
