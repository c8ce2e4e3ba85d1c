package guard

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/owned"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
)

// MySQL numbers a new log after the highest file in the directory. When a person has removed them all, it begins at 1 again, and a
// master's commits then stop waiting for acknowledgements. An empty file under the removed log's name prevents that.

// keepNames gives each removed log that mysqld still writes an empty file, and each removed index a copy. What fails, as at a full disk,
// is tried again at the next call.
func (p procFS) keepNames(dataDir string, found foundLogs, logger hclog.Logger) {
	keep := func(f openFile, content []byte) {
		if createFile(p.path(found.pid, "root"+f.name), content) == nil {
			logger.Warn("a file of mysqld was removed, and its name is kept", "file", f.name)
		}
	}
	for _, log := range found.logs {
		if p.hasLostName(dataDir, found.pid, log.openFile) {
			keep(log.openFile, nil)
		}
	}
	for _, index := range found.indexes {
		if !p.hasLostName(dataDir, found.pid, index) {
			continue
		}
		if content, err := index.read(); err == nil {
			keep(index, content)
		}
	}
}

// hasLostName reports whether mysqld still writes to a file under whose name there is none. MySQL itself closes a file before it removes
// it. A data directory that is being emptied is left so.
func (p procFS) hasLostName(dataDir string, pid int, f openFile) bool {
	if f.name == f.target {
		return false
	}
	_, err := os.Lstat(p.path(pid, "root"+f.name))
	if !errors.Is(err, fs.ErrNotExist) || f.hasChanged() {
		return false
	}
	_, err = datadir.ServerUUID(dataDir)
	return err == nil
}

// createFile writes a new file for the owner of its directory.
func createFile(path string, text []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return err
	}
	owned.Adopt(path)
	_, err = file.Write(text)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path)) // MySQL would take half an index for the whole
	}
	return nil
}

// removal says which files of a log are missing. kept is true for each of its files that is in the directory and not empty. A removed
// current log counts only once its name is kept, for a rotation would go back to number 1 before that.
func (found foundLogs) removal(log openLog, kept map[string]bool) api.Removal {
	if log.name != log.target {
		if _, named := kept[filepath.Base(log.name)]; named {
			return api.CurrentLogRemoved
		}
		return api.NoLogRemoved
	}
	removed := api.NoLogRemoved
	previous := ""
	for _, entry := range found.listedWith(log) {
		name := filepath.Base(entry)
		if baseOf(name) != baseOf(log.name) { // it is from before log_bin was changed
			continue
		}
		if previous != "" && api.LogNumber(name) <= api.LogNumber(previous) {
			return api.LogsRenumbered
		}
		if !kept[name] {
			removed = api.EarlierLogsRemoved
		}
		previous = name
	}
	return removed
}

// baseOf returns the name of a log's file without its directory and number.
func baseOf(path string) string { return strings.TrimRight(filepath.Base(path), "0123456789") }
