// Package stage is a whole deployment on one machine, all of it real: a chain of MySQL servers, three watchers, an S3 service, and web
// servers that follow the published file and write. Tests, the demo and benchmarks use it alike. The package must not replace a part of the
// product by a fake.
package stage

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/freeport"
)

// Options say what to set up. The zero value of everything but Binary is a chain
// of four, three watchers, S3 and two web servers, in auto mode.
type Options struct {
	// Binary is the failoverd program that the watchers run.
	Binary string
	// Released says that Binary is an earlier release. Its inventory lacks the lines of Quiet: they are its defaults.
	Released bool
	Chain    testenv.Options
	// Watchers is how many there are, 3 when zero.
	Watchers int
	// Beside puts each watcher on the host of a server, in their order. Otherwise each has a host of its own.
	Beside bool
	// Webs is how many web servers write, 2 when zero, none when negative.
	Webs int
	// Proxied gives each web server a certificate with its name, and lets it write through its follower's proxy, as an enrolled host does.
	// Otherwise it connects to the master that its config names.
	Proxied bool
	// Rate is how many writes each web server makes a second, 100 when zero.
	Rate int
	// Observe leaves the product in observe mode.
	Observe bool
	// NoInventory leaves the journal empty, for tests that adopt the chain.
	NoInventory bool
	// Defaults gives the product and its dump service exactly the defaults, and makes the heartbeat table. Without it nothing writes,
	// reads or purges by itself: the inventory has the lines of Quiet, and the dump service schedules no drill.
	Defaults bool
	// Policy are lines for the inventory, such as "deadAfter: 2s". They win over Quiet.
	Policy []string
	// Watcher are further lines for watcher.yaml.
	Watcher string
	// CloneRate limits clones to so many MiB a second; 0 for no limit.
	CloneRate int
	// AccountSuffix ends the names of the watchers' MySQL accounts. The caller creates them with testenv.AccountsSQL.
	AccountSuffix string
	// Issuer gives the watchers what an enrolled installation has, and the dump service the certificate of an enrolled host.
	Issuer bool
	// Rewind gives each server a guard, and lets it take back what nobody acknowledged before it starts, as the drop-in
	// mysqld-rewind.conf does.
	Rewind bool
	// Disks gives every server and watcher a disk that can be full or stand still.
	Disks bool
	// Heartbeats makes the table that a policy with "writeProbe" needs.
	Heartbeats bool
	// Copies is where the dump service's store "s3" is, instead of the stage's own S3, and the caller's to close.
	Copies *testenv.StrictS3
	// OnlyDirStore leaves the dump service's store "s3" out. The stage's S3 takes this program's processor time.
	OnlyDirStore bool
	// Dir holds everything; a new temporary directory that Close removes when empty.
	Dir      string
	Progress func(string)
}

// Stage is a running deployment.
type Stage struct {
	Dir      string
	Product  string
	Chain    *testenv.Chain
	S3       *testenv.S3
	Watchers []*Watcher
	Webs     []*Web
	// Followers are those that StartFollower started.
	Followers []*Follower
	// Guards are those of the servers, in their order; none without Options.Rewind.
	Guards []*testenv.Program
	// Dump is the dump service, nil unless StartDump started one.
	Dump *Dump
	// Client speaks to the watchers as an operator.
	Client *api.Client
	// Flags are what the CLI needs to reach the watchers.
	Flags []string
	// Trust are the keys of the published file.
	Trust publish.Trust

	options Options
	keep    bool
	unguard func() // ends the supervision of the servers
}

// Watcher is one watcher process.
type Watcher struct {
	*testenv.Program
	Host string // the name of its host in the chain's network
	API  string // base URL
	Raft string // host:port
	// Client asks this watcher alone.
	Client *api.Client
	// Disk holds its data, nil unless Options.Disks.
	Disk *testenv.Disk

	data string
}

