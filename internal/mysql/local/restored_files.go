package local

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// Restoring returns the directory for a whole restored server. Its files are on the right disk there, and AppArmor and SELinux allow them.
func (d DataDirectory) Restoring() string { return filepath.Join(string(d), ".failoverd-restore") }

func (d DataDirectory) restoredData() string { return filepath.Join(d.Restoring(), "data") }

// WhyNotFilesOf returns why the server cannot run on the files of one with these settings, or "".
func (f Facts) WhyNotFilesOf(settings map[string]string) string {
	if outside := f.FilesOutside(); len(outside) > 0 {
		return fmt.Sprintf("InnoDB has files outside the data directory here (%s)", outside)
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if variables.NeedsNewDataDirectory(name) && settings[name] != f.Variables[name] {
			return fmt.Sprintf("it has %s = %s, and this server has %s", name, settings[name], f.Variables[name])
		}
	}
	return ""
}

// HostSQL returns the statements that give another server this one's plugins, and the logins of root and Debian's maintenance account,
// from its next start on. They contain password hashes.
func (s Server) HostSQL(ctx context.Context) (statements []string, err error) {
	plugins, logins, err := s.pluginsAndLogins(ctx)
	for _, login := range logins {
		who := sqltext.String(login[0]) + "@localhost"
		statements = append(statements, "CREATE USER IF NOT EXISTS "+who+" IDENTIFIED BY '"+rand.Text()+"a1!'", // for any password policy
			"GRANT ALL ON *.* TO "+who+" WITH GRANT OPTION", setLoginSQL(login)+" AND Host = 'localhost'")
	}
	return append(statements, bootstrapSQL(plugins, nil)...), err
}

// PrepareRestored gives the restored server's files to mysqld's user, and removes its logs and persisted variables.
func (d DataDirectory) PrepareRestored(uid, gid int) error {
	return filepath.WalkDir(d.restoredData(), func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !entry.IsDir() && (entry.Name() == persistedFile || logFile.MatchString(entry.Name())):
			return os.Remove(path)
		}
		return os.Lchown(path, uid, gid)
	})
}

// InstallRestored replaces the files of the stopped, empty server with these options by the restored ones. Its keys, UUID and persisted
// variables stay. It continues from wherever an earlier call has ended.
func InstallRestored(o Options) error {
	d := DataDirectory(o.DataDir())
	if isThere(d.restoredData()) {
		old, err := FindOldData(o)
		if err != nil {
			return err
		}
		old = slices.DeleteFunc(old, func(path string) bool { return filepath.Base(path) == "auto.cnf" })
		if err := errors.Join(old.Remove(), d.Tidy()); err != nil {
			return err
		}
		if err := os.Rename(d.restoredData(), d.Staging()); err != nil {
			return err
		}
	}
	if isThere(d.Staging()) {
		if err := d.Install(); err != nil {
			return err
		}
	}
	return os.RemoveAll(d.Restoring())
}
