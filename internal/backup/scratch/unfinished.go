package scratch

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// restoreState is the record of an unfinished restore, kept in its directory until the restore succeeds, so that another attempt can resume
// it.
type restoreState struct {
	Snapshot string `json:"snapshot"` // the name of the backup
	Password string `json:"password"` // the restore account's password
	// Unpacking is true if the files of a physical backup were being written, and no server has started on them yet.
	Unpacking bool `json:"unpacking,omitempty"`
}

// restoreStatePath returns the path of the file in dir that records an unfinished restore.
func restoreStatePath(dir string) string { return filepath.Join(dir, "restore.json") }

// Unfinished returns the name of the backup whose restore into dir did not finish, or "".
func Unfinished(dir string) (snapshot string, err error) {
	u, err := readRestoreState(dir)
	if u.Unpacking { // New takes any snapshot there
		return "", err
	}
	return u.Snapshot, err
}

// readRestoreState reads the record of an unfinished restore in dir. It returns a zero record if there is none.
func readRestoreState(dir string) (u restoreState, err error) {
	text, err := os.ReadFile(restoreStatePath(dir))
	if errors.Is(err, os.ErrNotExist) {
		return u, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &u)
	}
	if err != nil {
		return u, fmt.Errorf("read what is left of a restore: %w", err)
	}
	return u, nil
}

// writeRestoreState records the unfinished restore u in the server's directory, so that another attempt can resume it.
func (s *Server) writeRestoreState(u restoreState) error {
	text, err := json.Marshal(u)
	if err != nil {
		return err
	}
	return os.WriteFile(restoreStatePath(s.dir), text, 0o600)
}

// IsUnpacking reports whether dir holds the files of a physical backup in part.
func IsUnpacking(dir string) bool {
	u, _ := readRestoreState(dir) // without its record, nothing in it is of use
	return u.Unpacking
}

// ErrFilesKept is what Options.Files adds to its error if another attempt can use the files that it has written.
var ErrFilesKept = errors.New("the unpacked files are kept")

// lostAndFound is what the mount point of a new file system holds.
const lostAndFound = "lost+found"

// checkEmpty returns an error unless a directory is missing, empty, or a new mount point.
func checkEmpty(dir string) error {
	held, err := os.ReadDir(dir)
	for _, entry := range held {
		if entry.Name() != lostAndFound {
			return fmt.Errorf("%s is not empty: it holds %s", dir, entry.Name())
		}
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}
