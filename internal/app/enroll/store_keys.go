package enroll

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
)

// passOnStoreKeys reloads the services whose keys for the object store have changed. They cannot read /etc/failoverd/secrets, and systemd
// copies credentials only at a start. Their ExecReload puts the files into their RuntimeDirectory.
func passOnStoreKeys(ctx context.Context) error {
	var failures []error
	for _, service := range []unit{watcherUnit, dumpUnit} {
		name := string(service)
		if hasChangedKeys(etcPath("secrets"), "/run/credentials/"+name+".service", "/run/"+name) {
			_, err := runCommand(ctx, "systemctl", "reload", "--no-block", name)
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}

// hasChangedKeys reports whether a key in the directory secrets differs from what a running service has: the copy in its directory runtime,
// or else its credential.
func hasChangedKeys(secrets, credentials, runtime string) bool {
	loaded, _ := filepath.Glob(filepath.Join(credentials, "*-key"))
	for _, credential := range loaded {
		name := filepath.Base(credential)
		present, err := os.ReadFile(filepath.Join(secrets, name))
		if err != nil || !exists(runtime) {
			continue
		}
		has := filepath.Join(runtime, name)
		if info, err := os.Lstat(has); err != nil || !info.Mode().IsRegular() {
			has = credential
		}
		if content, _ := os.ReadFile(has); !bytes.Equal(content, present) {
			return true
		}
	}
	return false
}
