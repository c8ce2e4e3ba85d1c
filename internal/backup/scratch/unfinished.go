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
	if u.Unpacking { // New begins anew there, with any snapshot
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
