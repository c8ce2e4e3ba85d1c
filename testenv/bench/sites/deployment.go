package sites

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/sites"
	"github.com/failoverd/failoverd/testenv/stage"
)

// writesPerSite is how many writes a second go through each site's proxy.
const writesPerSite = 100

// deployment is two sites in their present roles, each of two servers and three watchers.
type deployment struct {
	writing, standby sites.Site
	load             *sites.Load
}

func (d *deployment) start(ctx context.Context, binary string, roundTrip time.Duration) (err error) {
	options := func(site string, firstID int) stage.Options {
		return stage.Options{Binary: binary, Webs: -1, Progress: harness.Say,
			Chain: testenv.Options{Servers: sites.Servers(site, 2, firstID)}}
	}
	d.writing.Name, d.standby.Name = "us", "eu"
	if d.writing.Stage, err = stage.New(ctx, options(d.writing.Name, 10)); err != nil {
		return err
	}
	if d.load, err = sites.NewLoad(ctx, d.master()); err != nil {
		return err
	}
	if d.standby.Stage, err = stage.New(ctx, sites.StandbyOf(d.master(), "_eu", options(d.standby.Name, 20))); err != nil {
		return err
	}
	if err := d.link(func(c *testenv.Chain, a, b string) error { return c.Delay(a, b, roundTrip/2) }); err != nil {
		return err
	}
	return sites.Pair(ctx, d.writing, d.standby)
}

// master is that of the writing site. Nothing here moves a master within its site.
func (d *deployment) master() *testenv.Server { return d.writing.Chain.At(testenv.Master) }

func (d *deployment) link(change func(c *testenv.Chain, a, b string) error) error {
	return sites.Link(change, d.writing, d.standby)
}

// startClients starts each site's proxy, and clients that have the site's name.
func (d *deployment) startClients(ctx context.Context) error {
	for _, s := range []sites.Site{d.writing, d.standby} {
		addr, err := s.StartProxy(ctx)
		if err != nil {
			return err
		}
		if err := d.load.StartAtRate(ctx, s.Name, addr, writesPerSite); err != nil {
			return err
		}
	}
	return d.settle(ctx)
}

// settle waits until the clients of both sites write, and the sites could switch.
func (d *deployment) settle(ctx context.Context) error {
	if err := d.load.AwaitWrites(ctx, d.writing.Name, d.standby.Name); err != nil {
		return err
	}
	return sites.AwaitReady(ctx, d.writing, d.standby)
}

func (d *deployment) close() (err error) {
	for _, s := range []sites.Site{d.writing, d.standby} {
		if s.Stage != nil {
			err = errors.Join(err, s.Close())
		}
	}
	if d.load != nil {
		d.load.Stop()
	}
	return err
}

// command runs a command line at a site, and shows what it prints: the steps with their times.
func command(ctx context.Context, at sites.Site, line string) error {
	out, err := at.Command(ctx, slices.Concat(strings.Fields(line), at.Flags)...)
	if err == nil {
		harness.Sayf("%s# failoverd %s\n%s", at.Name, line, out)
	}
	return err
}
