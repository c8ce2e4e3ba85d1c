package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"syscall"
)

// PersistedFile is where SET PERSIST writes, in the data directory.
const PersistedFile = "mysqld-auto.cnf"

// expiryVariables decide which binary logs mysqld purges at its start.
var expiryVariables = []string{"binlog_expire_logs_seconds", "binlog_expire_logs_auto_purge", "expire_logs_days"}

// ExpiryIsLate reports whether AdvanceExpiry has something to do in a data directory.
func ExpiryIsLate(dataDir string) bool {
	text, _ := os.ReadFile(filepath.Join(dataDir, PersistedFile)) // it need not exist
	return withEarlyExpiry(text) != nil
}

// AdvanceExpiry makes a persisted expiry of the binary log hold from the beginning of the next start. MySQL before 8.4.8 applies a
// persisted dynamic variable after it has purged by my.cnf's value, but reads the static ones with its options. So the entry moves to
// those. No statement can do that, and a running mysqld undoes it with its next SET PERSIST of any variable.
func AdvanceExpiry(dataDir string) error {
	dir, err := os.OpenRoot(dataDir)
	if err != nil {
		return err
	}
	defer dir.Close()
	was, err := dir.ReadFile(PersistedFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text := withEarlyExpiry(was)
	if err != nil || text == nil {
		return err
	}
	const next = PersistedFile + ".failoverd"
	_ = dir.Remove(next)   // what a crash has left
	defer dir.Remove(next) // what an error leaves
	if err := writeLike(dir, PersistedFile, next, text); err != nil {
		return err
	}
	now, err := dir.ReadFile(PersistedFile)
	if err != nil || !bytes.Equal(now, was) {
		return errors.Join(errors.New(PersistedFile+" has changed meanwhile"), err)
	}
	if err := dir.Rename(next, PersistedFile); err != nil {
		return err
	}
	self, err := dir.Open(".")
	if err != nil {
		return err
	}
	return errors.Join(self.Sync(), self.Close())
}

// writeLike creates a synced file with the owner and mode of the model.
func writeLike(dir *os.Root, model, name string, text []byte) error {
	info, err := dir.Stat(model)
	if err != nil {
		return err
	}
	file, err := dir.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, info.Mode().Perm())
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	_, err = file.Write(text)
	return errors.Join(err, file.Chown(int(owner.Uid), int(owner.Gid)), file.Sync(), file.Close())
}

// section is a JSON object of PersistedFile.
type section map[string]json.RawMessage

// withEarlyExpiry returns the text of PersistedFile with the expiry among the static variables, or nil if there is nothing to move.
func withEarlyExpiry(text []byte) []byte {
	var file, dynamic section
	if json.Unmarshal(text, &file) != nil {
		return nil
	}
	dynamicKey := "mysql_dynamic_variables"
	staticKey := "mysql_static_variables"
	nested := string(file["Version"]) == "1" // before 8.0.29
	if nested {
		dynamicKey = "mysql_server"
		staticKey = "mysql_server_static_options"
	}
	if json.Unmarshal(file[dynamicKey], &dynamic) != nil {
		return nil
	}
	parent := file
	if nested {
		parent = dynamic
	}
	var kept section
	_ = json.Unmarshal(parent[staticKey], &kept) // most servers have none
	static := section{}
	maps.Copy(static, kept)
	moved := false
	for _, name := range expiryVariables {
		if dynamic[name] != nil {
			static[name] = dynamic[name]
			delete(dynamic, name)
			moved = true
		}
	}
	if !moved {
		return nil
	}
	parent[staticKey] = static.encode()
	file[dynamicKey] = dynamic.encode()
	if len(dynamic) == 0 { // as mysqld writes it
		delete(file, dynamicKey)
	}
	return file.encode()
}

func (s section) encode() []byte {
	text, _ := json.Marshal(s) // each member was read as JSON
	return text
}
