package hosts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// patience is how long a host may take to boot or to shut down.
const patience = 3 * time.Minute

// Host is one machine of a site.
type Host struct {
	Name    string
	Address string

	site *Site
	// stock names the layer below its disk.
	stock   string
	machine *testenv.Program
	virtual bool
}

func (h *Host) cgroup() string { return filepath.Join(h.site.cgroup, h.Name) }

// Powered says whether the host is on.
func (h *Host) Powered() bool { return h.machine != nil && h.machine.Running() }

// systemd is the ID that the host's first process has on this machine, or empty while the host is down.
func (h *Host) systemd() string {
	text, _ := os.ReadFile(filepath.Join(h.cgroup(), "payload/init.scope/cgroup.procs"))
	for pid := range strings.FieldsSeq(string(text)) {
		if status, _ := os.ReadFile("/proc/" + pid + "/status"); strings.Contains(string(status), "\t1\nNSpgid:") {
			return pid
		}
	}
	return ""
}

// Shell returns the command line that runs a bash script as the host's root. The error says that the host is down.
func (h *Host) Shell(script string) ([]string, error) {
	command := slices.Concat([]string{"env", "--ignore-environment", "--chdir=/root", "HOME=/root", "USER=root", "SHELL=/bin/bash",
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive",
		"AWS_EC2_METADATA_DISABLED=true", "GOCOVERDIR=/dev/shm/cover"}, h.site.Platform.variables(),
		[]string{"bash", "-e", "-o", "pipefail", "-c", script})
	if h.virtual {
		return h.virtualShell(command), nil
	}
	pid := h.systemd()
	if pid == "" {
		return nil, errors.New(h.Name + " is down")
	}
	return append([]string{"sh", "-ec", `mkdir -p "$1"; echo $$ >"$1/cgroup.procs"; shift; exec "$@"`,
		"sh", filepath.Join(h.cgroup(), "payload/shell"), "nsenter", "--all", "--target", pid}, command...), nil
}

// Command prepares a script to run on the host. It is killed with its children when ctx ends.
func (h *Host) Command(ctx context.Context, script string) *exec.Cmd {
	line, err := h.Shell(script)
	if err != nil {
		return &exec.Cmd{Path: "sh", Err: err}
	}
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 2 * time.Second
	return cmd
}

// Run runs a script, which ends at its first failing command, and returns all that it printed. The error has that too.
func (h *Host) Run(ctx context.Context, script string) (string, error) {
	out, err := h.Command(ctx, script).CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s# %s: %w\n%s", h.Name, script, err, out)
	}
	return string(out), nil
}

// Boot switches the host on, and returns when it takes commands. Its services may still be starting.
func (h *Host) Boot(ctx context.Context) error {
	if h.Powered() {
		return errors.New(h.Name + " is on already")
	}
	s := h.site
	if err := s.Subnet.Plug(ctx, h.Name); err != nil {
		return err
	}
	machine, err := s.Subnet.StartProgram(h.Name, filepath.Join(s.dir, h.Name+".console"), "bash", filepath.Join(s.dir, "boot.sh"),
		h.Name, s.dir, s.root, h.cgroup(), s.nspawn, s.libraries, h.stock)
	if err != nil {
		return err
	}
	h.machine = machine
	return h.awaitSystemd(ctx, "")
}

// awaitSystemd waits for another systemd than the one that had the process ID before.
func (h *Host) awaitSystemd(ctx context.Context, before string) error {
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	limit := patience
	if h.virtual {
		limit *= 3
	}
	err := testenv.Poll(ctx, limit, func(ctx context.Context) error {
		if !h.Powered() {
			giveUp()
		}
		if h.systemd() == before {
			return errors.New("no new systemd runs")
		}
		_, err := h.Run(ctx, "systemctl is-active basic.target")
		return err
	})
	if err != nil {
		return fmt.Errorf("boot %s: %w\n%s", h.Name, err, h.machine.Output())
	}
	return nil
}

// AwaitStarted returns when all services of the boot have started or failed.
func (h *Host) AwaitStarted(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, err := h.Run(ctx, "systemctl is-system-running --wait || systemctl is-active multi-user.target")
	return err
}

// Reboot is "systemctl reboot", and returns when the host takes commands again.
func (h *Host) Reboot(ctx context.Context) error {
	before := h.systemd()
	if _, err := h.Run(ctx, "systemd-run --quiet --no-block systemctl reboot"); err != nil {
		return err
	}
	return h.awaitSystemd(ctx, before)
}

// ShutDown is "systemctl poweroff", and returns when the host is off.
func (h *Host) ShutDown(ctx context.Context) error {
	if _, err := h.Run(ctx, "systemd-run --quiet --no-block systemctl poweroff"); err != nil {
		return err
	}
	return testenv.Poll(ctx, patience, func(context.Context) error {
		if h.Powered() {
			return errors.New(h.Name + " is still on")
		}
		return nil
	})
}

// copyPrefix begins the name of a host's copy.
const copyPrefix = "c"

// Copy returns a new machine at another address, with a copy of the disk of a host that is off. It is off too, and not among the Hosts.
func (h *Host) Copy(ctx context.Context) (*Host, error) {
	if h.Powered() {
		return nil, errors.New(h.Name + " is on")
	}
	s, name := h.site, copyPrefix+h.Name
	copied := &Host{Name: name, Address: s.Subnet.Address(name), site: s, stock: h.stock}
	s.others = append(s.others, copied)
	return copied, run("copy the disk of "+h.Name, exec.CommandContext(ctx, "sh", "-ec", `mkdir "$2"; cp --archive "$1/changes" "$2"`, "sh",
		filepath.Join(s.dir, h.Name), filepath.Join(s.dir, name)))
}

// Replace gives a host that is off a new disk, and boots it. It is then a stock host with a MySQL of another UUID, and without failoverd.
func (h *Host) Replace(ctx context.Context) error {
	if h.Powered() {
		return errors.New(h.Name + " is on")
	}
	if err := os.RemoveAll(filepath.Join(h.site.dir, h.Name)); err != nil {
		return err
	}
	if err := h.Boot(ctx); err != nil {
		return err
	}
	if _, err := h.Run(ctx, "systemctl start $UNIT; systemctl stop $UNIT; rm /var/lib/mysql/auto.cnf"); err != nil {
		return err
	}
	return h.startMySQL(ctx)
}

// startMySQL does what the manual asks of a new host: MySQL runs, and root logs in without being asked.
func (h *Host) startMySQL(ctx context.Context) error {
	_, err := h.Run(ctx, "systemctl start $UNIT; "+h.site.Platform.FirstLogin)
	return err
}

// PowerOff is a loss of power: the host falls silent, and all its processes end at once. Unlike a real one, it loses no page cache.
func (h *Host) PowerOff(ctx context.Context) error {
	if err := h.site.Subnet.Unplug(ctx, h.Name); err != nil {
		return err
	}
	h.machine.Kill()
	return testenv.Poll(ctx, patience, func(context.Context) error {
		events, err := os.ReadFile(filepath.Join(h.cgroup(), "cgroup.events"))
		if err == nil && !strings.Contains(string(events), "populated 0") {
			return errors.New(h.Name + " still has processes")
		}
		return err
	})
}
