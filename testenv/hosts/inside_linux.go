package hosts

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/testenv"
)

// Path returns where this machine finds a file of the host. The error says that the host is down.
func (h *Host) Path(name string) (string, error) {
	pid := h.systemd()
	if pid == "" {
		return "", errors.New(h.Name + " is down")
	}
	return filepath.Join("/proc", pid, "root", name), nil
}

// Process returns the ID that the oldest process of a service has on this machine, or 0 while it has none.
func (h *Host) Process(service string) int {
	text, _ := os.ReadFile(filepath.Join(h.cgroup(), "payload/system.slice", service+".service", "cgroup.procs"))
	first, _, _ := strings.Cut(string(text), "\n")
	pid, _ := strconv.Atoi(first)
	return pid
}

// MySQL returns the host's server, for SQL as root. It stays usable when the host is rebooted or replaced.
func (h *Host) MySQL(in testenv.Install) (*testenv.Server, error) {
	return testenv.Attach(h.Name, h.Address, 3306, in, h.rootLogin)
}

var passwordOption = regexp.MustCompile(`(?m)^password = (.*)$`)

func (h *Host) rootLogin() (socket, password string, err error) {
	root, err := h.Path("/")
	if err != nil {
		return "", "", err
	}
	options, _ := os.ReadFile(filepath.Join(root, "root/.my.cnf")) // without it root has no password
	if found := passwordOption.FindSubmatch(options); found != nil {
		password = string(found[1])
	}
	return filepath.Join(root, h.site.Platform.Socket), password, nil
}
