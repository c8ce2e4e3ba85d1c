package enroll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/follow/proxy"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/gtidmode"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
)

// Options are the operator's settings for this host in "failoverd init" and "failoverd enroll". All are optional.
type Options struct {
	// Name defaults to the short host name. Address defaults to the local address from which the host reaches the watchers.
	Name, Address, Zone string
	// Roles selects which of the token's roles the host takes. The default is all of them.
	Roles []journal.HostRole
	// StoreKeys are this host's own keys for the object store.
	StoreKeys api.StoreKeys
	// BackupStore is where a dump server puts the backups. The default is the watchers' store.
	BackupStore string
	// Encryption has the keys of a dump server's backups.
	Encryption Encryption
	// Proxies and Targets tell a web server's applications where the master is. The default is a proxy at DefaultProxy.
	Proxies []proxy.Config
	Targets []Target
	// Standby makes the host's new product the standby of a peer.
	Standby Standby
	// Wait is how long a MySQL server may take to join its product, including the clone.
	Wait time.Duration
	// LookWait is how long the replicas of a chain without GTIDs may take to show their state. WithoutReplicas names those that its switch
	// to GTIDs leaves out.
	LookWait        time.Duration
	WithoutReplicas []string
	// Version is failoverd's version, which the watchers record for this host.
	Version string
}

// host is the machine that is being set up, with its options and its state from earlier enrollments.
type host struct {
	Options
	product string
	console Console
	// named is true if Name comes from the operator or an earlier enrollment. replaces is true if the token replaces an existing host.
	named, replaces bool
	// goneAddress is the address from an earlier enrollment, if no interface has it now and the operator gave no address.
	goneAddress string
	// finished lists the roles that the host has from earlier enrollments.
	finished []journal.HostRole
	mysql    local.Server
	// storeCA is the private CA of the watchers' store, as PEM, or empty.
	storeCA string
	// backup, if not nil, is the backup to restore into the MySQL server. backupText describes it.
	backup     Backup
	backupText string
	// policy is the product's failover policy at the time of the backup, or nil.
	policy *topology.Policy
	// variables are the settings of the product's inventory at that time.
	variables map[string]string
	// site is set if the host founds a standby. peerCA is the CA of its peer, as PEM, or empty.
	site   *topology.Site
	peerCA string
	// tokenID is that of the token of "failoverd enroll". askAgain repeats its request to the watchers, and is nil in a preview.
	tokenID  string
	askAgain func(context.Context) (api.Grant, error)
	// passing is true for a web server with a token for many hosts.
	passing bool
	// modelUnseen is true if the master's settings were not known when the operator saw the plan.
	modelUnseen bool
	// looked has the replicas of a server without GTIDs, once they were examined.
	looked *gtidmode.Found
	// outcome collects the steps' closing messages for the operator.
	outcome []string
}

func (h *host) hasRole(role journal.HostRole) bool { return slices.Contains(h.Roles, role) }

func (h *host) hasMySQL() bool { return h.hasRole(journal.DatabaseHost) || h.hasRole(journal.DumpHost) }

// refusef returns an API error with the code Refused, which tells the operator that the command has changed nothing.
func refusef(format string, args ...any) *api.Error { return api.Errorf(api.Refused, format, args...) }

func usageErrorf(format string, args ...any) error {
	return &app.ConfigError{Err: fmt.Errorf(format, args...)}
}

// lockHost takes the host-wide lock of init, enroll and leave. It fails if the caller is not root, or another command holds the lock.
func lockHost() (unlock func(), err error) {
	if os.Geteuid() != 0 {
		return nil, refusef("only root can set up a host").WithHelp("run the command with sudo")
	}
	dir, err := os.Open(unitsDir)
	if err != nil {
		return nil, refusef("this host lacks systemd: %v", err).WithHelp("docs/manual-setup.md has the set-up without it")
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(refusef("another \"failoverd init\", \"enroll\" or \"leave\" runs on this host"), dir.Close())
	}
	return func() { _ = dir.Close() }, nil
}

