package enroll

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
)

// storeKeyFiles are the patterns of the files in /etc/failoverd/secrets that each service's ExecReload copies into its RuntimeDirectory.
var storeKeyFiles = map[unit]string{watcherUnit: "s3-*-key", dumpUnit: "aws-*-key"}

// passOnStoreKeys reloads the services whose keys for the object store have changed. They cannot read /etc/failoverd/secrets, and systemd
// copies credentials only at a start.
func passOnStoreKeys(ctx context.Context) error {
	var failures []error
	for service, pattern := range storeKeyFiles {
		if hasChangedKeys(etcPath("secrets", pattern), "/run/"+string(service)) && service.property(ctx, "ActiveState") == "active" {
			_, err := runCommand(ctx, "systemctl", "reload", "--no-block", string(service))
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}

// hasChangedKeys reports whether a file that matches pattern differs from its copy in a service's directory runtime. Before the first
// reload there is no copy, and systemd hides a unit's credentials from other units. The directory's age then tells when the service began.
func hasChangedKeys(pattern, runtime string) bool {
	began, err := os.Stat(runtime)
	if err != nil {
		return false
	}
	isNewer := func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.ModTime().After(began.ModTime())
	}
	files, _ := filepath.Glob(pattern)
	return slices.ContainsFunc(files, func(path string) bool {
		copied := filepath.Join(runtime, filepath.Base(path))
		if info, err := os.Lstat(copied); err != nil || !info.Mode().IsRegular() {
			return isNewer(path) || isNewer(filepath.Dir(path)) // a file that was moved here keeps its time
		}
		present, err := os.ReadFile(path)
		has, _ := os.ReadFile(copied)
		return err == nil && !bytes.Equal(has, present)
	})
}
