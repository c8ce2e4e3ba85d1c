// Package datadir reads what a data directory tells without a login: its server's UUID, its tables' engines, and the mysqld that runs in
// it. It must not change a file.
package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// ServerUUID reads server_uuid from auto.cnf in a data directory.
func ServerUUID(dataDir string) (string, error) {
	path := filepath.Join(dataDir, "auto.cnf")
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(text)) {
		if key, value, ok := strings.Cut(line, "="); ok && strings.ReplaceAll(strings.TrimSpace(key), "_", "-") == "server-uuid" {
			return strings.ToLower(strings.TrimSpace(value)), nil
		}
	}
	return "", fmt.Errorf("%s names no server-uuid", path)
}
