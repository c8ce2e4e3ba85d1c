package dump

import (
	"context"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// privileges is the least with which everything of a server can be read at one point:
// rows and accounts; definitions; stopping and starting the applier; locking
// definitions, and at a server that takes writes these; and the binary log.
const privileges = "SELECT, SHOW VIEW, TRIGGER, EVENT, PROCESS, RELOAD, LOCK TABLES, REPLICATION CLIENT, REPLICATION SLAVE"

const dynamicPrivileges = "SHOW_ROUTINE, BACKUP_ADMIN, REPLICATION_SLAVE_ADMIN, XA_RECOVER_ADMIN"

// Grants are the statements that make the account that New logs in with. They hold the
// password. The account reads the hashes of all passwords: guard it like root's.
func Grants(a mysql.Account) []string {
	who := account(a.User, "%")
	return []string{
		"CREATE USER IF NOT EXISTS " + who + " IDENTIFIED BY " + sqltext.String(a.Password) + " PASSWORD EXPIRE NEVER",
		"GRANT " + privileges + " ON *.* TO " + who,
		"GRANT " + dynamicPrivileges + " ON *.* TO " + who,
		grantTemporary(a),
	}
}

// grantTemporary lets the account read snapshot.Members. Accounts of earlier releases lack it, and only the snapshots that need it say so.
func grantTemporary(a mysql.Account) string {
	return "GRANT CREATE TEMPORARY TABLES ON *.* TO " + account(a.User, "%")
}

// MissingGrants logs in with the configured account and returns the statements that
// give it what it lacks, none when it lacks nothing.
func MissingGrants(ctx context.Context, cfg mysql.Config) ([]string, error) {
	return conn.MissingGrants(ctx, cfg.Login(), slices.Concat(strings.Split(privileges, ", "), strings.Split(dynamicPrivileges, ", ")))
}
