package scratch

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// installation holds the paths of a MySQL installation: mysqld, its plugins and its error messages.
type installation struct {
	mysqld string
	// These directories are empty if mysqld's defaults are right. Only a relocated installation needs them.
	base, plugins, messages string
}

// HasMysqld reports whether there is a mysqld for a caller that names none.
func HasMysqld() bool {
	_, err := findInstall("")
	return err == nil
}

// findInstall looks for mysqld: the given path, else FAILOVERD_MYSQLD, else on PATH.
func findInstall(path string) (installation, error) {
	path = cmp.Or(path, os.Getenv("FAILOVERD_MYSQLD"))
	if path == "" {
		found, err := exec.LookPath("mysqld")
		if err != nil {
			return installation{}, fmt.Errorf("no mysqld to run: %w; install one or name it in FAILOVERD_MYSQLD", err)
		}
		path = found
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return installation{}, err
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return installation{}, fmt.Errorf("mysqld: %w", err)
	}
	in := installation{mysqld: path}
	base := filepath.Dir(filepath.Dir(path))
	in.messages = findDirWithFile(base, "english/errmsg.sys", "share/mysql", "share", "share/mysql-*")
	in.plugins = findDirWithFile(base, "semisync_source.so", "lib/mysql/plugin", "lib/plugin", "lib64/mysql/plugin", "lib/*/mysql/plugin")
	if in.messages != "" {
		in.base = base
	}
	return in, nil
}

// findDirWithFile returns the first of places, directories under base, that contains file, or "".
func findDirWithFile(base, file string, places ...string) string {
	for _, place := range places {
		if found, _ := filepath.Glob(filepath.Join(base, place, file)); len(found) > 0 {
			return filepath.Clean(found[0][:len(found[0])-len(file)])
		}
	}
	return ""
}
