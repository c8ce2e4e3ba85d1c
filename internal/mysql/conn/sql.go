package conn

import (
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

const (
	// GrantsSQL lists the session's own privileges. It works on every MySQL version.
	GrantsSQL = `SHOW GRANTS`

	// pingSQL asks for a sign of life. It works on every MySQL version, and needs no privilege.
	pingSQL = `SELECT 1`

	// cipherSQL shows the session's cipher, which is empty without TLS. It works on every MySQL version, and needs no privilege.
	cipherSQL = `SHOW SESSION STATUS LIKE 'Ssl_cipher'`

	// otherLoginsSQL asks whether a user has an account for other hosts, or this server replicates with a client certificate.
	// It needs MySQL 8.0 and AccountsPrivilege.
	otherLoginsSQL = `SELECT EXISTS (SELECT User FROM mysql.user WHERE User = ?
  AND NOT CONVERT(SUBSTRING_INDEX(USER(), '@', -1) USING ascii) LIKE Host)
 OR EXISTS (SELECT 1 FROM performance_schema.replication_connection_configuration WHERE SSL_CERTIFICATE <> '')`
	// needsCertificateSQL asks whether a user must present a client certificate. It needs SELECT on all of mysql.user.
	needsCertificateSQL = `SELECT COUNT(*) > 0 FROM mysql.user WHERE User = ? AND ssl_type IN ('X509', 'SPECIFIED')`

	// ReadOnlyAttribute is the connection attribute that marks a read-only session. A new leading watcher does not kill such sessions.
	ReadOnlyAttribute = "failoverd_reads_only"
)

// BinaryLogStatusSQL returns the statement that shows the end and the filters of the binary log. It needs REPLICATION CLIENT.
func BinaryLogStatusSQL(v mysqlversion.Version) string {
	if v.ResetsBinaryLogs() { // the release that has renamed both statements
		return "SHOW BINARY LOG STATUS"
	}
	return "SHOW MASTER STATUS"
}
