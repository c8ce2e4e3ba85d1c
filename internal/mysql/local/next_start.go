package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Launch is how a running mysqld was started.
type Launch struct {
	// Defaults are the arguments that choose its option files, and Args the others.
	Defaults, Args []string
	// Home is a MYSQL_HOME that the site has set.
	Home string
}

// LaunchOf reads a process's arguments and environment. One that has ended has none.
func LaunchOf(pid int) (l Launch) {
	words := func(name string) []string {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
		return strings.Split(string(text), "\x00")
	}
	for _, arg := range words("cmdline")[1:] {
		last := len(l.Args) - 1
		awaitsValue := last >= 0 && strings.HasPrefix(l.Args[last], "--") && !strings.Contains(l.Args[last], "=")
		switch {
		case strings.HasPrefix(arg, "--defaults-") || arg == "--no-defaults":
			l.Defaults = append(l.Defaults, arg)
		case awaitsValue && arg != "" && arg[0] != '-':
			l.Args[last] += "=" + arg
		default:
			l.Args = append(l.Args, arg)
		}
	}
	for _, variable := range words("environ") {
		if home, is := strings.CutPrefix(variable, "MYSQL_HOME="); is && home != OptionsHome {
			l.Home = home
		}
	}
	return l
}

// OnlyFile returns the value of --defaults-file, with which mysqld ignores MYSQL_HOME, or "".
func (l Launch) OnlyFile() string {
	return parseOptions(strings.Join(l.Defaults, "\n"))["defaults_file"]
}

// PrintOptions returns the options of the unit's next start, one a line.
func (l Launch) PrintOptions(ctx context.Context) (string, error) {
	groups := []string{"mysqld", "server"}
	mysqld, _ := askMysqld(ctx) // without it, the group of its version is left out
	if len(mysqld.groups) > 0 {
		groups = mysqld.groups
	}
	if dropIns, _ := filepath.Glob("/etc/systemd/system/mysql*.service.d/" + OptionsDropIn + ".conf"); len(dropIns) > 0 {
		l.Home = OptionsHome
	}
	cmd := exec.CommandContext(ctx, "my_print_defaults", slices.Concat(l.Defaults, groups)...)
	cmd.Env = append(os.Environ(), "HOME=/nonexistent", "MYSQL_HOME="+cmp.Or(l.Home, "/nonexistent")) // mysqld does not read root's files
	printed, err := cmd.Output()
	if exit, ran := errors.AsType[*exec.ExitError](err); ran && exit.Exited() {
		err = fmt.Errorf("%w: %s", errBrokenOptions, strings.Join(strings.Fields(string(exit.Stderr)), " "))
	}
	return string(printed) + strings.Join(l.Args, "\n"), err
}

var errBrokenOptions = errors.New("MySQL cannot read its option files")

// NextStart compares a running server with what its next start would be like. It logs in only when a file or the process has changed.
// The zero value is ready.
type NextStart struct {
	facts Facts
	seen  string
	loses []string
}

// Loses returns the settings that the chain needs, and that the server with this process and socket would not start with. It returns
// none if it cannot tell.
func (n *NextStart) Loses(ctx context.Context, pid int, socket string) []string {
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	launch, server := LaunchOf(pid), Server{socket: socket}
	read := func() (printed, state string, err error) {
		printed, err = launch.PrintOptions(ctx)
		persisted, _ := os.ReadFile(filepath.Join(n.facts.Variables["datadir"], persistedFile)) // it need not exist
		return printed, fmt.Sprint(pid, printed, string(persisted)), err
	}
	switch printed, state, err := read(); {
	case errors.Is(err, errBrokenOptions) && len(launch.Defaults) == 0: // a named file may be hidden by this process's sandbox
		return []string{"readable option files"}
	case err != nil:
		return nil
	case state == n.seen && len(n.loses) == 0, strings.Contains(printed, "failoverd_logs_nothing"): // of the dpkg hook, for root alone
		return n.loses
	}
	var err error
	if n.facts, err = server.Facts(ctx); err != nil {
		return n.loses
	}
	printed, state, unread := read()
	stored, err := server.queryColumn(ctx, "SELECT CONCAT(VARIABLE_NAME, '=', VARIABLE_VALUE) FROM performance_schema.persisted_variables")
	libraries, unlisted := server.queryColumn(ctx, "SELECT dl FROM mysql.plugin")
	values, _ := ValuesOf(ctx, strings.Split(printed, "\n")) // without them, the lines count as they are written
	for name, value := range values {
		printed += "\n" + name + "=" + value
	}
	if cmp.Or(unread, err, unlisted) == nil {
		n.seen, n.loses = state, n.facts.lostWith(printed+"\n"+strings.Join(stored, "\n"), libraries)
	}
	return n.loses
}

// neededSwitches are the switches that a server must not start without: the wanted value, and MySQL's default.
var neededSwitches = []struct {
	name          string
	wanted, usual bool
}{
	{"log_bin", true, true}, {"log_replica_updates", true, true}, {"performance_schema", true, true},
	{"relay_log_recovery", false, false}, {"skip_networking", false, false}, {"innodb_native_foreign_keys", true, false},
}

// lostWith returns what the chain needs, and the server would lose by a start with these options. installed are the libraries of
// mysql.plugin.
func (f Facts) lostWith(options string, installed []string) (lost []string) {
	next, now := parseOptions(options), f.Variables
	loses := func(name string, does bool) {
		if does {
			lost = append(lost, name)
		}
	}
	for _, name := range []string{"gtid_mode", "enforce_gtid_consistency"} { // also after that start, to name the cause
		loses(name, !next.isOn(name, f.version().GTIDsByDefault()))
	}
	for _, s := range neededSwitches {
		loses(s.name, (now[s.name] == "ON") == s.wanted && next.isOn(s.name, s.usual) != s.wanted)
	}
	loses("bind_address", isLoopbackOnly(next["bind_address"]) && !isLoopbackOnly(now["bind_address"]))
	loses("port", now["port"] != cmp.Or(next["port"], "3306"))
	loses("server_id", now["server_id"] != "1" && cmp.Or(next["server_id"], "1") == "1")
	loses("relay_log", next["relay_log"] == "" && !strings.HasSuffix(now["relay_log_basename"], "-relay-bin"))
	for _, plugin := range f.Plugins {
		library := strings.Replace(plugin, "rpl_semi_sync_", "semisync_", 1) + ".so"
		needed := plugin == "clone" || strings.HasPrefix(plugin, "rpl_semi_sync_")
		loses("plugin "+plugin, needed && !strings.Contains(options+strings.Join(installed, " "), library))
	}
	return lost
}
