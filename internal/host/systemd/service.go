// Package systemd reads a service's unit, runs a command with that service's settings, and keeps open files across a restart. The package
// must not know chains or backups.
package systemd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/unit"
)

// Service is an installed service with its drop-ins.
type Service struct {
	Name string
	// Command is its ExecStart=.
	Command []string
	// settings are the options of the section [Service] that affect the process: user, credentials, environment, limits, sandbox.
	settings []*unit.UnitOption
}

// ErrNoService means that the machine does not run systemd, or has no such unit.
var ErrNoService = errors.New("systemd has no such service")

// trialVariable is set in the environment of a test run of a service's command (Service.Try). It holds the service's name.
const trialVariable = "FAILOVERD_TRIAL_OF"

// InTrial reports whether this process is a test run of a service's command, in a transient unit with the service's settings.
func InTrial() bool { return os.Getenv(trialVariable) != "" }

// Load reads the unit of a service, such as "failoverd-watcher", from disk.
func Load(ctx context.Context, name string) (Service, error) {
	if _, err := os.Stat("/run/systemd/system"); err != nil { // sd_booted(3)
		return Service{}, ErrNoService
	}
	text, err := exec.CommandContext(ctx, "systemctl", "cat", name+".service").Output()
	if err != nil {
		return Service{}, fmt.Errorf("%w: %w", ErrNoService, err)
	}
	return parseUnit(name, text)
}

// supervisionPrefixes are the prefixes of the unit settings that control how systemd starts, monitors and stops a service. Try omits them.
var supervisionPrefixes = []string{"Type", "Exec", "Restart", "Watchdog", "NotifyAccess", "FileDescriptorStore", "Timeout", "PIDFile",
	"RemainAfterExit", "Standard"}

// parseUnit reads the command and the other [Service] settings from text, the unit file of the systemd service name.
func parseUnit(name string, text []byte) (Service, error) {
	options, err := unit.DeserializeOptions(bytes.NewReader(text))
	if err != nil {
		return Service{}, fmt.Errorf("the unit of %s: %w", name, err)
	}
	s := Service{Name: name}
	for _, o := range options {
		o.Value = strings.ReplaceAll(o.Value, "\\\n", " ")
		switch {
		case o.Section != "Service":
		case o.Name == "ExecStart":
			s.Command = strings.Fields(o.Value)
		case !slices.ContainsFunc(supervisionPrefixes, func(start string) bool { return strings.HasPrefix(o.Name, start) }):
			s.settings = append(s.settings, o)
		}
	}
	return s, nil
}

// CanTry returns nil if this process can test-run a service's command in a transient unit, which needs root and D-Bus, and else the reason.
func CanTry() error {
	if os.Geteuid() != 0 {
		return errors.New("only root can do that")
	}
	if _, err := os.Stat("/run/dbus/system_bus_socket"); err != nil {
		return errors.New("systemd-run needs D-Bus, which does not run here")
	}
	return nil
}

// outputParent is where a trial's output passes through files. SELinux lets systemd write there, and lets only a person's shell send
// pipes over the bus.
var outputParent = "/run/systemd"

// Try runs the service's command with further arguments in a transient unit with the service's settings, and returns its exit
// code. The service itself is not touched. The transient unit is stopped when ctx ends.
func (s Service) Try(ctx context.Context, args []string, stdout, stderr io.Writer) (code int, err error) {
	name := fmt.Sprintf("%s-check-%d.service", s.Name, os.Getpid())
	dir, err := os.MkdirTemp(outputParent, "failoverd-check-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	cmd := exec.CommandContext(ctx, "systemd-run", s.systemdRunArgs(name, dir, args)...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = stdout, stderr, time.Second
	err = cmd.Run()
	for i, w := range []io.Writer{stdout, stderr} {
		if said, _ := os.ReadFile(fmt.Sprint(dir, "/", i+1)); len(said) > 0 { // a unit that cannot be set up has none
			_, _ = w.Write(said)
		}
	}
	if ctx.Err() != nil {
		stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		_ = exec.CommandContext(stopping, "systemctl", "stop", "--no-block", name).Run() // it may have ended
		return 0, ctx.Err()
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// systemdRunArgs returns the arguments of systemd-run for the transient unit with this name, whose output goes to dir.
func (s Service) systemdRunArgs(name, dir string, args []string) []string {
	// systemd-run resolves no specifiers. Credentials belong to the transient unit, everything else to the service.
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // Linux has it
	specifiers := strings.NewReplacer("%%", "%", "/run/credentials/%n", "/run/credentials/"+name, "%d", "/run/credentials/"+name,
		"/run/credentials/"+s.Name+".service", "/run/credentials/"+name, "%n", s.Name+".service", "%N", s.Name, "%p", s.Name,
		"%E", "/etc", "%S", "/var/lib", "%t", "/run", "%b", strings.ReplaceAll(strings.TrimSpace(string(boot)), "-", ""))
	out := []string{"--quiet", "--wait", "--collect", "--unit=" + name, "--setenv=" + trialVariable + "=" + s.Name,
		"--property=StandardOutput=file:" + dir + "/1", "--property=StandardError=file:" + dir + "/2"}
	for _, o := range s.settings {
		out = append(out, "--property="+o.Name+"="+specifiers.Replace(o.Value))
	}
	out = append(out, "--property=RuntimeDirectoryPreserve=yes", "--") // the service may have its sockets there
	return slices.Concat(out, s.Command, args)
}
