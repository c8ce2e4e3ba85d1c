package local

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// ClonedAccounts returns the file that is in a data directory between a clone and the next start. It has the donor's accounts.
func ClonedAccounts(datadir string) string { return filepath.Join(datadir, "mysql.ibd.#clone") }

// LoginsInitFile returns an init_file that gives local accounts the passwords with which this host's clients log in, or "" if they
// use none. Each of clients is what "my_print_defaults --show" prints for one. The server stays read-only, and logs nothing of it.
func LoginsInitFile(clients ...string) string {
	var statements string
	for _, options := range clients {
		values := map[string]string{}
		for line := range strings.Lines(options) {
			name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
			values[name] = value
		}
		if password := values["--password"]; password != "" {
			statements += "ALTER USER IF EXISTS " + sqltext.String(cmp.Or(values["--user"], "root")) + "@localhost IDENTIFIED BY " +
				sqltext.String(password) + ";\n"
		}
	}
	if statements == "" {
		return ""
	}
	return "SET SESSION sql_log_bin = OFF, sql_mode = '';\nSET GLOBAL super_read_only = OFF;\n" + statements +
		"SET GLOBAL super_read_only = ON;\n"
}
