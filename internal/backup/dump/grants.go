package dump

import (
	"context"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// privileges are the fewest that a consistent snapshot needs: to read rows, accounts, definitions and the binary log, to stop and start the
// applier, and to block DDL and writes.
const privileges = "SELECT, SHOW VIEW, TRIGGER, EVENT, PROCESS, RELOAD, LOCK TABLES, REPLICATION CLIENT, REPLICATION SLAVE"

// dynamicPrivileges are the MySQL dynamic privileges that the backup account needs besides the static ones.
const dynamicPrivileges = "SHOW_ROUTINE, BACKUP_ADMIN, REPLICATION_SLAVE_ADMIN, XA_RECOVER_ADMIN"

// Grants returns the statements that create the backup account. They contain its password. The account can read all password hashes: guard
// it like root.
func Grants(a mysql.Account) []string {
	who := quoteAccount(a.User, "%")
	return []string{
		"CREATE USER IF NOT EXISTS " + who + conn.IdentifiedBy(a.Password) + " PASSWORD EXPIRE NEVER",
		"GRANT " + privileges + " ON *.* TO " + who,
		"GRANT " + dynamicPrivileges + " ON *.* TO " + who,
		grantTemporary(a),
	}
}

// grantTemporary returns the GRANT CREATE TEMPORARY TABLES that is needed to read exact ENUM and SET members. An account from an earlier
// release lacks it; a snapshot warns of that only if it has such members to read.
func grantTemporary(a mysql.Account) string {
	return "GRANT CREATE TEMPORARY TABLES ON *.* TO " + quoteAccount(a.User, "%")
}

// MissingGrants logs in with the backup account, and returns GRANT statements for the privileges that it lacks, if any.
func MissingGrants(ctx context.Context, cfg mysql.Config) ([]string, error) {
	return conn.MissingGrants(ctx, cfg.Login(), slices.Concat(strings.Split(privileges, ", "), strings.Split(dynamicPrivileges, ", ")))
}
