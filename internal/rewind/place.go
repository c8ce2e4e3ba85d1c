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

// Place is where a server keeps its data and its binary log.
type Place struct {
	DataDir string
	// LogBin is a name in DataDir, or a path, without an extension.
	LogBin string
}

// ConfiguredPlace returns the place that MySQL's option files name. What they do not name is as the packages of MySQL have it.
func ConfiguredPlace(ctx context.Context) Place {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	options, _ := exec.CommandContext(ctx, "my_print_defaults", "mysqld", "server").Output() // without it, the defaults
	host, _ := os.Hostname()
	return placeIn(string(options), host)
}

// placeIn reads the output of my_print_defaults, an option a line. The last one wins.
func placeIn(options, host string) Place {
	place := Place{DataDir: "/var/lib/mysql", LogBin: DefaultLogBin}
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
