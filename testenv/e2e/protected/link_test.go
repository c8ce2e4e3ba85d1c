package protected

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

const ofLink = " FROM performance_schema.replication_connection_configuration"

// A master has no link in which settings could stay. One that never had a link encrypts like the others, without their files.
func TestReplicationKeepsTLSAcrossSwitchovers(t *testing.T) {
	d := begin(t, e2e.BorrowNew(t, two()))
	ca := d.certifyServers()
	d.WhileStopped(d.Candidate, "IO_THREAD",
		"CHANGE REPLICATION SOURCE TO SOURCE_SSL = 1, SOURCE_SSL_VERIFY_SERVER_CERT = 1, SOURCE_SSL_CA = '"+ca+"'")
	d.WritesFlowFor(2 * time.Second)

	d.SwitchOver()
	assert.Equal(t, "YES", d.Value(d.Master, "SELECT SSL_ALLOWED"+ofLink))

	d.SwitchOver()
	assert.Equal(t, "YES "+ca, d.Value(d.Candidate, "SELECT CONCAT(SSL_VERIFY_SERVER_CERTIFICATE, ' ', SSL_CA_FILE)"+ofLink))
	d.Recovers()

	d.uncertifyServers()
}

func TestReplicationUsesTheConfiguredTLS(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{})
	setting := fmt.Appendf(nil, "mysql:\n  replicationTLS: true\n  ca: %s\n", d.certifyServers())
	replicas := []*testenv.Server{d.Candidate, d.Slave}
	for _, s := range replicas {
		d.WhileStopped(s, "IO_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_SSL = 0")
	}

	for _, w := range d.Watchers {
		path := filepath.Join(d.Dir, w.Name+".yaml")
		config, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, bytes.Replace(config, []byte("mysql:\n"), setting, 1), 0o600))
	}
	d.RestartWatchers()

	for _, s := range replicas {
		d.AwaitValue(s, "SELECT SSL_ALLOWED"+ofLink, "YES")
	}
	d.Recovers()
}

// certifyServers gives each server a certificate for its address, and returns the authority's file.
func (d *deployment) certifyServers() (ca string) {
	d.T.Helper()
	ca, caKey := filepath.Join(d.Dir, "mysql-ca.pem"), filepath.Join(d.Dir, "mysql-ca.key")
	require.NoError(d.T, pki.CreateCA(ca, caKey))
	for _, s := range d.Chain.Servers {
		cert, key := filepath.Join(s.Dir, "tls.pem"), filepath.Join(s.Dir, "tls.key")
		// A watcher's certificate is the kind that a server can show.
		require.NoError(d.T, pki.Issue(ca, caKey, cert, key, pki.Request{Name: s.Name, Role: pki.RoleWatcher, Hosts: []string{s.Host}}))
		d.SQL(s, fmt.Sprintf("SET GLOBAL ssl_ca = '%s', ssl_cert = '%s', ssl_key = '%s'", ca, cert, key), "ALTER INSTANCE RELOAD TLS")
		d.Run("tls", "unverify", d.Product, s.Name, "--reason", "our own CA")
	}
	return ca
}

// uncertifyServers gives each server its first certificate back, and leaves it to failoverd how the candidate's link verifies.
func (d *deployment) uncertifyServers() {
	d.T.Helper()
	for _, s := range d.Chain.Servers {
		d.SQL(s, "SET GLOBAL ssl_ca = 'ca.pem', ssl_cert = 'server-cert.pem', ssl_key = 'server-key.pem'", "ALTER INSTANCE RELOAD TLS")
		d.Run("tls", "unverify", d.Product, s.Name, "--reason", "MySQL's own CA")
	}
	d.WhileStopped(d.Candidate, "IO_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_SSL_VERIFY_SERVER_CERT = 0, SOURCE_SSL_CA = ''")
	d.AwaitValue(d.Candidate, "SELECT SSL_CA_FILE"+ofLink, topology.OwnCA)
}
