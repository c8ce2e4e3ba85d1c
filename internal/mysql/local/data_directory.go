package local

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// DataDirectory is the path of an empty server's data directory, whose contents are to be made anew. It may be a mount point, so the new
// and the former files wait in hidden directories inside of it, which mysqld ignores.
type DataDirectory string

// Staging returns the directory that "mysqld --initialize" is to fill.
func (d DataDirectory) Staging() string { return filepath.Join(string(d), ".failoverd-new") }

// moving holds the former files while only some of them are there, and former once all are.
func (d DataDirectory) moving() string { return filepath.Join(string(d), ".failoverd-moving") }
func (d DataDirectory) former() string { return filepath.Join(string(d), ".failoverd-former") }

// innoDBDirectories are the variables that can put files of InnoDB outside the data directory.
var innoDBDirectories = []string{"innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory", "innodb_doublewrite_dir"}

// FilesOutside returns the variables by which InnoDB has files outside the data directory. Those would not fit a new one.
func (f Facts) FilesOutside() (outside Settings) {
	for _, name := range innoDBDirectories {
		dir := filepath.Clean(f.Variables[name])
		if dir != "." && dir != filepath.Clean(f.Variables["datadir"]) {
			outside = append(outside, Setting{name, f.Variables[name]})
		}
	}
	return outside
}

// InitializeOptions returns the options of "mysqld --initialize" for a data directory that fits the master's.
func (l Likeness) InitializeOptions() (options []string) {
	for name, value := range l.master.Variables {
		if variables.NeedsNewDataDirectory(name) && l.master.ClassOf(name) == variables.Copied {
			options = append(options, "--"+name+"="+value)
		}
	}
	slices.Sort(options)
	return options
}

// InitializeSQL makes the server read-only, proves that it is empty, and returns the init_file for its new data directory. That gives it
// the logins of root and Debian's maintenance account, as password hashes, and the plugins of its package. users are failoverd's accounts.
func (s Server) InitializeSQL(ctx context.Context, l Likeness, users []string) (string, error) {
	if _, err := s.closeEmpty(ctx, users); err != nil {
		return "", err
	}
	plugins, logins, err := s.pluginsAndLogins(ctx)
	return strings.Join(append(l.zoneSQL(), bootstrapSQL(plugins, logins)...), ";\n") + ";\n", err
}

// pluginsAndLogins reads the arguments of bootstrapSQL.
func (s Server) pluginsAndLogins(ctx context.Context) (plugins, logins [][]string, err error) {
	if plugins, err = s.run(ctx, []string{"SELECT name, dl FROM mysql.plugin"}); err != nil {
		return nil, nil, err
	}
	logins, err = s.run(ctx, []string{"SELECT User, plugin, HEX(COALESCE(authentication_string, '')) FROM mysql.user " +
		"WHERE Host = 'localhost' AND User IN (" + conn.HostUsers + ")"})
	return plugins, logins, err
}

// bootstrapSQL returns the statements that give a new data directory plugins (name, library) and administrators at localhost (user, plugin,
// hash in hexadecimal).
func bootstrapSQL(plugins, logins [][]string) (statements []string) {
	for _, plugin := range plugins {
		statements = append(statements, fmt.Sprintf("REPLACE INTO mysql.plugin VALUES (%s, %s)", sqltext.String(plugin[0]),
			sqltext.String(plugin[1])))
	}
	for _, login := range logins {
		if user := sqltext.String(login[0]); login[0] != "root" {
			statements = append(statements, "CREATE USER IF NOT EXISTS "+user+"@localhost",
				"GRANT ALL ON *.* TO "+user+"@localhost WITH GRANT OPTION")
		}
	}
	for _, login := range logins {
		statements = append(statements, setLoginSQL(login))
	}
	return statements
}

// setLoginSQL does not use ALTER USER, for the login's plugin may not be loaded yet.
func setLoginSQL(login []string) string {
	return fmt.Sprintf("UPDATE mysql.user SET plugin = %s, authentication_string = X'%s', password_expired = 'N' WHERE User = %s",
		sqltext.String(login[1]), login[2], sqltext.String(login[0]))
}

// Exchange puts the new files in place of the former ones, while mysqld is stopped.
func (d DataDirectory) Exchange() error {
	if err := moveData(string(d), d.moving()); err != nil {
		return err
	}
	if err := os.Rename(d.moving(), d.former()); err != nil {
		return err
	}
	return d.Install()
}

// Install puts the new files into a data directory that has no others.
func (d DataDirectory) Install() error {
	if err := moveData(d.Staging(), string(d)); err != nil {
		return err
	}
	return os.RemoveAll(d.Staging())
}

// IsTorn reports whether Exchange or Revert has not ended, so that mysqld must not start.
func (d DataDirectory) IsTorn() bool { return isThere(d.Staging()) || isThere(d.moving()) }

// Revert brings the former files back, while mysqld is stopped. It continues from wherever Exchange, or it itself, has ended.
func (d DataDirectory) Revert() error {
	if isThere(d.former()) {
		if err := moveData(string(d), d.Staging()); err != nil {
			return err
		}
		if err := os.Rename(d.former(), d.moving()); err != nil {
			return err
		}
	}
	if isThere(d.moving()) {
		if err := moveData(d.moving(), string(d)); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(d.moving()), d.Tidy())
}

// Tidy removes the files that are not in use, once mysqld runs.
func (d DataDirectory) Tidy() error {
	return errors.Join(os.RemoveAll(d.Staging()), os.RemoveAll(d.former()))
}

// dataFile matches the data and logs of an empty server. Its keys, UUID and persisted variables are not among them, nor a person's files.
var dataFile = regexp.MustCompile(`^(mysql|sys|performance_schema|failoverd|mysql\.ibd|mysql_upgrade_\w+|ibdata\d+|ibtmp\d+|ib_\w+|` +
	`undo_\d+|#.+)$`)

// logFile matches a binary or relay log, or its index.
var logFile = regexp.MustCompile(`^(.+)\.(\d{6}|index)$`)

// isData reports whether the named file in dir is the server's. Only its index tells a log from a person's "dump.202401".
func isData(dir, name string) bool {
	log := logFile.FindStringSubmatch(name)
	return dataFile.MatchString(name) || log != nil && isThere(filepath.Join(dir, log[1]+".index"))
}

// moveData moves a server's data and logs. Of the files that "mysqld --initialize" has made, it leaves the keys and the UUID behind.
func moveData(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	isNew := from == DataDirectory(to).Staging() // innodb_data_file_path may give any name
	for _, entry := range entries {              // by name, so an index goes after its logs
		name := entry.Name()
		if !isData(from, name) && !(isNew && filepath.Ext(name) != ".pem" && name != "auto.cnf") {
			continue
		}
		if err := os.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}

func isThere(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
