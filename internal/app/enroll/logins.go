package enroll

import (
	"context"
	"os"
	"os/user"
	"strconv"

	"github.com/failoverd/failoverd/internal/mysql/local"
)

// loginsName is the name of the files that KeepLogins writes in MySQL's option directory. deploy/mysqld-logins.conf removes them.
const loginsName = "/zz-failoverd-logins"

// KeepLogins runs before mysqld starts. After a clone it writes an init_file that restores this host's logins for root and Debian's
// maintenance account. It does nothing if the operator has set an init_file.
func KeepLogins(ctx context.Context) error {
	options, dir := local.ReadOptions(ctx, ""), optionDir()
	if _, own := options["init_file"]; own || dir == "" || !exists(local.ClonedAccountsFile(options.DataDir())) {
		return nil
	}
	maintenance, root := clientOptions(ctx)
	statements := file{dir + loginsName + ".sql", local.LoginsInitFile(maintenance, root), private}
	owner, _, err := accountIDs("mysql")
	if err != nil {
		return err
	}
	if err := statements.write(); err != nil {
		return err
	}
	if err := os.Chown(statements.path, owner, -1); err != nil {
		return err
	}
	return file{dir + loginsName + ".cnf", "[mysqld]\ninit_file = " + statements.path + "\n", public}.write()
}

// clientOptions returns the options, with passwords, of Debian's maintenance scripts and of root. A file that is missing has none.
func clientOptions(ctx context.Context) (maintenance, root string) {
	maintenance, _ = runCommand(ctx, "my_print_defaults", "--defaults-file=/etc/mysql/debian.cnf", "--show", "client")
	root, _ = runCommand(ctx, "my_print_defaults", "--show", "client", "mysql")
	return maintenance, root
}

// accountIDs returns the IDs of a user of this host and of its group.
func accountIDs(name string) (uid, gid int, err error) {
	account, err := user.Lookup(name)
	if err != nil {
		return 0, 0, err
	}
	uid, _ = strconv.Atoi(account.Uid)
	gid, _ = strconv.Atoi(account.Gid)
	return uid, gid, nil
}