// New sets everything up and returns when the web servers write. On error
// nothing is left running.
func New(ctx context.Context, o Options) (*Stage, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	if o.Watchers == 0 {
		o.Watchers = 3
	}
	if o.Webs == 0 {
		o.Webs = 2
	}
	s := &Stage{options: o, Dir: o.Dir, keep: o.Dir != ""}
	if err := s.build(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Stage) build(ctx context.Context) (err error) {
	if s.Dir == "" {
		if s.Dir, err = os.MkdirTemp("", "failoverd-stage-"); err != nil {
			return err
		}
	} else if err := os.MkdirAll(s.Dir, 0o755); err != nil {
		return err
	}
	chain := s.options.Chain
	chain.Progress = s.options.Progress
	chain.Disks = chain.Disks || s.options.Disks
	if s.Chain, err = testenv.NewChain(ctx, chain); err != nil {
		return err
	}
	s.Product = s.Chain.Product
	if err := use(ctx, s.Chain.Servers); err != nil {
		return err
	}
	if err := s.makeLedger(ctx); err != nil {
		return err
	}
	if s.options.Heartbeats || s.options.Defaults {
		accounts := mysql.Credentials{Probe: mysql.Account{User: testenv.Accounts.Probe.User}}
		for _, statement := range mysql.HeartbeatTableSQL(accounts) {
			if err := s.Chain.At(testenv.Master).Exec(ctx, statement); err != nil {
				return err
			}
		}
	}
	if s.S3, err = testenv.NewS3At(ctx, net.JoinHostPort(s.Chain.Machine(), "0")); err != nil {
		return err
	}
	s.options.Progress("starting the watchers")
	if err := s.makeKeys(); err != nil {
		return err
	}
	if err := s.startWatchers(ctx); err != nil {
		return err
	}
	if s.options.NoInventory {
		return nil
	}
	if err := s.Apply(ctx); err != nil {
		return err
	}
	if s.options.Observe {
		return nil
	}
	if err := s.Client.SetMode(ctx, s.Product, topology.Auto); err != nil {
		return err
	}
	if err := s.Await(ctx, "healthy chain", func(p api.Product) bool {
		return p.Verdict.Rule == "healthy" && (p.Protected || p.Policy.Durability == topology.Async)
	}); err != nil {
		return err
	}
	return s.StartWebs(ctx)
}

// StoreURL is the store as watchers and followers name it.
func (s *Stage) StoreURL() string {
	return fmt.Sprintf("s3://%s/demo?region=%s&pathStyle=true&endpoint=%s", s.S3.Bucket, s.S3.Region, url.QueryEscape(s.S3.Endpoint))
}

func (s *Stage) path(parts ...string) string {
	return filepath.Join(append([]string{s.Dir}, parts...)...)
}

// makeKeys makes the authority, the operator's and followers' certificates, the
// signing key and the files with the secrets.
func (s *Stage) makeKeys() error {
	if err := pki.CreateCA(s.path("ca.pem"), s.path("ca.key")); err != nil {
		return err
	}
	for _, role := range []string{pki.RoleOperator, pki.RoleFollower} {
		if err := s.issue(role, role, role, "127.0.0.1"); err != nil {
			return err
		}
	}
	if s.options.Issuer {
		if err := pki.CreateIssuer(s.path("ca.pem"), s.path("ca.key"), s.path("issuer.pem"), s.path("issuer.key")); err != nil {
			return err
		}
		s.options.Watcher += fmt.Sprintf("\nenroll:\n  issuer: {cert: issuer.pem, key: issuer.key}\n"+
			"  dump: {user: %s, password: {file: dump.secret}}\n", DumpAccount.User)
	}
	key, err := publish.GenerateKey()
	if err != nil {
		return err
	}
	s.Trust = publish.Trust{key.Public()}
	private, err := key.PEM()
	if err != nil {
		return err
	}
	public, err := key.Public().PEM()
	if err != nil {
		return err
	}
	for name, content := range map[string]string{
		"publish.key": string(private), "publish.pub": string(public),
		"probe.secret": testenv.Accounts.Probe.Password, "control.secret": testenv.Accounts.Control.Password,
		"replication.secret": testenv.Accounts.Replication.Password, "dump.secret": DumpAccount.Password,
		"s3-access.secret": s.S3.AccessKey, "s3-secret.secret": s.S3.SecretKey,
	} {
		if err := os.WriteFile(s.path(name), []byte(content), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (s *Stage) issue(file, name, role, host string) error {
	return pki.Issue(s.path("ca.pem"), s.path("ca.key"), s.path(file+".pem"), s.path(file+".key"),
		pki.Request{Name: name, Role: role, Hosts: []string{host, "localhost"}})
}

func (s *Stage) startWatchers(ctx context.Context) error {
	ports, err := freePorts(2 * s.options.Watchers)
	if err != nil {
		return err
	}
	var list, endpoints []string
	for i := range s.options.Watchers {
		id := fmt.Sprintf("w%d", i+1)
		at := id
		if s.options.Beside {
			at = s.Chain.Servers[i].Name
		}
		host, err := s.Chain.HostOf(ctx, at)
		if err != nil {
			return err
		}
		w := &Watcher{Host: at, Raft: fmt.Sprintf("%s:%d", host, ports[2*i]),
			API: fmt.Sprintf("https://%s:%d", host, ports[2*i+1]), data: "data-" + id}
		if s.options.Disks {
			if w.Disk, err = s.Chain.NewDisk(ctx, id); err != nil {
				return err
			}
			w.data = w.Disk.Dir
		}
		if err := s.issue(id, id, pki.RoleWatcher, host); err != nil {
			return err
		}
		s.Watchers = append(s.Watchers, w)
		list = append(list, fmt.Sprintf("  - {id: %s, raft: %s, api: %q}", id, w.Raft, w.API))
		endpoints = append(endpoints, w.API)
	}
	for i, w := range s.Watchers {
		id := fmt.Sprintf("w%d", i+1)
		if err := os.WriteFile(s.path(id+".yaml"), []byte(s.watcherConfig(id, w, list)), 0o600); err != nil {
			return err
		}
		if w.Program, err = s.Chain.StartProgram(ctx, w.Host, id, s.path(id+".log"), s.options.Binary, "serve",
			"--config", s.path(id+".yaml"), "--bootstrap"); err != nil {
			return err
		}
	}
	_, operator, err := pki.LoadTLS(s.path("ca.pem"), s.path("operator.pem"), s.path("operator.key"))
	if err != nil {
		return err
	}
	if s.Client, err = api.NewClient(endpoints, operator); err != nil {
		return err
	}
	for _, w := range s.Watchers {
		if w.Client, err = api.NewClient([]string{w.API}, operator); err != nil {
			return err
		}
		w.Client.RetryFor = 0
	}
	s.Flags = []string{"--endpoints", strings.Join(endpoints, ","), "--ca", s.path("ca.pem"), "--cert", s.path("operator.pem"),
		"--key", s.path("operator.key")}
	if s.options.Rewind {
		if err := s.rewindServers(strings.Join(endpoints, ",")); err != nil {
			return err
		}
	}
	return await(ctx, "a leading watcher", timeout, func(ctx context.Context) error {
		status, err := s.Client.Status(ctx, false)
		if err == nil && !status.Leads {
			err = errors.New("no leader yet")
		}
		return err
	})
}

func (s *Stage) watcherConfig(id string, w *Watcher, list []string) string {
	return fmt.Sprintf(`id: %[1]s
data: %[9]s
raft: {bind: %[2]s}
api: {bind: %[3]s}
watchers:
%[4]s
tls: {ca: ca.pem, cert: %[1]s.pem, key: %[1]s.key}
mysql:
  probe: {user: %[5]s%[11]s, password: {file: probe.secret}}
  control: {user: %[6]s%[11]s, password: {file: control.secret}}
  replication: {user: %[7]s%[11]s, password: {file: replication.secret}}
  clone: {dataRate: %[12]d}
store: %[8]q
s3: {accessKey: {file: s3-access.secret}, secretKey: {file: s3-secret.secret}}
signing: {key: publish.key}
%[10]s`, id, w.Raft, strings.TrimPrefix(w.API, "https://"), strings.Join(list, "\n"),
		testenv.Accounts.Probe.User, testenv.Accounts.Control.User, testenv.Accounts.Replication.User, s.StoreURL(), w.data, s.options.Watcher,
		s.options.AccountSuffix, s.options.CloneRate)
}

// Quiet are the lines of an inventory that switch off what failoverd does at a healthy chain by default.
var Quiet = []string{"writeProbe: 0s", "verifyEvery: 0s", "purgeLogs: false", "warmCandidate: false"}

// Inventory is the products file of the chain as it was made.
func (s *Stage) Inventory() string { return s.InventoryWith() }

// InventoryWith is Inventory with further lines of policy.
func (s *Stage) InventoryWith(more ...string) string {
	policy := slices.Concat(s.options.Policy, more)
	for _, line := range Quiet {
		key, _, _ := strings.Cut(line, " ")
		written := slices.ContainsFunc(policy, func(own string) bool { return strings.HasPrefix(own, key) })
		if !written && !s.options.Defaults && !s.options.Released {
			policy = append(policy, line)
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "products:\n  %s:\n", s.Product)
	for _, line := range policy {
		fmt.Fprintf(&b, "    %s\n", line)
	}
	b.WriteString("    servers:\n")
	for _, server := range s.Chain.Servers {
		if server.Seat == testenv.Spare {
			continue
		}
		fmt.Fprintf(&b, "      - {name: %s, host: %s, port: %d, zone: %s, seat: %s}\n", server.Name, server.Host, server.Port,
			server.Zone, server.Seat)
	}
	return b.String()
}

// Apply puts the inventory into the journal.
func (s *Stage) Apply(ctx context.Context) error {
	_, err := s.Client.Apply(ctx, api.InventoryRequest{Inventory: s.Inventory()})
	return err
}

// Status is the product as the leader sees it.
func (s *Stage) Status(ctx context.Context) (api.Product, error) {
	status, err := s.Client.Status(ctx, false)
	if err != nil {
		return api.Product{}, err
	}
	for _, p := range status.Products {
		if p.Name == s.Product {
			return p, nil
		}
	}
	return api.Product{}, fmt.Errorf("product %s is not there", s.Product)
}

// timeout is for a machine that is busy with other things.
const timeout = 3 * time.Minute

// Await waits until the product is as wanted, or the timeout ends.
func (s *Stage) Await(ctx context.Context, what string, wanted func(api.Product) bool) error {
	return await(ctx, what, timeout, func(ctx context.Context) error {
		p, err := s.Status(ctx)
		if err == nil && !wanted(p) {
			err = fmt.Errorf("%s: %s (%s)", p.Verdict.Rule, p.Verdict.Why, p.Waiting)
		}
		return err
	})
}

// Leader is the watcher that leads, nil when none is known to.
func (s *Stage) Leader(ctx context.Context) *Watcher {
	status, err := s.Client.Status(ctx, false)
	if err != nil {
		return nil
	}
	for _, w := range s.Watchers {
		if w.Name == status.Leader.ID {
			return w
		}
	}
	return nil
}

// Master is the server that the journal has as the master, nil when it cannot be asked.
func (s *Stage) Master(ctx context.Context) *testenv.Server { return s.InSeat(ctx, topology.Master) }

// InSeat is the server that the journal has in a seat, nil when it cannot be asked or there is none.
func (s *Stage) InSeat(ctx context.Context, seat topology.Seat) *testenv.Server {
	p, err := s.Status(ctx)
	if err != nil {
		return nil
	}
	for _, server := range p.Servers {
		if server.Seat == seat {
			return s.Chain.Server(server.Name)
		}
	}
	return nil
}

// Promotions are the finished promotions in the journal, oldest first.
func (s *Stage) Promotions(ctx context.Context) ([]journal.Entry, error) {
	return s.finished(ctx, promote.Failover, promote.Switchover)
}

// finished are the finished plans of these kinds in the journal, oldest first.
func (s *Stage) finished(ctx context.Context, kinds ...promote.Kind) ([]journal.Entry, error) {
	entries, err := s.Client.History(ctx, s.Product, 200)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(entries, func(e journal.Entry) bool {
		return e.Result != journal.ResultDone || !slices.Contains(kinds, promote.Kind(e.What))
	}), nil
}

// Close ends everything and removes the directory, unless the caller chose it.
func (s *Stage) Close() error {
	for _, w := range s.Webs {
		w.close()
	}
	for _, w := range s.Watchers {
		if w.Disk != nil {
			_ = w.Disk.Thaw() // else it cannot be killed; Chain.Close reports it
		}
		if w.Program != nil {
			w.Kill()
		}
	}
	for _, f := range s.Followers {
		f.Kill()
	}
	if s.Dump != nil {
		s.Dump.Kill()
	}
	if s.unguard != nil {
		s.unguard()
	}
	for _, g := range s.Guards {
		g.Kill()
	}
	if s.S3 != nil {
		s.S3.Close()
	}
	var err error
	if s.Chain != nil {
		err = s.Chain.Close()
	}
	if !s.keep && s.Dir != "" {
		err = errors.Join(err, os.RemoveAll(s.Dir))
	}
	return err
}

// await tries until it succeeds, ctx ends or the timeout does; then the error is
// the latest try's.
func await(ctx context.Context, what string, timeout time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var last error
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil || last == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, last)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// freePorts reserves ports of 127.0.0.1.
func freePorts(n int) (ports []int, err error) {
	ports = make([]int, n)
	for i := range ports {
		if ports[i], err = freeport.Reserve("127.0.0.1"); err != nil {
			return nil, err
		}
	}
	return ports, nil
}
