package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMySQLServerCertificateGivesNoAccess(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	require.NoError(t, CreateCA(in("ca.crt"), in("ca.key")))
	require.NoError(t, CreateIssuer(in("ca.crt"), in("ca.key"), in("issuer.crt"), in("issuer.key")))
	require.NoError(t, Issue(in("ca.crt"), in("ca.key"), in("guard.crt"), in("guard.key"), Request{Role: RoleGuard, Name: "db1"}))
	issuer, err := LoadIssuer(in("ca.crt"), in("issuer.crt"), in("issuer.key"))
	require.NoError(t, err)
	key, err := generateKey()
	require.NoError(t, err)
	text, err := issuer.SignMySQL(key.Public(), "db1", "10.0.0.1")
	require.NoError(t, err)
	chain, err := parseChain(text)
	require.NoError(t, err)
	_, client, err := LoadTLS(in("ca.crt"), in("guard.crt"), in("guard.key"))
	require.NoError(t, err)

	require.NoError(t, verifyChain(chain, client.RootCAs))
	assert.Equal(t, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, chain[0].ExtKeyUsage)
	assert.Equal(t, issuer.cert.NotAfter, chain[0].NotAfter)
	state := tls.ConnectionState{PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain}}
	assert.Zero(t, Identify(&state))
	assert.Error(t, client.VerifyConnection(state), "it cannot pose as a watcher")

	require.NoError(t, os.WriteFile(in("mysql.crt"), text, 0o600))
	assert.Equal(t, ByFailoverd, OriginOf(in("mysql.crt")))
	assert.Equal(t, ByPerson, OriginOf(in("guard.crt")))
	assert.Equal(t, encodeCertificate(issuer.cert.Raw), Bundle(text, text))
}

func TestMySQLLoginKeysDependOnlyOnIssuerAndProduct(t *testing.T) {
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), []byte(strings.Repeat("k", 32)))
	require.NoError(t, err)
	publicKey := func(product string) string {
		_, public, err := (&Issuer{key: key}).LoginKeys(product)
		require.NoError(t, err)
		return sha256Hex(public)
	}
	assert.Equal(t, "4746273fcacee6b4d2cb6516ecc6ad7aa21c5f22530b7dd7b792d0734a924219", publicKey("shop"), "clients have pinned it")
	assert.NotEqual(t, publicKey("shop"), publicKey("wiki"))
}

func TestMySQLTrustRecognizesOnlyItsOwnCertificateForTheHost(t *testing.T) {
	sign := func() (MySQLTrust, []*x509.Certificate, []*x509.Certificate) {
		dir := t.TempDir()
		in := func(name string) string { return filepath.Join(dir, name) }
		require.NoError(t, CreateCA(in("ca.crt"), in("ca.key")))
		require.NoError(t, CreateIssuer(in("ca.crt"), in("ca.key"), in("issuer.crt"), in("issuer.key")))
		issuer, err := LoadIssuer(in("ca.crt"), in("issuer.crt"), in("issuer.key"))
		require.NoError(t, err)
		parsed := func(text []byte, err error) []*x509.Certificate {
			require.NoError(t, err)
			chain, err := parseChain(text)
			require.NoError(t, err)
			return chain
		}
		trust, err := LoadMySQLTrust(in("ca.crt"))
		require.NoError(t, err)
		return trust, parsed(issuer.SignMySQL(issuer.key.Public(), "db1", "10.0.0.1")),
			parsed(issuer.Sign(issuer.key.Public(), Request{Role: RoleWatcher, Name: "db1", Hosts: []string{"10.0.0.1"}}))
	}
	trust, own, watcher := sign()
	_, foreign, _ := sign()
	assert.True(t, trust.Recognizes(own, "10.0.0.1"))
	assert.False(t, trust.Recognizes(own, "10.0.0.2"), "a copy of another server's data directory")
	for name, chain := range map[string][]*x509.Certificate{"no TLS": nil, "another CA": foreign, "another role": watcher,
		"a foreign leaf with our issuer": {foreign[0], own[1]}} {
		assert.False(t, trust.Recognizes(chain, "10.0.0.1"), name)
	}
}
