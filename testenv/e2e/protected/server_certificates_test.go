package protected

import (
	"context"
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/server"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// selfMadeName is the one name of all CAs that a release of MySQL makes for itself.
const selfMadeName = "MySQL_Server_Auto_Generated_CA_Certificate"

func TestReplicasAndClonesVerifyServersThatEachHaveTheirOwnCA(t *testing.T) {
	d := borrow(t, guardedThree())
	e2e.Spend(d.Stage) // the first certificates are overwritten
	renew := func(s *testenv.Server) {
		ca := testenv.NewCA(selfMadeName, nil)
		d.install(s, ca, ca.Issue())
	}
	renew(d.Master)
	renew(d.Slave)
	root := testenv.NewCA("the site's", nil)
	between := testenv.NewCA("the site's issuer", root)
	d.install(d.Candidate, root, between.Issue(d.Candidate.Host), between) // it presents no root
	d.reconnects(d.Candidate, d.Master)
	d.reconnects(d.Slave, d.Candidate)
	assert.Equal(t, "YES", d.Value(d.Slave, "SELECT SSL_VERIFY_SERVER_CERTIFICATE"+ofLink))

	renew(d.Master)
	d.reconnects(d.Candidate, d.Master)

	d.Await("the product is protected", func(p api.Product) bool { return p.Protected && e2e.Settled(p) })
	d.Master.Kill()
	d.FailsOver()
	d.Recovers()
	cloned := d.Value(d.Slave, e2e.LastClone)
	statements := filepath.Join(d.Slave.Dir, "general.log")
	d.SQL(d.Slave, "SET GLOBAL general_log_file = '"+statements+"', general_log = ON")
	d.SQL(d.Slave, "SET GLOBAL super_read_only = OFF", "CREATE DATABASE errant", "SET GLOBAL super_read_only = ON")
	d.Eventually("the slave is rebuilt", func(ctx context.Context) error {
		_, _ = d.Try("server", "rebuild", d.Product, d.Slave.Name, "--yes", "--wait", "0") // failoverd may be first
		var state string
		return d.Slave.DB().QueryRowContext(ctx, "SELECT STATE FROM performance_schema.clone_status "+
			"WHERE STATE = 'Completed' AND ("+e2e.LastClone+") <> ?", cloned).Scan(&state)
	})
	d.Recovers()
	assert.Regexp(t, `clone_ssl_ca = 'failoverd-ca-.*\.pem'`,
		regexp.MustCompile(`clone_ssl_ca = .*`).FindString(string(e2e.Must(os.ReadFile(statements)))))
	for _, replica := range []*testenv.Server{d.Master, d.Slave} {
		d.AwaitValue(replica, "SELECT SSL_CA_FILE LIKE '%failoverd-ca-%'"+ofLink, "1")
	}
}

func TestStrangerAtTheSourcesAddressGetsNoPassword(t *testing.T) {
	d := borrow(t, two()) // without guards
	d.AwaitValue(d.Candidate, "SELECT SSL_CA_FILE"+ofLink, topology.OwnCA)
	d.Await("the product is protected", func(p api.Product) bool { return p.Protected && e2e.Settled(p) })
	d.Run("mode", d.Product, "observe")
	d.Master.Kill()

	leaf := testenv.NewCA(selfMadeName, nil).Issue()
	secure := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.Raw}, PrivateKey: leaf.Key}}}
	stranger := server.NewServer("8.4.0", gomysql.DEFAULT_COLLATION_ID, gomysql.AUTH_NATIVE_PASSWORD, nil, secure)
	listener := e2e.Must(net.Listen("tcp", d.Master.Addr()))
	defer listener.Close()
	var named atomic.Bool
	go func() {
		for socket, err := listener.Accept(); err == nil; socket, err = listener.Accept() {
			go func() {
				defer socket.Close()
				if _, err := stranger.NewConn(socket, "nobody", "", server.EmptyHandler{}); err != nil && strings.Contains(err.Error(), "_repl") {
					named.Store(true)
				}
			}()
		}
	}()
	d.AwaitValue(d.Candidate, "SELECT LAST_ERROR_NUMBER FROM performance_schema.replication_connection_status", "2026")
	d.StatusPrints("is sent no password")
	assert.False(t, named.Load(), "the replica has begun no login")
	assert.Equal(t, topology.OwnCA, d.Value(d.Candidate, "SELECT SSL_CA_FILE"+ofLink))
}

// install lets a server present chain, with ca as its ssl_ca.
func (d *deployment) install(s *testenv.Server, ca *testenv.Certificate, chain ...*testenv.Certificate) {
	d.T.Helper()
	var certs []byte
	for _, cert := range chain {
		certs = slices.Concat(certs, cert.PEM())
	}
	authorities := slices.Concat(ca.PEM(), certs[len(chain[0].PEM()):]) // MySQL checks its certificate by ssl_ca alone
	for name, content := range map[string][]byte{"ca.pem": authorities, "server-cert.pem": certs, "server-key.pem": chain[0].KeyPEM()} {
		require.NoError(d.T, os.WriteFile(filepath.Join(s.Dir, "data", name), content, 0o644))
	}
	d.SQL(s, "ALTER INSTANCE RELOAD TLS")
}

// reconnects breaks a replica's connection, and waits until it runs again, verified by its guard's file.
func (d *deployment) reconnects(replica, source *testenv.Server) {
	d.T.Helper()
	d.SQL(replica, "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD")
	d.AwaitValue(replica, "SELECT CONCAT(SERVICE_STATE, SSL_CA_FILE)"+
		ofLink+" JOIN performance_schema.replication_connection_status USING (CHANNEL_NAME)",
		"ON././"+topology.AuthorityFile(source.Addr()))
	d.WritesFlow()
	d.GetsAllWrites(replica)
}
