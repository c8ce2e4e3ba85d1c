package pki

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func (a authority) path(name string) string { return filepath.Join(a.dir, name) }

func (a authority) issuer(t *testing.T) *Issuer {
	t.Helper()
	require.NoError(t, CreateIssuer(a.cert, a.key, a.path("issuer.crt"), a.path("issuer.key")))
	issuer, err := LoadIssuer(a.cert, a.path("issuer.crt"), a.path("issuer.key"))
	require.NoError(t, err)
	return issuer
}

// enroll writes a pair that the issuer signed. For a person it does what a thief of the issuer's key would.
func (a authority) enroll(t *testing.T, issuer *Issuer, req Request) Pair {
	t.Helper()
	keyPEM, err := NewKey()
	require.NoError(t, err)
	key, err := ParseKey(keyPEM)
	require.NoError(t, err)
	chain, err := issuer.Sign(key.Public(), req)
	if IsPersonRole(req.Role) {
		require.ErrorContains(t, err, "signs no certificate for the role")
		chain, err = issuer.signChain(req.template(issuer.cert), key.Public())
	}
	require.NoError(t, err)
	pair := Pair{a.path(req.Name + ".crt"), a.path(req.Name + ".key")}
	require.NoError(t, os.WriteFile(pair.Cert, chain, 0o644))
	require.NoError(t, os.WriteFile(pair.Key, keyPEM, 0o600))
	cert, err := Inspect(pair.Cert)
	require.NoError(t, err)
	require.Equal(t, KeyID(key.Public()), cert.Key)
	return pair
}

// identify returns whom a watcher that trusts the file ca takes the pair for.
func identify(t *testing.T, ca string, watcher, pair Pair) Identity {
	t.Helper()
	server, _, err := LoadTLS(ca, watcher.Cert, watcher.Key)
	require.NoError(t, err)
	_, client, err := LoadTLS(ca, pair.Cert, pair.Key)
	require.NoError(t, err)
	seen, serverErr, clientErr := shake(t, server, RequireRole(client, RoleWatcher))
	require.NoError(t, serverErr)
	require.NoError(t, clientErr)
	return Identify(&seen)
}

func TestIntermediateCASignsMachineRolesButNotPersonRoles(t *testing.T) {
	a := newAuthority(t)
	issuer := a.issuer(t)
	watcher := a.enroll(t, issuer, Request{Role: RoleWatcher, Name: "w1", Hosts: []string{"127.0.0.1"}})
	guard := identify(t, a.cert, watcher, a.enroll(t, issuer, Request{Role: RoleGuard, Name: "db1", Products: []string{"shop"}}))
	assert.Equal(t, []any{RoleGuard, "db1", []string{"shop"}, true}, []any{guard.Role, guard.Name, guard.Products, guard.Issued})
	roots, err := AuthorityKeyIDs(a.cert)
	require.NoError(t, err)
	assert.Equal(t, []string{guard.Authority}, roots)

	root, err := os.ReadFile(a.cert)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(a.path("both.crt"), append(root, encodeCertificate(issuer.cert.Raw)...), 0o644))
	for _, req := range []Request{{Role: RoleOperator, Name: "eve"}, {Role: RoleViewer, Name: "eve"},
		{Role: RoleOperator, Name: "eve", Products: []string{"shop"}}} {
		forged := a.enroll(t, issuer, req)
		assert.Zero(t, identify(t, a.cert, watcher, forged), req)
		assert.Zero(t, identify(t, a.path("both.crt"), watcher, forged), "the issuer in the CA's file: %v", req)
		assert.ErrorContains(t, Renewal{CACert: a.cert, CAKey: a.key}.Renew([]Pair{forged}), "never signs that role")
	}
}

func TestIntermediateCANeedsMatchingRootThatAllowsIntermediates(t *testing.T) {
	a, stranger := newAuthority(t), newAuthority(t)
	a.issuer(t)
	_, err := LoadIssuer(stranger.cert, a.path("issuer.crt"), a.path("issuer.key"))
	assert.ErrorContains(t, err, "is not signed by")
	_, err = LoadIssuer(a.cert, a.cert, a.key)
	assert.ErrorContains(t, err, "not an issuer's")

	key, err := generateKey()
	require.NoError(t, err)
	released := &x509.Certificate{Subject: pkix.Name{CommonName: "failoverd CA"}, NotAfter: time.Now().Add(time.Hour), IsCA: true,
		BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign}
	der, err := x509.CreateCertificate(rand.Reader, released, released, key.Public(), key)
	require.NoError(t, err)
	require.NoError(t, writePair(stranger.cert, stranger.key, der, key, true))
	err = CreateIssuer(stranger.cert, stranger.key, stranger.path("issuer.crt"), stranger.path("issuer.key"))
	assert.ErrorIs(t, err, ErrNoIntermediate)
	assert.ErrorContains(t, err, "replace the CA")
}

func TestOldWatchersAcceptProductLimitedCertificatesOnlyForMachines(t *testing.T) {
	a := newAuthority(t)
	released := []string{"watcher", "operator", "follower", "dump", "guard"} // they go by the organizational unit alone
	for _, role := range Roles[1:] {
		path, _ := a.issue(t, role, Request{Role: role, Products: []string{"wiki", "shop"}})
		cert, err := readCertificate(path)
		require.NoError(t, err)
		if IsPersonRole(role) {
			assert.NotContains(t, released, organizationalUnit(cert.Subject))
		} else {
			assert.Equal(t, role, organizationalUnit(cert.Subject))
		}
		assert.Equal(t, role, describeCertificate(cert).Role)
		assert.Equal(t, []string{"shop", "wiki"}, describeCertificate(cert).Products)
	}
}

func TestRevocationStillMatchesRenewedCertificate(t *testing.T) {
	a := newAuthority(t)
	cert, key := a.issue(t, "ada", Request{Role: RoleOperator, Products: []string{"shop"}})
	for _, pair := range []Pair{{cert, key}, a.enroll(t, a.issuer(t), Request{Role: RoleDump, Name: "d", Products: []string{"shop"}})} {
		before, err := Inspect(pair.Cert)
		require.NoError(t, err)
		require.NoError(t, Renewal{CACert: a.cert, CAKey: a.key, Validity: time.Hour}.Renew([]Pair{pair}))
		after, err := Inspect(pair.Cert)
		require.NoError(t, err)
		assert.NotEqual(t, before.NotAfter, after.NotAfter)
		assert.Equal(t, []any{before.Role, before.Key, before.Since, before.Products}, []any{after.Role, after.Key, after.Since, after.Products})
	}
}
