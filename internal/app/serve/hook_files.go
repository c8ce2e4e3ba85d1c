package serve

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/textfile"
)

// hookFiles remembers the files that hooks name, by path, so that each is read only when it has changed.
type hookFiles map[string]hookFile

type hookFile struct {
	info os.FileInfo
	// digest and interpreter are empty unless the file begins with "#!".
	digest, interpreter string
}

// describeCommand returns a hook's command with each script's content in the place of its path, and whether this process can run it. A
// compiled program counts by its name alone, for it differs with each update and architecture.
func (files hookFiles) describeCommand(h config.Hook, watchers []string) (command []string, runs bool) {
	program := files.script(h.Command[0])
	if !isExecutable(h.Command[0]) || program.interpreter != "" && !isExecutable(program.interpreter) {
		return nil, false
	}
	command = []string{cmp.Or(program.digest, filepath.Base(h.Command[0]))}
	for _, word := range h.Command[1:] {
		command = append(command, cmp.Or(files.script(word).digest, withoutNames(word, watchers)))
	}
	return command, true
}

// withoutNames puts one mark for each watcher's name that is a word of argument. Were it only this watcher's name, an argument that is the
// same everywhere would differ at the watcher that it names.
func withoutNames(argument string, watchers []string) string {
	longestFirst := func(a, b string) int { return cmp.Or(len(b)-len(a), cmp.Compare(a, b)) } // "db" is a word of "db-2"
	for _, name := range slices.SortedFunc(slices.Values(watchers), longestFirst) {
		if strings.Contains(argument, name) {
			argument = regexp.MustCompile(`(\b|_)`+regexp.QuoteMeta(name)+`(\b|_)`).ReplaceAllString(argument, "${1}\x00${2}")
		}
	}
	return argument
}

func isExecutable(path string) bool {
	const execute = 1 // X_OK of access(2)
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && syscall.Access(path, execute) == nil
}

// script describes the file at an absolute path. Anything else, and what cannot be read, is no script.
func (files hookFiles) script(path string) hookFile {
	const read = 4 // R_OK of access(2)
	info, err := os.Stat(path)
	if !filepath.IsAbs(path) || err != nil || !info.Mode().IsRegular() || syscall.Access(path, read) != nil {
		return hookFile{}
	}
	if last := files[path]; os.SameFile(last.info, info) && last.info.Size() == info.Size() && last.info.ModTime().Equal(info.ModTime()) {
		return last
	}
	settled := time.Since(info.ModTime()).Abs() > time.Second // or the next write may get the same time
	found := hookFile{info: info}
	text, err := readScript(path)
	if text != nil {
		found.digest = digest(text)
		line, _, _ := strings.Cut(string(text[len("#!"):]), "\n")
		if words := strings.Fields(line); len(words) > 0 {
			found.interpreter = words[0]
		}
	}
	if err == nil && settled {
		files[path] = found
	}
	return found
}

// readScript returns the content of a file if it begins with "#!", and nil otherwise.
func readScript(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	mark, err := io.ReadAll(io.LimitReader(file, 2))
	if string(mark) != "#!" {
		return nil, err
	}
	rest, err := io.ReadAll(io.LimitReader(file, textfile.MaxBytes))
	return append(mark, rest...), err
}
