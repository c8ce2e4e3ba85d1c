package follow

import (
	"os"
	"time"
)

// bumpModTime sets the staged file's mtime to a later second than that of the file it replaces. Python's bytecode cache and PHP's OPcache
// compare whole seconds, and would miss the second of two quick changes.
func bumpModTime(staged, replaced string) error {
	before, err := os.Stat(replaced)
	if err != nil {
		return nil // there is nothing to be taken for
	}
	earliest := before.ModTime().Truncate(time.Second).Add(time.Second)
	if ahead := time.Until(earliest); ahead < -time.Second || ahead > time.Minute { // a clock that was set back has its own times
		return nil
	}
	return os.Chtimes(staged, time.Time{}, earliest)
}
