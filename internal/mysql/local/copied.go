package local

import (
	"fmt"
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// The lines by which the file of copied settings records the host's own options at the time of the copy, and marks one that has yielded.
const (
	recordHead = "# What the host's own files set when this one was written:\n"
	recordLine = "# had "
	yieldMark  = "# left to my.cnf: "
)

func digest(value string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(variables.ValueOf(value, ""))))
}

// Record returns the comments from which Yielding later tells what has changed in these, the host's own options.
func (o Options) Record() string {
	text := recordHead
	for _, name := range slices.Sorted(maps.Keys(o)) {
		text += recordLine + name + " " + digest(o[name]) + "\n"
	}
	return text
}

// OptionIn returns the variable and the written value in a line of an option file or of my_print_defaults. ValuesOf tells what mysqld
// makes of that.
func OptionIn(line string) (name, value string) {
	name, value, _ = strings.Cut(strings.TrimPrefix(line, "--"), "=")
	name = variables.NameOf(name)
	prefixed := switchPrefix.FindStringSubmatch(name)
	switch {
	case prefixed == nil || slices.Contains(namedSo, name):
		return name, value
	case (prefixed[1] == "enable") == (value == "0"): // 0 turns the prefix round
		return prefixed[2], "OFF"
	}
	return prefixed[2], "ON"
}

// switchPrefix matches an option that switches a variable on or off. The names in namedSo only look so.
var (
	switchPrefix = regexp.MustCompile(`^(skip|disable|enable)_(\w+)$`)
	namedSo      = []string{"skip_external_locking", "skip_name_resolve", "skip_networking", "skip_replica_start", "skip_show_database",
		"skip_grant_tables", "enable_cascade_triggers", "enable_secondary_engine_statistics"}
)

// displaces has the variables whose copied value would contradict a new line for another.
var displaces = map[string]string{"character_set_server": "collation_server", "expire_logs_days": "binlog_expire_logs_seconds",
	"innodb_log_file_size": "innodb_redo_log_capacity"}

// Yielding returns the variables whose copied values give way, because the host's own options have changed since the copy. text is the
// file that has them. One of 0.7.0 has no record: there, later names the variables of the option files that are newer than it.
func (o Options) Yielding(copied Options, text string, later []string) (names []string) {
	had := map[string]string{}
	for line := range strings.Lines(text) {
		if entry, is := strings.CutPrefix(strings.TrimSpace(line), recordLine); is {
			name, sum, _ := strings.Cut(entry, " ")
			had[name] = sum
		}
	}
	for name, value := range o {
		changed := slices.Contains(later, name)
		if strings.Contains(text, recordHead) {
			changed = had[name] != digest(value)
		}
		contradicted := copied[name]
		if name == "character_set_server" { // its own copy may have yielded at an earlier start
			contradicted, _, _ = strings.Cut(copied[displaces[name]], "_")
		}
		if changed && !variables.Gives(value, contradicted) {
			names = append(names, displaces[name])
		}
		if changed {
			names = append(names, name)
		}
	}
	for name, value := range copied {
		if _, set := o[name]; !set && had[name] == digest(value) { // the copy only repeated a line that is gone
			names = append(names, name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		_, is := copied[name]
		return !is || variables.NeedsNewDataDirectory(name) ||
			name == "plugin_load_add"
	})
}

// Yield returns the text of an option file in which the lines of these variables are comments.
func Yield(text string, names []string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if name, _ := OptionIn(line); slices.Contains(names, name) {
			out.WriteString(yieldMark)
		}
		out.WriteString(line)
	}
	return out.String()
}
