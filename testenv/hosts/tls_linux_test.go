package hosts

import (
	"strings"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// The servers require TLS from the beginning. The application and one client verify them through the proxy.
func tlsRequired(t *trial) {
	for _, h := range t.site.Hosts {
		t.configureMySQL(h, "require_secure_transport=ON tls_version=TLSv1.2 ssl_cipher=ECDHE-RSA-AES256-GCM-SHA384")
	}
	t.setUpAsThePageSays()
	t.awaitHealthy()
	t.createShop(t.master())
	const (
		client   = "mysql -ushop -pShop-secret-1 -h127.0.0.1 -P6446 -e 'DO 1' "
		verified = client + "--ssl-mode=VERIFY_CA --ssl-ca=/etc/failoverd/ca.crt"
	)
	t.awaitScript(t.desk(), verified)
	t.app = startApplicationWithTLS(t.site, proxy, "skip-verify")
	t.awaitWrites()
	t.endHoldDown()
	t.mark()
	t.assertLinksAreVerified()
	assert.NotRegexp(t, "(?m)^.*warn.*(same-keys|server-tls|link-tls)", t.run(t.db(1), "failoverd doctor shop"))
	publicKey := t.run(t.db(1), "cat /var/lib/mysql/public_key.pem")
	restore(t)

	killMaster(t)
	t.awaitScript(t.desk(), verified)
	t.awaitHealthy()
	t.assertLinksAreVerified()
	t.sql(t.master(), "SET GLOBAL require_secure_transport = OFF; FLUSH LOCAL PRIVILEGES") // no login is cached
	_, err := t.try(t.desk(), "echo '"+publicKey+"' >pinned.pem; "+client+"--ssl-mode=DISABLED --server-public-key-path=pinned.pem")
	assert.NoError(t, err, "the first master's RSA key")
	t.sql(t.master(), "SET GLOBAL require_secure_transport = ON")

	// The candidate has lost its certificate, and mysqld has made one. The failover does not wait for a person.
	t.endHoldDown()
	t.awaitHealthy()
	next := t.seat(topology.Candidate)
	t.run(next, `cd /var/lib/mysql; for f in *.before-failoverd; do mv $f ${f%.*}; done; mysql -e 'ALTER INSTANCE RELOAD TLS'`)
	t.signalMaster("KILL")
	t.awaitHealthy()
	assert.True(t, strings.HasPrefix(t.sql(t.seat(topology.Candidate), linkTLSSQL), "YES"))
	t.awaitScript(t.desk(), verified) // its host has given it a new one
	t.assertPromotions(promote.Failover, promote.Switchover, promote.Failover)
}

const linkTLSSQL = "SELECT SSL_ALLOWED, SSL_CA_FILE FROM performance_schema.replication_connection_configuration"

// assertLinksAreVerified checks that no replica would send its password to a stranger at its source's address.
func (t *trial) assertLinksAreVerified() {
	master := t.master()
	for _, h := range t.servers() {
		if h != master {
			assert.Regexp(t, `^YES\t(\./ca|\./\./failoverd-ca-.+)\.pem$`, t.sql(h, linkTLSSQL), h.Name)
		}
	}
}
