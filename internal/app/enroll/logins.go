package enroll

import (
	"context"
	"os"
	"os/user"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/local"
)

// loginsName is the name of the files that KeepLogins writes in MySQL's option directory. deploy/mysqld-logins.conf removes them.
const loginsName = "/zz-failoverd-logins"

// KeepLogins runs before mysqld starts. After a clone it writes an init_file that restores this host's logins for root and Debian's
// maintenance account. It does nothing if the operator has set an init_file.
func KeepLogins(ctx context.Context) error {
	options, err := runCommand(ctx, "my_print_defaults", "mysqld", "server")
	dir, datadir := optionDir(), "/var/lib/mysql"
	if err != nil || dir == "" {
		return err
	}
	for line := range strings.Lines(options) {
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), "="); name {
		case "--datadir":
			datadir = value
		case "--init-file", "--init_file":
			return nil
		}
	}
	if !exists(local.ClonedAccountsFile(datadir)) {
		return nil
	}
	root, _ := runCommand(ctx, "my_print_defaults", "--show", "client", "mysql") // a file that is missing has no password
	maintenance, _ := runCommand(ctx, "my_print_defaults", "--defaults-file=/etc/mysql/debian.cnf", "--show", "client")
	statements := file{dir + loginsName + ".sql", local.LoginsInitFile(maintenance, root), private}
	mysqld, err := user.Lookup("mysql")
	if err != nil {
		return err
	}
	if err := statements.write(); err != nil {
		return err
	}
	owner, _ := strconv.Atoi(mysqld.Uid)
	if err := os.Chown(statements.path, owner, -1); err != nil {
		return err
	}
	return file{dir + loginsName + ".cnf", "[mysqld]\ninit_file = " + statements.path + "\n", public}.write()
}
