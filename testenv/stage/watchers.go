package stage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/freeport"
)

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

	id, data string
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
	var endpoints []string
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
			API: fmt.Sprintf("https://%s:%d", host, ports[2*i+1]), id: id, data: "data-" + id}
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
		endpoints = append(endpoints, w.API)
	}
	for _, w := range s.Watchers {
		id := w.id
		if err := os.WriteFile(s.path(id+".yaml"), s.watcherConfig(w), 0o600); err != nil {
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

// reconfigureWatchers restarts each watcher whose configuration is not that of the options, one after the other.
func (s *Stage) reconfigureWatchers(ctx context.Context) error {
	for _, w := range s.Watchers {
		path := s.path(w.id + ".yaml")
		present, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		wanted := s.watcherConfig(w)
		if bytes.Equal(present, wanted) {
			continue
		}
		if err := errors.Join(w.Stop(timeout), os.WriteFile(path, wanted, 0o600), w.Start()); err != nil {
			return err
		}
		if err := await(ctx, w.id+" to be back", timeout, func(ctx context.Context) error {
			_, err := w.Client.Inventory(ctx)
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

func (s *Stage) watcherConfig(w *Watcher) []byte {
	var list []string
	for _, member := range s.Watchers {
		list = append(list, fmt.Sprintf("  - {id: %s, raft: %s, api: %q}", member.id, member.Raft, member.API))
	}
	further := s.options.Watcher
	if s.options.Issuer {
		further += fmt.Sprintf("\nenroll:\n  issuer: {cert: issuer.pem, key: issuer.key}\n"+
			"  dump: {user: %s, password: {file: dump.secret}}\n", DumpAccount.User)
	}
	return fmt.Appendf(nil, `id: %[1]s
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
%[10]s`, w.id, w.Raft, strings.TrimPrefix(w.API, "https://"), strings.Join(list, "\n"),
		testenv.Accounts.Probe.User, testenv.Accounts.Control.User, testenv.Accounts.Replication.User, s.StoreURL(), w.data, further,
		s.options.AccountSuffix, s.options.CloneRate)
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
