package pki

import (
	"crypto/tls"
	"io/fs"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func (a authority) renewal() Renewal { return Renewal{CACert: a.cert, CAKey: a.key} }

// The keys stay, so that there is no moment in which a reader finds a certificate and the key of another.
func TestRenewedCertificatesKeepTheirOwnersHostsAndKeys(t *testing.T) {
	a := newAuthority(t)
	soon := 10 * 24 * time.Hour
	cert, key := a.issue(t, "w1", Request{Role: RoleWatcher, Hosts: []string{"w1.example", "10.0.0.1"}, Validity: soon})
	elsewhere, elsewhereKey := a.issue(t, "web1", Request{Role: RoleFollower})
	require.NoError(t, os.Remove(elsewhereKey), "it is on the web server alone")
	before, err := os.ReadFile(key)
	require.NoError(t, err)
	old, err := Inspect(cert)
	require.NoError(t, err)

	require.NoError(t, a.renewal().Renew([]Pair{{cert, key}, {elsewhere, elsewhereKey}}))
	after, err := os.ReadFile(key)
	require.NoError(t, err)
	assert.Equal(t, before, after)
	_, err = tls.LoadX509KeyPair(cert, key)
	require.NoError(t, err)
	renewed, err := Inspect(cert)
	require.NoError(t, err)
	assert.InDelta(t, soon.Hours(), time.Until(renewed.NotAfter).Hours(), 1, "as long as the old one was made for")
	renewed.NotAfter, renewed.NotBefore = old.NotAfter, old.NotBefore
	assert.Equal(t, old, renewed)
	info, err := os.Stat(cert)
	require.NoError(t, err)
	assert.Equal(t, fs.FileMode(0o644), info.Mode().Perm())

	longer := a.renewal()
	longer.Validity = 2 * soon
	require.NoError(t, longer.Renew([]Pair{{cert, key}}))
	renewed, err = Inspect(cert)
	require.NoError(t, err)
	assert.InDelta(t, 2*soon.Hours(), time.Until(renewed.NotAfter).Hours(), 1)
}

func TestRenewalMovesCertificatesToNewCA(t *testing.T) {
	former, next := newAuthority(t), newAuthority(t)
	cert, key := former.issue(t, "w1", Request{Role: RoleWatcher, Hosts: []string{"127.0.0.1"}, Validity: 100 * 365 * 24 * time.Hour})
	renewal := next.renewal()
	renewal.Former = former.cert
	for range 2 { // again, for somebody who was interrupted
		require.NoError(t, renewal.Renew([]Pair{{cert, key}}))
	}
	_, _, err := LoadTLS(next.cert, cert, key)
	require.NoError(t, err)
	renewed, err := Inspect(cert)
	require.NoError(t, err)
	assert.InDelta(t, leafValidity.Hours(), time.Until(renewed.NotAfter).Hours(), 1, "the old one was cut short by its authority's end")
}

func TestRenewChangesNothingIfOneCertificateIsInvalid(t *testing.T) {
	a, other := newAuthority(t), newAuthority(t)
	cert, key := a.issue(t, "w1", Request{Role: RoleWatcher, Hosts: []string{"127.0.0.1"}})
	strange, strangeKey := other.issue(t, "w2", Request{Role: RoleOperator})
	before, err := os.ReadFile(cert)
	require.NoError(t, err)
	garbage := a.dir + "/garbage.crt"
	require.NoError(t, os.WriteFile(garbage, []byte("nothing"), 0o600))

	for name, c := range map[string]struct {
		by   Renewal
		pair Pair
		says []string
	}{
		"of another authority": {a.renewal(), Pair{strange, strangeKey}, []string{strange, "another CA"}},
		"with another's key":   {a.renewal(), Pair{cert, strangeKey}, []string{strangeKey, "is not the key of " + cert}},
		"unreadable":           {a.renewal(), Pair{garbage, key}, []string{garbage, "holds no CERTIFICATE"}},
		"not there":            {a.renewal(), Pair{a.dir + "/w9.crt", key}, []string{"w9.crt"}},
		"without authority key": {Renewal{CACert: a.cert, CAKey: a.dir + "/no.key"}, Pair{cert, key},
			[]string{"no.key", "where `failoverd tls ca` made the CA"}},
	} {
		t.Run(name, func(t *testing.T) {
			err := c.by.Renew([]Pair{{cert, key}, c.pair})
			for _, part := range c.says {
				require.ErrorContains(t, err, part)
			}
			after, err := os.ReadFile(cert)
			require.NoError(t, err)
			assert.Equal(t, before, after)
		})
	}
}
