package local

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// ClonedAccountsFile returns the path of the file with the donor's accounts. It exists only between a clone and the next start.
func ClonedAccountsFile(datadir string) string { return filepath.Join(datadir, "mysql.ibd.#clone") }

// rootAuthSocketSQL lets the system's root log in as MySQL's root, if that account has a password and auth_socket is active. It cannot
// fail.
const rootAuthSocketSQL = `SET @s = IF(EXISTS(SELECT 1 FROM mysql.user WHERE User = 'root' AND Host = 'localhost' AND authentication_string <> '')
AND EXISTS(SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'auth_socket' AND PLUGIN_STATUS = 'ACTIVE'),
'ALTER USER root@localhost IDENTIFIED WITH auth_socket', 'DO 0');
PREPARE s FROM @s;
EXECUTE s;
`

// LoginsInitFile returns an init_file that lets this host's maintenance scripts and its root log in as they did before a clone.
// Each argument is what "my_print_defaults --show" prints for that client. The server stays read-only, and logs nothing of it.
func LoginsInitFile(maintenance, root string) string {
	return "SET SESSION sql_log_bin = OFF, sql_mode = '';\nSET GLOBAL super_read_only = OFF;\n" +
		setPasswordSQL(maintenance) + cmp.Or(setPasswordSQL(root), rootAuthSocketSQL) + "SET GLOBAL super_read_only = ON;\n"
}

// setPasswordSQL returns the statement that gives a client's account the password in its options, or "" if they have none. It
// gives the hash, because the donor's validate_password and password history could refuse the password itself.
func setPasswordSQL(options string) string {
	user, password := loginOf(options)
	if password == "" {
		return ""
	}
	return fmt.Sprintf("ALTER USER IF EXISTS %s@localhost IDENTIFIED WITH %s AS 0x%x;\n", sqltext.String(user), conn.HashPlugin,
		conn.HashPassword(password))
}

// loginOf returns the user and the password in a client's options.
func loginOf(options string) (user, password string) {
	values := parseOptions(options)
	return cmp.Or(values["user"], "root"), values["password"]
}

// CloneLocksOutRoot reports whether root could not log in here after a clone of the donor. root is what LoginsInitFile gets.
func CloneLocksOutRoot(donor, here variables.Profile, root string) bool {
	const socket = "auth_socket"
	_, password := loginOf(root)
	byOption := here.Plugins[socket] != "" && !slices.Contains(here.Installed, socket)
	return donor.RootHasPassword && password == "" && donor.Plugins[socket] == "" && !byOption
}
