package local

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// ValuesOf returns the values that mysqld makes of these lines of my_print_defaults, by variable. It leaves out what mysqld is not asked:
// paths, secrets and the options of plugins.
func ValuesOf(ctx context.Context, lines []string) (Options, error) {
	usual, err := askMysqld(ctx)
	if err != nil {
		return nil, err
	}
	withheld := map[string]bool{}
	for _, line := range lines {
		name, value := OptionIn(line)
		withheld[name] = withheld[name] || !usual.mayRead(name, value)
	}
	asked := slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		name, _ := OptionIn(line)
		return withheld[name] || !strings.HasPrefix(line, "--")
	})
	answer, err := askMysqld(ctx, asked...)
	if err != nil {
		return nil, err
	}
	values := Options{}
	for _, line := range asked {
		name, written := OptionIn(line)
		switch value := answer.values[name]; {
		case value == "TRUE":
			values[name] = "ON"
		case value == "FALSE":
			values[name] = "OFF"
		case exponent.MatchString(value): // it has lost digits
			values[name] = written
		default:
			values[name] = value
		}
	}
	return values, nil
}

// help is what "mysqld --verbose --help" tells: the groups that it reads in option files, and the value of each option.
type help struct {
	groups []string
	values Options
}

var (
	// notForHelp has the options that make mysqld do or load something, and those whose value depends on the process that is asked.
	notForHelp = regexp.MustCompile(`^(help|verbose|daemonize|initialize\w*|validate_config|keyring_\w+|log_error(_services)?|` +
		`(log_bin|relay_log)(_index)?|secure_file_priv|lower_case_table_names|open_files_limit)$`)
	exponent = regexp.MustCompile(`^[\d.]+e[+-]\d+$`)
)

// mayRead reports whether mysqld may get an option. It runs as root then, and every user can read its arguments.
func (h help) mayRead(name, value string) bool {
	usual, listed := h.values[name]
	namesFile := usual == "(No default value)" || strings.Contains(usual+value, "/")
	return listed && !namesFile && !notForHelp.MatchString(name) && variables.Visible(name, value) == value
}

// helpTimeout limits a run of mysqld, which takes a tenth of a second.
const helpTimeout = 5 * time.Second

// helps has each answer of askMysqld, by the program's file and the options.
var helps sync.Map

// askMysqld runs the host's mysqld with these options alone. It reads no option file, and touches no data directory.
func askMysqld(ctx context.Context, options ...string) (help, error) {
	path, info, err := findMysqld()
	if err != nil {
		return help{}, err
	}
	key := fmt.Sprintf("%q %d %v %q", path, info.Size(), info.ModTime(), options)
	if known, is := helps.Load(key); is {
		return known.(help), nil
	}
	ctx, cancel := context.WithTimeout(ctx, helpTimeout)
	defer cancel()
	args := []string{"--no-defaults", "--verbose", "--help", "--datadir=/nonexistent", "--secure-file-priv=NULL"}
	cmd := exec.CommandContext(ctx, path, append(args, options...)...)
	cmd.Dir = "/"
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") }) // not mysqld's unit
	printed, err := cmd.Output()
	if exit, ran := errors.AsType[*exec.ExitError](err); ran && exit.Exited() {
		return help{}, fmt.Errorf("mysqld refuses its options: %s", firstError(exit.Stderr))
	}
	if err != nil {
		return help{}, fmt.Errorf("%s --verbose --help: %w", path, err)
	}
	answer := parseHelp(string(printed))
	if len(answer.values) == 0 {
		return help{}, fmt.Errorf("%s --verbose --help lists no variables", path)
	}
	helps.Store(key, answer)
	return answer, nil
}

// findMysqld returns the mysqld that was installed with my_print_defaults, or else the one on the PATH.
func findMysqld() (string, os.FileInfo, error) {
	places := []string{"mysqld"}
	if printer, err := exec.LookPath("my_print_defaults"); err == nil {
		dir := filepath.Dir(printer)
		places = []string{dir + "/mysqld", dir + "/../sbin/mysqld", dir + "/../libexec/mysqld", "mysqld"}
	}
	for _, place := range places {
		if path, err := exec.LookPath(place); err == nil {
			info, err := os.Stat(path)
			return path, info, err
		}
	}
	return "", nil, errors.New("mysqld is neither beside my_print_defaults nor on the PATH")
}

// firstError returns the first error in mysqld's log, or all of a text that has none.
func firstError(log []byte) string {
	if _, rest, found := bytes.Cut(log, []byte("[ERROR] ")); found {
		log, _, _ = bytes.Cut(rest, []byte("\n"))
	}
	return strings.Join(strings.Fields(string(log)), " ")
}

// parseHelp reads the table that stands between a line of dashes and an empty line.
func parseHelp(printed string) help {
	h := help{values: Options{}}
	inTable := false
	for line := range strings.SplitSeq(printed, "\n") {
		groups, namesGroups := strings.CutPrefix(line, "The following groups are read: ")
		switch {
		case namesGroups:
			h.groups = strings.Fields(groups)
		case strings.HasPrefix(line, "-----"), line == "":
			inTable = line != ""
		case inTable:
			option, value, _ := strings.Cut(line, " ")
			h.values[variables.NameOf(option)] = strings.TrimLeft(value, " ")
		}
	}
	return h
}
