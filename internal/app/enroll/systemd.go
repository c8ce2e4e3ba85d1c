package enroll

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// commandTimeout limits the run time of an external command. systemd itself waits for ever for some units, MySQL's among them.
const commandTimeout = 15 * time.Minute

// command runs a program and returns its combined output. On failure, the error contains the output too.
func command(ctx context.Context, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, commandTimeout, fmt.Errorf(
		"\"%s %s\" has not ended within %s; \"systemctl list-jobs\" shows what goes on", program, strings.Join(args, " "), commandTimeout))
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.WaitDelay = 5 * time.Second // a child of it may keep the output open
	out, err := cmd.CombinedOutput()
	text := strings.TrimSpace(string(out))
	if err != nil {
		return text, cmp.Or(context.Cause(ctx), fmt.Errorf("%s", cmp.Or(text, program+": "+err.Error())))
	}
	return text, nil
}

// check runs failoverd itself with args, to test a service's configuration as its systemd unit will read it.
func check(ctx context.Context, args ...string) error {
	self, err := os.Executable()
	if err == nil {
		_, err = command(ctx, self, args...)
	}
	return err
}

// unit is the name of a systemd unit.
type unit string

const (
	watcherUnit  unit = "failoverd-watcher"
	guardUnit    unit = "failoverd-guard"
	dumpUnit     unit = "failoverd-dump"
	followUnit   unit = "failoverd-follow"
	refreshTimer unit = "failoverd-refresh.timer"
)

func (u unit) property(ctx context.Context, name string) string {
	value, _ := command(ctx, "systemctl", "show", "--value", "--property", name, string(u)) // without systemd no unit has any
	return value
}

func (u unit) installed(ctx context.Context) bool { return u.property(ctx, "LoadState") == "loaded" }

// oldestSystemd is the first version with LoadCredential, by which the units give the services their passwords.
const oldestSystemd = 247

// checkInstalled returns an error unless the host has a recent systemd, failoverd's units and the service user.
func checkInstalled(ctx context.Context) error {
	version, _ := command(ctx, "systemctl", "--version") // without systemd no unit is installed
	if err := checkSystemd(version); err != nil {
		return err
	}
	if !refreshTimer.installed(ctx) {
		return refusef("systemd does not run here, or lacks failoverd's units").
			WithHelp("install the package of this version, or the tarball as docs/packages.md says")
	}
	if _, _, err := serviceIDs(); err != nil {
		return refusef("%v", err)
	}
	return nil
}

// checkSystemd refuses a systemd that is too old. version is what "systemctl --version" prints.
func checkSystemd(version string) error {
	var number int
	if _, err := fmt.Sscanf(version, "systemd %d", &number); err != nil || number >= oldestSystemd {
		return nil
	}
	return refusef("this host has systemd %d, and failoverd's units need %d: they give the services their passwords by LoadCredential",
		number, oldestSystemd).WithHelp("take Debian 11, Ubuntu 22.04, RHEL 9 or later")
}

// dropIn returns the systemd drop-in file name.conf for the unit.
func (u unit) dropIn(name, content string) file {
	return file{fmt.Sprintf("%s/%s.service.d/%s.conf", unitsDir, u, name), content, public}
}

// mayWrite returns the drop-in that lets the service write in the directories.
func (u unit) mayWrite(dirs ...string) file {
	content := header + "[Service]\n"
	for _, dir := range dirs {
		content += "ReadWritePaths=" + unitWord(dir) + "\n"
	}
	return u.dropIn("enroll", content)
}

// unitWord quotes a path for a unit file.
func unitWord(path string) string { return strconv.Quote(strings.ReplaceAll(path, "%", "%%")) }

// systemctl reloads the unit files, and runs "systemctl verb" on the unit. An error includes the last lines of the unit's log.
func (u unit) systemctl(ctx context.Context, verb string) error {
	if _, err := command(ctx, "systemctl", "daemon-reload"); err != nil {
		return err
	}
	if _, err := command(ctx, "systemctl", verb, string(u)); err != nil {
		return u.withLog(ctx, err)
	}
	return nil
}

func (u unit) withLog(ctx context.Context, err error) error {
	log, _ := command(ctx, "journalctl", "--unit", string(u), "--lines", "8", "--output", "cat", "--no-pager")
	return fmt.Errorf("%w\n%s", err, log)
}

// settleTime is how long a service must keep running to count as started. systemd only knows that its program was found.
const settleTime = time.Second

// start adds a step that enables and starts the unit, and verifies that it stays up. With anew it restarts a running unit.
func (p *Plan) start(u unit, anew bool) {
	p.add("start "+string(u), func(ctx context.Context) error {
		verb := "start"
		if anew {
			verb = "restart"
		}
		if _, err := command(ctx, "systemctl", "enable", string(u)); err != nil {
			return err
		}
		if err := u.systemctl(ctx, verb); err != nil || u == refreshTimer {
			return err
		}
		process := u.property(ctx, "MainPID")
		if !retry.Sleep(ctx, settleTime) {
			return ctx.Err()
		}
		if u.property(ctx, "ActiveState") != "active" || u.property(ctx, "MainPID") != process {
			return u.withLog(ctx, fmt.Errorf("%s does not keep running", u))
		}
		return nil
	})
}

// runs reports whether the unit is active, or about to be.
func (u unit) runs(ctx context.Context) bool {
	return strings.HasPrefix(u.property(ctx, "ActiveState"), "activ")
}
