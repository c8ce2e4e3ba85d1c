package rewind

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// DefaultLogBin is log_bin where no option sets it.
const DefaultLogBin = "binlog"

// Paths is where a server keeps its data and its binary log.
type Paths struct {
	DataDir string
	// LogBin is a name in DataDir, or a path, without an extension.
	LogBin string
}

// ConfiguredPaths returns datadir and log_bin from MySQL's option files. It uses the defaults of MySQL's packages for what they do not
// set.
func ConfiguredPaths(ctx context.Context) Paths {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	options, _ := exec.CommandContext(ctx, "my_print_defaults", "mysqld", "server").Output() // without it, the defaults
	host, _ := os.Hostname()
	return parsePaths(string(options), host)
}

// parsePaths reads datadir and log_bin from the output of my_print_defaults. The last value of an option wins.
func parsePaths(options, host string) Paths {
	place := Paths{DataDir: "/var/lib/mysql", LogBin: DefaultLogBin}
	for line := range strings.Lines(options) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch name = strings.TrimPrefix(strings.ReplaceAll(strings.TrimPrefix(name, "--"), "_", "-"), "loose-"); {
		case name == "datadir" && value != "":
			place.DataDir = value
		case name == "log-bin" && value == "":
			place.LogBin = host + "-bin"
		case name == "log-bin":
			place.LogBin = strings.TrimSuffix(value, filepath.Ext(value))
		}
	}
	return place
}
