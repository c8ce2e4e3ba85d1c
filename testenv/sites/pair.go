// Package sites is a product at two sites: two stages, the link between them, and clients at both. Tests and the benchmark use it alike.
// The package must not change a site's role except by failoverd's own requests.
package sites

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Site is one installation.
type Site struct {
	*stage.Stage
	Name string
}

// Far is the viewer as which the other site reaches a chain. Cutting or delaying it acts on the link between the sites.
const Far = "far"

// Servers returns n servers for the named site: master, candidate, slave and dump. Their server_ids begin above firstID.
func Servers(site string, n, firstID int) []testenv.ServerSpec {
	specs := testenv.DefaultServers()[:n]
	for i := range specs {
		s := &specs[i]
		if s.Name, s.Config = site+s.Name[2:], []string{fmt.Sprintf("server_id=%d", firstID+i+1)}; s.Source != "" {
			s.Source = site + s.Source[2:]
		}
	}
	return specs
}

// Standby returns the options of a stage whose servers are read-only copies, in mode observe. seed gives each server its data.
func Standby(o stage.Options, seed func(context.Context, *testenv.Server) error) stage.Options {
	before := o.Chain.Prepare
	o.Observe = true
	o.Chain.Bare = true
	o.Chain.Prepare = func(ctx context.Context, c *testenv.Chain) (err error) {
		if before != nil {
			err = before(ctx, c)
		}
		for _, spec := range o.Chain.Servers {
			server := c.Server(spec.Name)
			if err = errors.Join(err, seed(ctx, server)); err == nil && spec.Source != "" {
				all, failed := c.Server(spec.Source).Executed(ctx)
				err = errors.Join(failed, server.Follow(ctx, c.Server(spec.Source), false), server.AwaitReplicating(ctx), server.AwaitApplied(ctx, all))
			}
		}
		return err
	}
	return o
}

// StandbyOf is Standby for a copy of a master at which nobody writes. It creates the standby's own accounts there, which end in suffix.
func StandbyOf(master *testenv.Server, suffix string, o stage.Options) stage.Options {
	o.AccountSuffix = suffix
	o.Chain.Prepare = func(ctx context.Context, c *testenv.Chain) (err error) {
		probe := mysql.Credentials{Probe: mysql.Account{User: testenv.Accounts.Probe.User + suffix}}
		for _, statement := range append(testenv.AccountsSQL(c.Install, suffix), mysql.HeartbeatTableSQL(probe)...) {
			err = errors.Join(err, master.Exec(ctx, statement))
		}
		return err
	}
	return Standby(o, byReplication(master))
}

// byReplication returns a seed that fetches the whole binary log of a source at which nobody writes.
func byReplication(source *testenv.Server) func(context.Context, *testenv.Server) error {
	var first *testenv.Server
	return func(ctx context.Context, server *testenv.Server) error {
		if first != nil {
			return nil // it gets everything from the first
		}
		first = server
		ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		all, err := source.Executed(ctx)
		return errors.Join(err, server.Follow(ctx, source, false), server.AwaitApplied(ctx, all), server.Exec(ctx, "STOP REPLICA"),
			server.Exec(ctx, "RESET REPLICA ALL"))
	}
}

// Hosts returns the addresses by which the other site reaches the chain.
func Hosts(chain *testenv.Chain) (hosts []string, err error) {
	for _, server := range chain.Servers {
		addr, failed := chain.Addr(Far, server.Name)
		hosts, err = append(hosts, addr), errors.Join(err, failed)
	}
	return hosts, err
}

// Pair makes two sites each other's peer, and waits until the standby could take over.
func Pair(ctx context.Context, writing, standby Site) error {
	for _, both := range [][2]Site{{standby, writing}, {writing, standby}} {
		hosts, err := Hosts(both[1].Chain)
		if err = errors.Join(err, both[0].AwaitSeen(ctx)); err == nil {
			err = testenv.Poll(ctx, 30*time.Second, func(ctx context.Context) error { // new watchers may miss a fresh probe
				_, err := both[0].Client.SetPeer(ctx, standby.Product, api.PeerRequest{Site: both[0].Name, Standby: both[0] == standby,
					Peer: topology.Peer{Name: both[1].Name, Hosts: hosts}})
				return err
			})
		}
		if err != nil {
			return err
		}
	}
	if err := standby.Client.SetMode(ctx, standby.Product, topology.Auto); err != nil {
		return err
	}
	return AwaitReady(ctx, writing, standby)
}

// AwaitSeen waits until the watchers have probed all servers. Just after "apply" they have not, and refuse a peer.
func (s Site) AwaitSeen(ctx context.Context) error {
	return s.Await(ctx, "the first probes", func(p api.Product) bool {
		return p.Verdict.Action != topology.Wait && !slices.ContainsFunc(p.Servers, func(s api.Server) bool { return !s.Up })
	})
}

// AwaitReady waits until both sites are healthy in these roles, and agree that they could switch.
func AwaitReady(ctx context.Context, writing, standby Site) error {
	if err := standby.AwaitRole(ctx, topology.SiteStandby); err != nil {
		return err
	}
	return writing.AwaitRole(ctx, topology.SiteWriting)
}

// AwaitRole waits until the site is healthy in this role, and a switch is possible.
func (s Site) AwaitRole(ctx context.Context, role topology.SiteRole) error {
	var why string
	err := s.Await(ctx, fmt.Sprintf("site %s to be %s", s.Name, role), func(p api.Product) bool {
		why = p.Site.Switch.Text
		in := !slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Standing != topology.In })
		return in && p.Site.Role == role && p.Verdict.Rule == topology.RuleHealthy && p.Open == nil && p.Site.Switch.Answer == topology.Yes
	})
	if err != nil {
		return fmt.Errorf("%w. %s", err, why)
	}
	return nil
}

// Link applies a change of the network, such as Chain.Cut or Chain.Heal, to the link between the sites.
func Link(change func(c *testenv.Chain, a, b string) error, sites ...Site) (err error) {
	for _, s := range sites {
		for _, server := range s.Chain.Servers {
			err = errors.Join(err, change(s.Chain, Far, server.Name))
		}
	}
	return err
}
