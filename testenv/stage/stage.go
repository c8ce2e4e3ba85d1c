// Package stage is a whole deployment on one machine, all of it real: a chain of MySQL servers, three watchers, an S3 service, and web
// servers that follow the published file and write. Tests, the demo and benchmarks use it alike. The package must not replace a part of the
// product by a fake.
package stage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/s3"
)

// Stage is a running deployment.
type Stage struct {
	Dir      string
	Product  string
	Chain    *testenv.Chain
	S3       *s3.Fake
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
	rests   bool
	unguard func() // ends the supervision of the servers
}

// New sets everything up and returns when the web servers write. On error
// nothing is left running.
func New(ctx context.Context, o Options) (*Stage, error) {
	o = o.withUseOf(o)
	o.Watchers = cmp.Or(o.Watchers, 3)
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
	if err := s.makeTables(ctx); err != nil {
		return err
	}
	if s.S3, err = s3.NewFakeAt(ctx, net.JoinHostPort(s.Chain.Machine(), "0")); err != nil {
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
	return s.open(ctx)
}

// makeTables makes the ledger, and the heartbeat table as "failoverd init" does. A bare chain gets its data from elsewhere.
func (s *Stage) makeTables(ctx context.Context) error {
	if s.options.Chain.Bare {
		return nil
	}
	accounts := mysql.Credentials{Probe: mysql.Account{User: testenv.Accounts.Probe.User}}
	return s.Chain.At(testenv.Master).ExecAll(ctx, append(mysql.HeartbeatTableSQL(accounts), ledger.CreateTable)...)
}

// open applies the inventory and the mode. In auto mode it returns when the chain is healthy and the web servers write.
func (s *Stage) open(ctx context.Context) error {
	if err := s.Apply(ctx); err != nil {
		return err
	}
	if s.options.Observe {
		return s.Client.SetMode(ctx, s.Product, topology.Observe)
	}
	if err := s.AwaitCompared(ctx); err != nil {
		return err
	}
	if err := s.Client.SetMode(ctx, s.Product, topology.Auto); err != nil {
		return err
	}
	if err := s.Await(ctx, "healthy chain", func(p api.Product) bool {
		healthy := p.Verdict.Rule == topology.RuleHealthy && p.Open == nil
		return healthy && (p.Protected || p.Policy.Durability == topology.Async)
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

// AwaitCompared waits until no replica awaits its first comparison with the master. No failover would promote such a one.
func (s *Stage) AwaitCompared(ctx context.Context) error {
	return s.Await(ctx, "the first comparison", func(p api.Product) bool {
		return !slices.ContainsFunc(p.Servers, func(server api.Server) bool { return server.Uncompared && server.Seat != topology.Master })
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