// lockAndCheckHost takes the host-wide lock, and checks that systemd, failoverd's units and its user are installed.
func lockAndCheckHost(ctx context.Context) (unlock func(), err error) {
	if unlock, err = lockHost(); err != nil {
		return nil, err
	}
	if err := checkInstalled(ctx); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// enrolledRoles returns the roles that the host has from earlier enrollments.
func enrolledRoles() (roles []journal.HostRole) {
	listed, _ := os.ReadFile(enrolledFile) // a new host has none
	for role := range strings.FieldsSeq(string(listed)) {
		roles = append(roles, journal.HostRole(role))
	}
	return roles
}

// newHost returns the local host to set up for product, with the options in o checked and their defaults filled in. watcher is a watcher's
// host:port, or empty before there is one.
func newHost(o Options, product, watcher string, console Console) (*host, error) {
	h := &host{Options: o, product: product, console: console, mysql: localServer(), finished: enrolledRoles()}
	for _, role := range machineRoles {
		if cert, err := pki.Inspect(etcPath(role + ".crt")); err == nil {
			h.Name = cmp.Or(h.Name, cert.Name)
			h.Address = cmp.Or(append([]string{h.Address}, cert.Hosts...)...)
		}
	}
	if own, _ := net.InterfaceAddrs(); o.Address == "" && watcher != "" && isAddressGone(h.Address, own) {
		h.goneAddress, h.Address = h.Address, ""
	}
	if h.named = h.Name != ""; !h.named {
		name, _ := os.Hostname() // an empty name is refused below
		h.Name, _, _ = strings.Cut(name, ".")
	}
	if h.Address == "" {
		var err error
		if h.Address, err = ownAddress(watcher); err != nil {
			return nil, usageErrorf("%w: give --address, the one by which the other hosts reach this one", err)
		}
	}
	if err := topology.CheckHost(h.Name, h.Address, h.Zone); err != nil {
		return nil, usageErrorf("%w: see --name, --address and --zone", err)
	}
	switch {
	case !h.hasRole(journal.WebHost) && len(h.Proxies)+len(h.Targets) > 0:
		return nil, usageErrorf("--proxy and --target are for the role web, and this host becomes %s", journal.JoinRoles(h.Roles, " and "))
	case !h.hasRole(journal.DumpHost) && h.BackupStore+h.Encryption.Identity != "":
		return nil, usageErrorf("--backup-store and --identity are for the role dump, and this host becomes %s",
			journal.JoinRoles(h.Roles, " and "))
	}
	return h, nil
}

// ownAddress returns the address by which this host reaches the watcher. Without a watcher it is the host's only address.
func ownAddress(watcher string) (string, error) {
	if watcher != "" {
		route, err := net.Dial("udp", watcher) // this sends nothing
		if err != nil {
			return "", fmt.Errorf("this host has no route to the watcher %s", watcher)
		}
		defer route.Close()
		return route.LocalAddr().(*net.UDPAddr).IP.String(), nil
	}
	all, err := net.InterfaceAddrs()
	if err != nil {
		return "", err
	}
	return onlyAddress(all)
}

// onlyAddress returns the only IPv4 address that other hosts can reach, or without any the only IPv6 address.
func onlyAddress(all []net.Addr) (string, error) {
	var v4, v6 []string
	for _, address := range all {
		if network, is := address.(*net.IPNet); is && network.IP.IsGlobalUnicast() && network.IP.To4() != nil {
			v4 = append(v4, network.IP.String())
		} else if is && network.IP.IsGlobalUnicast() {
			v6 = append(v6, network.IP.String())
		}
	}
	if len(v4) == 0 {
		v4 = v6
	}
	if len(v4) != 1 {
		return "", fmt.Errorf("this host has %d addresses (%s)", len(v4), strings.Join(v4, ", "))
	}
	return v4[0], nil
}

// planTitle returns the heading of the plan, such as "db1 (10.0.0.1) becomes a watcher".
func (h *host) planTitle() string {
	names := map[journal.HostRole]string{journal.WatcherHost: "a watcher", journal.DatabaseHost: "a database server of " + h.product,
		journal.DumpHost: "the dump server of " + h.product, journal.WebHost: strings.TrimSuffix("a web server of "+h.product, " of ")}
	var roles []string
	for _, role := range h.Roles {
		roles = append(roles, names[role])
	}
	return fmt.Sprintf("%s (%s) becomes %s", h.Name, h.Address, strings.Join(roles, " and "))
}

// planConfigFiles adds a step that writes a service's configuration file and the files that it names. It reports whether any differs. A
// configuration that the operator wrote, or may have edited since an enrollment, is kept with all its files.
func (h *host) planConfigFiles(p *Plan, role journal.HostRole, configuration file, others ...file) (changed bool) {
	if h.keepsConfig(role, configuration.path) {
		if !configuration.isUpToDate() {
			p.note("%s is kept as it is. Move it away first to get a new one.", configuration.path)
		}
		return false
	}
	return p.addWriteStep(append(others, configuration)...)
}

// keepsConfig reports whether the role's configuration file at path is the operator's, or may have been edited since an enrollment.
func (h *host) keepsConfig(role journal.HostRole, path string) bool {
	present, err := os.ReadFile(path)
	return err == nil && (slices.Contains(h.finished, role) || !strings.HasPrefix(string(present), generatedHeader))
}

// saveRoles adds the host's roles to the file that lists its enrolled roles.
func (h *host) saveRoles() error {
	all := slices.DeleteFunc(slices.Clone(journal.HostRoles), func(role journal.HostRole) bool {
		return !h.hasRole(role) && !slices.Contains(h.finished, role)
	})
	return file{enrolledFile, journal.JoinRoles(all, "\n") + "\n", public}.write()
}

// newAPIClient returns a client for the watchers' API, which authenticates with the host's certificate file of this base name, such as
// "guard".
func newAPIClient(certificate string) (*api.Client, error) {
	_, config, err := pki.LoadTLS(caFile, etcPath(certificate+".crt"), etcPath(certificate+".key"))
	if err != nil {
		return nil, err
	}
	c, err := api.NewClient([]string{watchersFile}, config)
	if err == nil {
		c.Via, c.RetryFor = api.ViaCLI, 15*time.Second // a watcher may be starting
	}
	return c, err
}

// watcherListFile returns the file that lists the watchers' API URLs.
func watcherListFile(watchers []api.Watcher) file {
	var urls []string
	for _, w := range watchers {
		if w.API != "" {
			urls = append(urls, w.API+"\n")
		}
	}
	slices.Sort(urls)
	return file{watchersFile, "# The watchers. \"failoverd tls refresh\" keeps this list current.\n" + strings.Join(urls, ""), public}
}
