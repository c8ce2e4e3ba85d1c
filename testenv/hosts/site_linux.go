package hosts

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/s3"
)

var (
	//go:embed boot.sh
	bootScript []byte
	//go:embed janitor.sh
	janitorScript string
)

// Site is four hosts, db1 to db4, and their object store. Each host runs MySQL as its platform installs it; db4 runs nginx and PHP too.
// Nothing of it outlives this program.
type Site struct {
	Platform Platform
	Hosts    []*Host
	Subnet   *testenv.Subnet
	Store    *s3.Strict
	// OtherStore is a URL that takes the place of Store, and OtherKeys has the variables that each host needs for it.
	OtherStore, OtherKeys string
	// Share is a directory of this machine that each host has as /mnt.
	Share string

	others            []*Host // copies, and the web server
	dir, root, cgroup string
	nspawn, libraries string
	names             net.PacketConn // of the name server
	janitor           *exec.Cmd
	leash             io.Closer // the janitor begins when this is closed
}

// Unavailable says why this machine cannot run hosts, or is nil.
func Unavailable(ctx context.Context) error {
	if err := testenv.NetnsWorks(); err != nil {
		return err
	}
	for _, tool := range []string{"nsenter", "setpriv", "git", "nft"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("hosts under systemd need the program %s", tool)
		}
	}
	if _, err := cgroups(); err != nil {
		return err
	}
	return run("hosts under systemd need namespaces",
		exec.CommandContext(ctx, "unshare", "--mount", "--net", "--cgroup", "--pid", "--fork", "--mount-proc", "true"))
}

// cgroups finds the machine's unified hierarchy.
func cgroups() (string, error) {
	for _, dir := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		var fs unix.Statfs_t
		if unix.Statfs(dir, &fs) == nil && fs.Type == unix.CGROUP2_SUPER_MAGIC && unix.Access(dir, unix.W_OK) == nil {
			return dir, nil
		}
	}
	return "", errors.New("hosts under systemd need a writable cgroup2 file system")
}

// Prepare fills the caches, so that the next Up of this tree's package takes seconds.
func Prepare(ctx context.Context, p Platform, progress func(string)) error {
	if err := Unavailable(ctx); err != nil {
		return err
	}
	if err := (&Site{Platform: p}).findTools(ctx, progress); err != nil {
		return err
	}
	_, err := Package(ctx, progress)
	return err
}

