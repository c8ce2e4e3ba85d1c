// Package endpoints reads lists of watchers' addresses. An entry that is an absolute path names a file with one address a line. Enrolled
// hosts use such a file, so that a change of the watchers needs no change of each service's configuration. The package must not know chains
// or backups.
package endpoints

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

// IsFile reports whether an entry of an endpoint list is the path of a file with addresses.
func IsFile(entry string) bool { return filepath.IsAbs(entry) }

// Expand replaces each file among the entries by its addresses. It skips empty lines, and lines that begin with #.
func Expand(entries []string) ([]string, error) {
	var all []string
	for _, entry := range entries {
		if !IsFile(entry) {
			all = append(all, entry)
			continue
		}
		text, err := textfile.Read(entry)
		if err != nil {
			return nil, fmt.Errorf("the file with the watchers' addresses: %w", err)
		}
		before := len(all)
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				all = append(all, line)
			}
		}
		if len(all) == before {
			return nil, fmt.Errorf("%s has no watcher's address: write one https://host:port on each line", entry)
		}
	}
	return all, nil
}

// Reloading returns a function that gives the current addresses, which read derives from entries. If an entry is a file, each call rereads
// it, and falls back to the initial addresses while it is unreadable. The error is that of the initial read.
func Reloading(entries []string, read func(entries []string) ([]string, error)) (present func() []string, err error) {
	first, err := read(entries)
	if err != nil {
		return nil, err
	}
	return func() []string {
		if slices.ContainsFunc(entries, IsFile) {
			if now, err := read(entries); err == nil {
				return now
			}
		}
		return first
	}, nil
}
