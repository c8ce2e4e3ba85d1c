package soak

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/soak/twin"
)

// product is the name of each deployment's product.
const product = "shop"

// Ground is what a deployment runs on.
type Ground string

// The grounds.
const (
	// Hosts are containers with systemd and the package, set up by init and enroll. Their rounds are what happens at a common site.
	Hosts Ground = "hosts"
	// Stage is processes of this machine. Its rounds break requirements, networks and disks.
	Stage Ground = "stage"
)

// ground is what differs between the Grounds.
type ground interface {
	// server returns a MySQL server by its name.
	server(name string) *testenv.Server
	// writer returns the server that the application's writes reach now.
	writer(ctx context.Context) (*testenv.Server, error)
	// dial reaches the servers as the application does.
	dial() testenv.DialFunc
	// quorumLost says that most watchers are down.
	quorumLost() bool
	// freezeAllBut stops each other mysqld until thaw.
	freezeAllBut(s *testenv.Server) (thaw func())
	// loseHost silences a server's host until the mending at the latest, and returns when that began.
	loseHost(ctx context.Context, r *round, s *testenv.Server) (time.Time, error)
	// meant returns the lines of my.cnf that the twin is to have, and whether a master must answer as they say.
	meant() (lines []string, binding bool)

	// begin waits until a round can begin, and prepares it.
	begin(ctx context.Context, r *round) bool
	// revive ends cuts, and starts what does not run.
	revive(ctx context.Context, r *round) error
	// obey does what status asks of an operator.
	obey(ctx context.Context, r *round)
	// complete says why a healthy chain is not yet as it was deployed.
	complete(ctx context.Context, r *round) error
	// judge asks the questions of this ground after a round. The twin has the writes up to the moment.
	judge(ctx context.Context, r *round, moment time.Time)

	// keep writes the logs into a directory.
	keep(ctx context.Context, r *round, dir string) error
	close() error
}

// deployment is a chain with its watchers and backups, the application, the twin, and somebody who keeps asking for the status.
type deployment struct {
	*observer
	// One of stage and hosts is the observer's ground, and the other one is nil.
	stage *stageGround
	hosts *hostsGround

	operations table
	load       *load
	// twin is nil in tests that need none.
	twin *twin.Twin
	// readers has the server in which restores are checked. It is nil without backups.
	readers *testenv.Chain
	// eras are the chains that the deployment has had, the present one last.
	eras []*era

	// binary and flags run a command as an operator.
	binary string
	flags  []string
	// dir takes the files that commands are given.
	dir    string
	chance *rand.Rand

	cancel context.CancelFunc
	busy   sync.WaitGroup
}

// setUpAtMost is for a machine that is busy with other seeds.
const setUpAtMost = 15 * time.Minute

// deploy sets a deployment up. live gets its timeline as that grows.
func deploy(ctx context.Context, sh shape, live io.Writer) (*deployment, error) {
	d := &deployment{observer: &observer{live: live}, operations: sh.on.operations(), eras: []*era{{began: time.Now()}}, binary: sh.binary,
		chance: rand.New(rand.NewPCG(sh.seed, 0))}
	ctx, d.cancel = context.WithCancel(ctx)
	start := d.startStage
	if sh.on == Hosts {
		start = d.startHosts
	}
	tooLate := time.AfterFunc(setUpAtMost, d.cancel)
	defer tooLate.Stop()
	if err := start(ctx, sh); err != nil {
		return nil, errors.Join(err, d.close())
	}
	return d, nil
}

// readerOptions are those of the server that restores are checked in.
func readerOptions() testenv.Options {
	return testenv.Options{Bare: true, Relaxed: true, Servers: []testenv.ServerSpec{{Name: "reader", Seat: testenv.Master}}}
}

// era is the life of the present chain.
func (d *deployment) era() *era { return d.eras[len(d.eras)-1] }

func (d *deployment) close() (err error) {
	if d == nil {
		return nil
	}
	d.cancel()
	d.busy.Wait()
	if d.ground != nil {
		err = d.ground.close()
	}
	if d.twin != nil {
		err = errors.Join(err, d.twin.Close())
	}
	if d.readers != nil {
		err = errors.Join(err, d.readers.Close())
	}
	return err
}
