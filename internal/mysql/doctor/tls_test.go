package doctor

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func authorities(t *testing.T, path string) *x509.CertPool {
	t.Helper()
	pem, err := os.ReadFile(path)
	require.NoError(t, err)
	pool := x509.NewCertPool()
	require.True(t, pool.AppendCertsFromPEM(pem))
	return pool
}

// mysqld makes certificates for itself that name no host.
func TestDoctorConnectsToServersWithSelfSignedCertificates(t *testing.T) {
	c, ctx := mysqltest.Chain(t), t.Context()
	a, b := c.Server("a"), c.Server("b")
	mysqltest.SetGlobals(t, "require_secure_transport = ON")
	ca := filepath.Join(a.Dir, "data", "ca.pem")
	with := credentials
	findings := Examine(ctx, mysqltest.ServerOf(a), with).Findings
	assert.Equal(t, OK, finding(t, findings, "a", "probe-account").Level, "TLS needs no setting")

	with.TLS = &tls.Config{RootCAs: authorities(t, ca), MinVersion: tls.VersionTLS12}
	findings = Examine(ctx, mysqltest.ServerOf(a), with).Findings
	assert.Contains(t, findings[0].Mend, "mysql.verify = ca", findings[0].Found)

	with.TLS = mysql.VerifyCA(x509.NewCertPool())
	findings = Examine(ctx, mysqltest.ServerOf(a), with).Findings
	assert.Contains(t, findings[0].Found, "unknown authority")
	assert.Contains(t, findings[0].Mend, "mysql.ca")

	with.TLS = mysql.VerifyCA(authorities(t, ca))
	assert.Equal(t, OK, finding(t, Examine(ctx, mysqltest.ServerOf(a), with).Findings, "a", "probe-account").Level)
	server, err := mysql.Open(mysql.Config{Addr: b.Addr(), Account: with.Control, TLS: with.TLS,
		Replication: mysql.Replication{Account: with.Replication.Account, CA: ca, AnyHost: true}})
	require.NoError(t, err)
	defer server.Close()
	require.NoError(t, server.Follow(ctx, mysqltest.ServerOf(a), topology.LinkTLS{}))
	require.NoError(t, b.AwaitReplicating(ctx))
}

func TestDoctorReportsExpiringPasswords(t *testing.T) {
	c, ctx := mysqltest.Chain(t), t.Context()
	a := c.Server("a")
	mysqltest.SetGlobals(t, "default_password_lifetime = 90")
	for _, f := range Examine(ctx, mysqltest.ServerOf(a), credentials).Findings {
		assert.NotContains(t, f.Requirement, "expiry", "accounts of Grants do not expire")
	}
	mysqltest.Everywhere(t, "ALTER USER "+conn.Grantee(credentials.Probe)+" PASSWORD EXPIRE DEFAULT",
		"ALTER USER "+conn.Grantee(credentials.Replication.Account)+" PASSWORD EXPIRE INTERVAL 30 DAY")
	t.Cleanup(func() {
		for _, account := range []mysql.Account{credentials.Probe, credentials.Replication.Account} {
			mysqltest.Everywhere(t, "ALTER USER "+conn.Grantee(account)+" IDENTIFIED BY "+sqltext.String(account.Password)+" PASSWORD EXPIRE NEVER")
		}
	})
	findings := Examine(ctx, mysqltest.ServerOf(a), credentials).Findings
	assert.Contains(t, finding(t, findings, "a", "probe-account-expiry").Found, "90 days")
	assert.Contains(t, finding(t, findings, "a", "replication-account-expiry").Found, "30 days")

	mysqltest.Everywhere(t, "ALTER USER "+conn.Grantee(credentials.Probe)+" PASSWORD EXPIRE")
	assert.Contains(t, finding(t, Examine(ctx, mysqltest.ServerOf(a), credentials).Findings, "a", "probe-account").Mend,
		"PASSWORD EXPIRE NEVER")
}
