package guard

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
)

// foundLogs are the logs that a mysqld was writing at some time, and their indexes. pid is 0 if none ran.
type foundLogs struct {
	pid     int
	logs    []openLog
	indexes []openFile
	at      time.Time
}

// openLog is a binary log or relay log that a process writes to.
type openLog struct {
	openFile
	kind api.FileKind
}

// openFile is a file that a process had open.
type openFile struct {
	// link is the path of the process's file descriptor in /proc, and target where that pointed.
	link, target string
	// name is the file's path as the process knows it. It differs from target if somebody has removed or moved the file.
	name string
}

// hasChanged reports whether the file was closed, removed or moved since it was found.
func (f openFile) hasChanged() bool {
	target, _ := os.Readlink(f.link)
	return target != f.target
}

// findLogs looks through all processes, and all files of mysqld, only if one of the files that it had before has changed, or it may have
// opened another: a busy one has thousands.
func (p procFS) findLogs(dataDir string, before foundLogs) foundLogs {
	const lookAgainAfter = 10 * time.Second
	changed := slices.ContainsFunc(before.logs, openLog.hasChanged) || slices.ContainsFunc(before.indexes, openFile.hasChanged)
	if len(before.logs) > 0 && time.Since(before.at) < lookAgainAfter && !changed {
		return before
	}
	pid, _ := p.findMysqld(dataDir)
	if pid == 0 {
		return foundLogs{}
	}
	return p.logsOf(pid)
}

// logsOf returns the logs of a mysqld, under the names that it knows.
func (p procFS) logsOf(pid int) foundLogs {
	found, _ := p.openLogs(pid)
	for i, log := range found.logs {
		found.logs[i].name = cmp.Or(p.pathInIndex(found, log), log.name)
	}
	return found
}

// openLogs returns the binary logs and relay logs that a process has open for writing. It needs neither my.cnf nor an account.
func (p procFS) openLogs(pid int) (foundLogs, error) {
	found := foundLogs{pid: pid, at: time.Now()}
	descriptors, err := os.ReadDir(p.path(pid, "fd"))
	if datadir.IsProcessGone(err) {
		return found, nil
	}
	for _, d := range descriptors {
		f := openFile{link: p.path(pid, "fd/"+d.Name())}
		f.target, _ = os.Readlink(f.link)
		f.name = strings.TrimSuffix(f.target, " (deleted)")
		isIndex := strings.HasSuffix(f.name, ".index")
		if (!isIndex && !logFileName.MatchString(f.name)) || !p.isOpenForWriting(pid, d.Name()) {
			continue
		}
		if isIndex {
			found.indexes = append(found.indexes, f)
		} else if kind, ok := detectLogKind(f.link, f.name); ok {
			found.logs = append(found.logs, openLog{f, kind})
		}
	}
	return found, err
}

// listedWith returns the entries of the index that ends with this log, or nil.
func (found foundLogs) listedWith(log openLog) []string {
	for _, index := range found.indexes {
		text, _ := index.read()
		entries := strings.Split(strings.TrimSpace(string(text)), "\n")
		if filepath.Base(entries[len(entries)-1]) == filepath.Base(log.name) {
			return entries
		}
	}
	return nil
}

// read returns the file's content, also if it was removed.
func (f openFile) read() ([]byte, error) {
	file, err := os.Open(f.link)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if f.hasChanged() { // the descriptor may have been that of a tablespace
		return nil, os.ErrClosed
	}
	return io.ReadAll(file)
}

// pathInIndex returns the path under which mysqld has created a log that was moved to another directory, or "".
func (p procFS) pathInIndex(found foundLogs, log openLog) string {
	entries := found.listedWith(log)
	if entries == nil {
		return ""
	}
	path := entries[len(entries)-1]
	if !filepath.IsAbs(path) {
		cwd, _ := os.Readlink(p.path(found.pid, "cwd"))
		path = filepath.Join(cwd, path)
	}
	named, err := os.Stat(p.path(found.pid, "root"+path))
	actual, _ := os.Stat(log.link)
	if err == nil && os.SameFile(named, actual) { // a symbolic link gives a file two paths
		return ""
	}
	return path
}
