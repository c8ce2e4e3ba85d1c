package farm

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/freeport"
)

// Site is three watchers of some chains.
type Site struct {
	Watchers []*testenv.Program
	Client   *api.Client
	dir      string
	// store is in memory where there is a place for it: what S3 does on its disks must not hold up those of the watchers.
	store string
	// addresses are where the watchers listen.
	addresses []string
	web       *http.Client // asks as a web server does
}

// NewSite starts them. They know no chain yet.
func NewSite(ctx context.Context, binary string) (s *Site, err error) {
	s = &Site{}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	if s.dir, err = os.MkdirTemp("", "failoverd-farm-"); err != nil {
		return s, err
	}
	if s.store, err = os.MkdirTemp("/dev/shm", "failoverd-farm-"); err != nil {
		s.store = filepath.Join(s.dir, "store")
	}
	if binary, err = filepath.Abs(binary); err != nil {
		return s, err
	}
	commands := [][]string{{"tls", "ca"}, {"tls", "cert", "--role", "operator", "--name", "operator"}, {"key", "generate"}}
	var list, endpoints, binds []string
	if s.addresses, err = freeport.Addresses(2 * 3); err != nil {
		return s, err
	}
	for i := 1; i <= 3; i++ {
		raft, served := s.addresses[2*i-2], s.addresses[2*i-1]
		commands = append(commands, []string{"tls", "cert", "--role", "watcher", "--name", fmt.Sprintf("w%d", i), "--host", "127.0.0.1"})
		list = append(list, fmt.Sprintf("  - {id: w%d, raft: %q, api: %q}", i, raft, "https://"+served))
		endpoints = append(endpoints, "https://"+served)
		binds = append(binds, fmt.Sprintf("raft: {bind: %q}\napi: {bind: %q}", raft, served))
	}
	for _, args := range commands {
		command := exec.CommandContext(ctx, binary, args...)
		command.Dir = s.dir
		if said, err := command.CombinedOutput(); err != nil {
			return s, fmt.Errorf("failoverd %s: %w: %s", strings.Join(args, " "), err, said)
		}
	}
	if err := os.WriteFile(filepath.Join(s.dir, "secret"), []byte(Password), 0o600); err != nil {
		return s, err
	}
	for i := 1; i <= 3; i++ {
		config := fmt.Sprintf(`id: w%[1]d
data: %[2]q
%[5]s
watchers:
%[3]s
tls: {ca: ca.crt, cert: w%[1]d.crt, key: w%[1]d.key}
mysql:
  probe: {user: probe, password: {file: secret}}
  control: {user: control, password: {file: secret}}
  replication: {user: replica, password: {file: secret}}
store: %[4]q
signing: {key: publish.key}
`, i, filepath.Join(s.dir, fmt.Sprintf("data-w%d", i)), strings.Join(list, "\n"), "file://"+s.store, binds[i-1])
		path := filepath.Join(s.dir, fmt.Sprintf("w%d.yaml", i))
		if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
			return s, err
		}
		watcher, err := testenv.StartProgram(fmt.Sprintf("w%d", i), strings.TrimSuffix(path, ".yaml")+".log", binary, "serve",
			"--config", path, "--bootstrap")
		if err != nil {
			return s, err
		}
		s.Watchers = append(s.Watchers, watcher)
	}
	_, operator, err := pki.LoadTLS(filepath.Join(s.dir, "ca.crt"), filepath.Join(s.dir, "operator.crt"), filepath.Join(s.dir, "operator.key"))
	if err != nil {
		return s, err
	}
	s.web = &http.Client{Transport: &http.Transport{TLSClientConfig: operator}}
	s.Client, err = api.NewClient(endpoints, operator)
	if err != nil {
		return s, err
	}
	return s, s.Await(ctx, func(status api.Status) error {
		if !status.Leads {
			return errors.New("no watcher leads")
		}
		return nil
	})
}

// Close ends the watchers and removes what they had.
func (s *Site) Close() error {
	for _, w := range s.Watchers {
		w.Kill()
	}
	return errors.Join(os.RemoveAll(s.dir), os.RemoveAll(s.store))
}

// Apply gives the chains to the watchers.
func (s *Site) Apply(ctx context.Context, chains []*Chain) (took time.Duration, err error) {
	began := time.Now()
	_, err = s.Client.Apply(ctx, api.InventoryRequest{Inventory: Inventory(chains)})
	return time.Since(began), err
}

// Watch gives the chains to the watchers, lets them act, and returns when all are healthy.
func (s *Site) Watch(ctx context.Context, chains []*Chain) (applied time.Duration, err error) {
	if applied, err = s.Apply(ctx, chains); err != nil {
		return 0, err
	}
	var modes errgroup.Group
	modes.SetLimit(64)
	for _, c := range chains {
		modes.Go(func() error { return s.Client.SetMode(ctx, c.Product, topology.Auto) })
	}
	if err := modes.Wait(); err != nil {
		return applied, err
	}
	return applied, s.Await(ctx, func(status api.Status) error {
		if len(status.Products) < len(chains) {
			return fmt.Errorf("%d of %d products are known", len(status.Products), len(chains))
		}
		for _, p := range status.Products {
			if p.Verdict.Rule != "healthy" {
				return fmt.Errorf("%s: %s: %s", p.Name, p.Verdict.Rule, p.Verdict.Why)
			}
		}
		return nil
	})
}

// Await asks for the state until it is as wanted, or ctx ends.
func (s *Site) Await(ctx context.Context, wanted func(api.Status) error) error {
	for {
		for _, w := range s.Watchers {
			if !w.Running() {
				return fmt.Errorf("%s has ended: %s", w.Name, w.Output())
			}
		}
		status, err := s.Client.Status(ctx, false)
		if err == nil {
			err = wanted(status)
		}
		if err == nil {
			return nil
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}
