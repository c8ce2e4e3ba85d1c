package soak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/stage"
)

// shape is what stays the same through all rounds of a seed.
type shape struct {
	seed   uint64
	guards bool
	// backups adds a dump service, and restores after each round.
	backups bool
	// compact puts the watchers on the servers' hosts, and gives all of them disks that can fill up. Both need root.
	compact bool
	policy  []string
	// site chooses the inherited site, as inherited.Pick takes it.
	site string
}

const shortHoldDown = "holdDown: 3s"

// shapeOf gives odd seeds guards and rewinds, every third seed two ackers, and makes every fourth compact. The hold-down is short, so
// that one round's promotion does not hold back the next one's.
func shapeOf(seed uint64) shape {
	s := shape{seed: seed, guards: seed%2 == 1, backups: true, compact: seed%4 == 0, policy: []string{shortHoldDown},
		site: cmp.Or(os.Getenv(inherited.Variable), fmt.Sprint(seed))}
	if seed%3 == 0 {
		s.policy = append(s.policy, "ackers: [candidate, dump]")
	}
	return s
}

func (s shape) String() string {
	return fmt.Sprintf("site: %s, guards: %t, compact: %t, %s", s.site, s.guards, s.compact, strings.Join(s.policy, ", "))
}

// deployment is a chain of four with its watchers, a spare server, clients, and somebody who keeps asking for the status.
type deployment struct {
	*stage.Stage
	*observer
	load  *load
	pager *stage.Pager
	site  inherited.Site
	// unlike says that the site came with servers that differ. No round mends that.
	unlike bool
	// spare is not in the inventory, and does not run between rounds.
	spare *testenv.Server
	// readers has the server in which restores are checked. It is nil without backups.
	readers *testenv.Chain
	// eras are the chains that the deployment has had, the present one last.
	eras []*era

	binary string
	chance *rand.Rand

	cancel context.CancelFunc
	busy   sync.WaitGroup
}

func deploy(ctx context.Context, binary string, sh shape) (*deployment, error) {
	install, err := testenv.FindServer(ctx, nil)
	if err != nil {
		return nil, err
	}
	site, err := inherited.Pick(sh.site, inherited.Bed{Version: install.Version})
	if err != nil {
		return nil, err
	}
	site = site.Without("wide-limits") // the fault "flood" must use up the connections
	chain := site.Chain(testenv.Options{Network: testenv.Netns,
		Servers: append(testenv.DefaultServers(), testenv.ServerSpec{Name: "db5", Zone: "d", Seat: testenv.Spare})})
	if testenv.NetnsWorks() != nil {
		chain.Network = testenv.Proxied
	}
	starting, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	pager, toPager, err := stage.NewPager()
	if err != nil {
		return nil, err
	}
	s, err := stage.New(starting, stage.Options{Binary: binary, Chain: chain, Webs: -1, Rewind: sh.guards, Policy: sh.policy,
		Beside: sh.compact && chain.Network == testenv.Netns, Disks: sh.compact && testenv.DisksWork() == nil, Watcher: toPager})
	if err != nil {
		return nil, errors.Join(err, pager.Close())
	}
	d := &deployment{Stage: s, observer: &observer{stage: s}, spare: s.Chain.At(testenv.Spare), eras: []*era{{began: time.Now()}},
		pager: pager, site: site, binary: binary, chance: rand.New(rand.NewPCG(sh.seed, 0))}
	d.spare.Kill()
	if d.load, err = newLoad(starting, s); err != nil {
		return nil, errors.Join(err, s.Close(), pager.Close())
	}
	ctx, d.cancel = context.WithCancel(ctx)
	d.busy.Go(func() { d.observe(ctx) })
	d.busy.Go(func() { d.load.run(ctx) })
	if sh.backups {
		if err := d.startBackups(starting); err != nil {
			return nil, errors.Join(err, d.close())
		}
	}
	p, err := d.Status(starting)
	if err != nil {
		return nil, errors.Join(err, d.close())
	}
	d.unlike = len(p.Problems().Of(summary.ServersDiffer)) > 0
	return d, nil
}

// era is the life of the present chain.
func (d *deployment) era() *era { return d.eras[len(d.eras)-1] }

func (d *deployment) close() error {
	if d == nil {
		return nil
	}
	d.cancel()
	d.busy.Wait()
	if d.readers == nil {
		return errors.Join(d.Close(), d.pager.Close())
	}
	return errors.Join(d.Close(), d.readers.Close(), d.pager.Close())
}
