package local

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// InitializeOptions returns the options of "mysqld --initialize" for a data directory with which the server can start.
func (o Options) InitializeOptions() (options []string) {
	for name, value := range o {
		switch {
		case slices.Contains(innoDBDirectories, name):
			if dir := o.inDataDir(value); dir != o.inDataDir(".") && name != "innodb_doublewrite_dir" {
				options = append(options, "--"+name+"="+dir)
			}
		case variables.NeedsNewDataDirectory(name):
			options = append(options, "--"+name+"="+value)
		}
	}
	slices.Sort(options)
	return options
}

// InitializeSQL returns the init_file for the new data directory of a server whose old one cannot be read. Its options may need the
// plugins and components that its master has, and a time zone. maintenance and root are as for LoginsInitFile.
func (o Options) InitializeSQL(master variables.Profile, maintenance, root string) string {
	statements := zoneSQL(cmp.Or(o["default_time_zone"], master.Variables["time_zone"]))
	for i, urn := range master.Components {
		statements = append(statements, fmt.Sprintf("INSERT INTO mysql.component VALUES (%d, %[1]d, %s)", i+1, sqltext.String(urn)))
	}
	var plugins, logins [][]string
	for _, name := range master.Installed {
		if library := master.Plugins[name]; library != "" {
			plugins = append(plugins, []string{name, library})
		}
	}
	if user, password := loginOf(root); password == "" {
		plugins, logins = append(plugins, []string{"auth_socket", "auth_socket.so"}), [][]string{{user, "auth_socket", ""}}
	}
	for _, client := range []string{maintenance, root} {
		if user, password := loginOf(client); password != "" {
			logins = append(logins, []string{user, conn.HashPlugin, fmt.Sprintf("%x", conn.HashPassword(password))})
		}
	}
	return strings.Join(append(statements, bootstrapSQL(plugins, logins)...), ";\n") + ";\n"
}

// HashedAccount is an account with a hash of conn.HashPassword.
type HashedAccount struct {
	User string
	Hash []byte
}

// ReadyForCloneByHashes is ReadyForClone for a host that is not told the passwords.
func (s Server) ReadyForCloneByHashes(ctx context.Context, probe, control, replication HashedAccount) error {
	unknown := func(a HashedAccount) conn.Account { return conn.Account{User: a.User, Password: rand.Text()} }
	var statements []string
	for _, a := range []HashedAccount{replication, control, probe} { // the watchers act as soon as they can probe
		statements = append(statements, fmt.Sprintf("ALTER USER %s IDENTIFIED WITH %s AS 0x%x", conn.Grantee(unknown(a)), conn.HashPlugin,
			a.Hash))
	}
	if err := s.SuspendUntilClone(ctx); err != nil {
		return err
	}
	accounts := conn.Accounts{Probe: unknown(probe), Control: unknown(control), Replication: unknown(replication)}
	if err := s.ReadyForClone(ctx, accounts, []string{probe.User, control.User, replication.User}); err != nil {
		return err
	}
	return s.execWithoutBinlogFresh(ctx, statements)
}
