package local

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// OptionsHome is the MYSQL_HOME that the drop-in OptionsDropIn gives mysqld's unit. AppArmor and SELinux let mysqld read there.
const OptionsHome, OptionsDropIn = "/etc/mysql/failoverd", "failoverd-options"

// Options are the options with which mysqld will start, by the names of their variables. They tell where a stopped server has its files.
type Options map[string]string

// ReadOptions reads MySQL's option files, and what was persisted in the data directory. dataDir is empty, or names the server's; if the
// option files have another, they are another server's.
func ReadOptions(ctx context.Context, dataDir string) Options {
	ctx, cancel := context.WithTimeout(ctx, helpTimeout+3*time.Second)
	defer cancel()
	printed, _ := Launch{}.PrintOptions(ctx) // without my_print_defaults, the defaults
	o := parseOptions(printed)
	if dataDir != "" && filepath.Clean(dataDir) != filepath.Clean(o.DataDir()) {
		o = Options{"datadir": dataDir}
	}
	var persisted struct {
		Static map[string]struct{ Value string } `json:"mysql_static_variables"`
	}
	text, _ := os.ReadFile(o.inDataDir(persistedFile)) // most servers persist no read-only variable
	_ = json.Unmarshal(text, &persisted)
	for name, variable := range persisted.Static {
		o[name] = variable.Value
	}
	return o
}

// persistedFile is where SET PERSIST writes.
const persistedFile = "mysqld-auto.cnf"

// parseOptions reads the output of my_print_defaults. The last value of an option wins.
func parseOptions(printed string) Options {
	o := Options{}
	for line := range strings.Lines(printed) {
		name, value := OptionIn(strings.TrimSuffix(line, "\n"))
		o[name] = value
	}
	return o
}

// isOn reports whether a switch is on. usual is its default.
func (o Options) isOn(name string, usual bool) bool {
	value, set := o[name]
	if !set {
		return usual
	}
	return !slices.Contains([]string{"0", "OFF", "FALSE", "WARN", "OFF_PERMISSIVE", "ON_PERMISSIVE"}, strings.ToUpper(value))
}

// DataDir returns datadir, or the default of MySQL's packages.
func (o Options) DataDir() string { return cmp.Or(o["datadir"], "/var/lib/mysql") }

// LogBin returns the base of the binary log: a name in the data directory, or a path, without an extension.
func (o Options) LogBin() string {
	switch value, set := o["log_bin"]; {
	case !set:
		return "binlog"
	case value != "":
		return strings.TrimSuffix(value, filepath.Ext(value))
	}
	host, _ := os.Hostname()
	return host + "-bin"
}

// DoublewriteDir returns the directory of the doublewrite files. InnoDB puts a # before a plain name, which could be a database's.
func (o Options) DoublewriteDir() string {
	dir := cmp.Or(o["innodb_doublewrite_dir"], ".")
	if !strings.ContainsAny(dir[:1], "/.#") {
		dir = "#" + dir
	}
	return o.inDataDir(dir)
}

// inDataDir resolves a path as mysqld does, which works in its data directory.
func (o Options) inDataDir(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(o.DataDir(), path)
}
