package local

import (
	"context"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// RestoreUser is the name of the temporary account through which a backup is restored.
const RestoreUser = "failoverd_restore"

// restoreAccountName returns the restore account at host as quoted SQL, 'user'@'host'.
func restoreAccountName(host string) string {
	return sqltext.String(RestoreUser) + "@" + sqltext.String(host)
}

// AdmitRestorer creates the temporary restore account, with all privileges, for connections from host.
func (s Server) AdmitRestorer(ctx context.Context, host, password string) error {
	who := restoreAccountName(host)
	return s.execWithoutBinlogFresh(ctx, []string{"DROP USER IF EXISTS " + who,
		"CREATE USER " + who + " IDENTIFIED BY " + sqltext.String(password),
		"GRANT ALL ON *.* TO " + who + " WITH GRANT OPTION", "GRANT PROXY ON ''@'' TO " + who + " WITH GRANT OPTION"}, password)
}

// DropHeartbeat drops failoverd's heartbeat database, which an earlier setup may have left and a restore would refuse. A database of that
// name with other contents stays.
func (s Server) DropHeartbeat(ctx context.Context) error {
	f, err := s.Facts(ctx)
	if err != nil || slices.Contains(f.Databases, "failoverd") {
		return err
	}
	return s.execWithoutBinlog(ctx, f, []string{"DROP DATABASE IF EXISTS failoverd"})
}

// HostLogins returns SQL that recreates the current credentials of root and Debian's maintenance account. A restore overwrites them, and
// the host's scripts rely on them. The statements contain password hashes.
func (s Server) HostLogins(ctx context.Context) (statements []string, err error) {
	users, err := s.run(ctx, []string{"SELECT User, plugin LIKE '%password' AND authentication_string = '' FROM mysql.user " +
		"WHERE Host = 'localhost' AND User IN (" + conn.HostUsers + ")"})
	if err != nil {
		return nil, err
	}
	queries := []string{"SET SESSION print_identified_with_as_hex = ON"}
	for _, user := range users {
		queries = append(queries, "SHOW CREATE USER "+sqltext.String(user[0])+"@localhost")
	}
	rows, err := s.run(ctx, queries)
	for _, row := range rows {
		statements = append(statements, "ALTER USER IF EXISTS "+strings.TrimPrefix(row[0], "CREATE USER "))
	}
	for _, user := range users {
		if user[1] == "1" { // naming a plugin without a hash lets the password expire, and validate_password refuses an empty one
			statements = append(statements, "UPDATE mysql.user SET authentication_string = '', password_expired = 'N' "+
				"WHERE Host = 'localhost' AND User = "+sqltext.String(user[0]), "FLUSH LOCAL PRIVILEGES")
		}
	}
	return statements, err
}

// SetLogins runs the statements that HostLogins returned, to restore the logins of root and Debian's maintenance account.
func (s Server) SetLogins(ctx context.Context, statements []string) error {
	return s.execWithoutBinlogFresh(ctx, statements)
}

// DropForeignAccounts drops the temporary restore account at host, and the given failoverd users, which still have the passwords of the
// installation that made the backup.
func (s Server) DropForeignAccounts(ctx context.Context, host string, users []string) error {
	accounts := []string{restoreAccountName(host)}
	for _, user := range users {
		accounts = append(accounts, conn.Grantee(conn.Account{User: user}))
	}
	return s.execWithoutBinlogFresh(ctx, []string{"DROP USER IF EXISTS " + strings.Join(accounts, ", ")})
}

// execWithoutBinlogFresh runs statements with sql_log_bin off, after it has read again whether the server is read-only. secrets are masked
// in errors.
func (s Server) execWithoutBinlogFresh(ctx context.Context, statements []string, secrets ...string) error {
	f, err := s.Facts(ctx)
	if err != nil {
		return err
	}
	return s.execWithoutBinlog(ctx, f, statements, secrets...)
}