// Up boots new hosts and installs the package deb on each. It returns when MySQL runs on all of them.
func Up(ctx context.Context, p Platform, deb string, progress func(string)) (*Site, error) {
	if err := Unavailable(ctx); err != nil {
		return nil, err
	}
	s := &Site{Platform: p}
	if err := s.findTools(ctx, progress); err != nil {
		return nil, err
	}
	err := s.prepare(ctx, progress)
	if err == nil {
		err = Each(s.Hosts, func(h *Host) error { return errors.Join(h.OpenUsual(ctx), h.Boot(ctx)) })
	}
	if err == nil {
		_, err = s.Install(ctx, deb, s.Hosts...)
	}
	if err == nil {
		err = Each(s.Hosts, func(h *Host) error { return errors.Join(h.AwaitStarted(ctx), h.startMySQL(ctx)) })
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Site) findTools(ctx context.Context, progress func(string)) (err error) {
	if s.root, err = Root(ctx, s.Platform, progress); err != nil {
		return err
	}
	tools, err := testenv.FindTools(ctx, "systemd-container", progress, "systemd-container")
	if err != nil {
		return err
	}
	private, _ := filepath.Glob(tools.Root + "/usr/lib/*-linux-gnu/systemd")
	s.libraries = strings.Join(append(private, strings.TrimPrefix(tools.Env[0], "LD_LIBRARY_PATH=")), ":")
	s.nspawn, err = tools.Path("systemd-nspawn")
	return err
}

// prepare makes all that the hosts need before they boot.
func (s *Site) prepare(ctx context.Context, progress func(string)) (err error) {
	names := []string{"db1", "db2", "db3", "db4"}
	places := slices.Clone(names)
	for _, name := range names {
		places = append(places, copyPrefix+name)
	}
	places = append(places, webServer)
	if s.Subnet, err = testenv.NewSubnet(ctx, places...); err != nil {
		return err
	}
	hierarchy, err := cgroups()
	if err != nil {
		return err
	}
	id := "failoverd-hosts-" + s.Subnet.ID()
	s.dir, s.cgroup = filepath.Join(os.TempDir(), id), filepath.Join(hierarchy, id)
	if err := s.startJanitor(); err != nil {
		return err
	}
	s.Share = filepath.Join(s.dir, "share")
	store := filepath.Join(s.dir, "store")
	if err := errors.Join(os.Mkdir(s.dir, 0o700), os.Mkdir(s.Share, 0o755), os.Mkdir(store, 0o755),
		os.WriteFile(filepath.Join(s.dir, "boot.sh"), bootScript, 0o644), s.serveNames(places)); err != nil {
		return err
	}
	for _, name := range names {
		s.Hosts = append(s.Hosts, &Host{Name: name, Address: s.Subnet.Address(name), site: s, stock: name})
	}
	s.Store, err = s3.NewStrictAt(ctx, s.Subnet.Machine(), store, false, progress)
	return err
}

func (s *Site) startJanitor() error {
	janitor := exec.Command("bash", "-c", janitorScript, "janitor.sh", s.dir, s.cgroup, s.Subnet.ID())
	janitor.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	leash, err := janitor.StdinPipe()
	if err != nil {
		return err
	}
	if err := janitor.Start(); err != nil {
		return err
	}
	s.janitor, s.leash = janitor, leash
	return nil
}

// Host returns the host of a name, or nil.
func (s *Site) Host(name string) *Host {
	for _, h := range s.Hosts {
		if h.Name == name {
			return h
		}
	}
	return nil
}

// Variables are NAME=value for scripts: DB1 to DB4 are the hosts' addresses, STORE is a URL of the store, and "export $KEYS" gives
// access to it.
func (s *Site) Variables() []string {
	all := []string{"STORE=" + s.StoreURL(), "KEYS=" + s.StoreKeys()}
	for _, h := range s.Hosts {
		all = append(all, strings.ToUpper(h.Name)+"="+h.Address)
	}
	return all
}

// StoreURL is the URL of the store.
func (s *Site) StoreURL() string { return cmp.Or(s.OtherStore, s.Store.URL("site")) }

// StoreKeys are the variables that give access to the store, as NAME=value with spaces between them.
func (s *Site) StoreKeys() string {
	return cmp.Or(s.OtherKeys, "AWS_ACCESS_KEY_ID="+s.Store.AccessKey+" AWS_SECRET_ACCESS_KEY="+s.Store.SecretKey)
}

// Assignments is the beginning of a script that has the Variables, and those in /mnt/operator.env if there is such a file.
func (s *Site) Assignments() string {
	var script strings.Builder
	for _, variable := range s.Variables() {
		script.WriteString(strings.Replace(variable, "=", "='", 1) + "'; ")
	}
	return script.String() + "[ ! -f /mnt/operator.env ] || . /mnt/operator.env; "
}

// Install installs a package on some hosts at once, also over the same version, and returns what apt printed.
func (s *Site) Install(ctx context.Context, deb string, hosts ...*Host) (string, error) {
	content, err := os.ReadFile(deb)
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(filepath.Join(s.Share, "failoverd.deb"), content, 0o644); err != nil {
		return "", err
	}
	var mu sync.Mutex
	var said strings.Builder
	err = Each(hosts, func(h *Host) error {
		out, err := h.Run(ctx, "apt-get install -y --reinstall /mnt/failoverd.deb")
		mu.Lock()
		defer mu.Unlock()
		said.WriteString(out)
		return err
	})
	return said.String(), err
}

// SaveJournals writes each host's journal, and the logs of its MySQL and its console, into dir.
func (s *Site) SaveJournals(ctx context.Context, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return Each(s.Hosts, func(h *Host) error {
		if !h.Powered() { // only the host's own journalctl is sure to read its files
			if err := h.Boot(ctx); err != nil {
				return err
			}
		}
		journal, err := h.Run(ctx, "journalctl --no-pager --output short-precise")
		mysql, _ := h.Run(ctx, "cat $ERROR_LOG")
		name := filepath.Join(dir, h.Name)
		return errors.Join(err, os.WriteFile(name+".journal", []byte(journal), 0o644), os.WriteFile(name+".mysql", []byte(mysql), 0o644),
			os.WriteFile(name+".console", []byte(h.machine.Output()), 0o644))
	})
}

// Close kills the hosts and removes their disks.
func (s *Site) Close() error {
	for _, h := range slices.Concat(s.Hosts, s.others) {
		if h.machine != nil {
			h.machine.Kill()
		}
	}
	if s.names != nil {
		s.names.Close()
	}
	if s.Store != nil {
		s.Store.Close()
	}
	if s.Subnet != nil {
		s.Subnet.Close()
	}
	if s.janitor == nil {
		return nil
	}
	s.leash.Close()
	if err := s.janitor.Wait(); err != nil {
		return fmt.Errorf("remove %s: %w", s.cgroup, err)
	}
	return nil
}

// Each calls f for all hosts at once.
func Each(hosts []*Host, f func(*Host) error) error {
	failures := make([]error, len(hosts))
	var all sync.WaitGroup
	for i, h := range hosts {
		all.Go(func() { failures[i] = f(h) })
	}
	all.Wait()
	return errors.Join(failures...)
}
