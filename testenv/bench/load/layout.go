package load

import (
	"context"
	"errors"
	"maps"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// layout says how the processes of one system share this machine.
type layout string

const (
	// sharedCores leaves that to the kernel. The master's clients then crowd its replicas out, as on no site.
	sharedCores layout = "shared-cores"
	// coreEach gives one core to the host that would take over. The master has the other, beside its clients and what has no core of its
	// own. The third server receives everything, and executes it only after the turn.
	coreEach layout = "core-each"
)

const masterCore, heirCore = 0, 1

// process is a server or one of failoverd's programs. PID is 0 while it does not run.
type process interface{ PID() int }

// cast is what takes part in one turn.
type cast struct {
	master, heir, third *testenv.Server
	// hold is the statement that keeps the third server from executing, and release the one that ends that.
	hold, release string
	// programs has the core of each program that runs beside the servers.
	programs map[process]int
}

// castOf gives the candidate's core its guard and one watcher, as its host would have.
func (d *deployment) castOf(master *testenv.Server, replicas []*testenv.Server) cast {
	c := cast{master: master, heir: replicas[0], third: replicas[1], programs: map[process]int{},
		hold: "STOP REPLICA SQL_THREAD", release: "START REPLICA SQL_THREAD"}
	for _, w := range d.Watchers {
		c.programs[w] = masterCore
	}
	c.programs[d.Watchers[0]] = heirCore
	for i, guard := range d.Guards {
		c.programs[guard] = masterCore
		if d.Chain.Servers[i] == c.heir {
			c.programs[guard] = heirCore
		}
	}
	for _, web := range d.Webs {
		c.programs[web.Server], c.programs[web.Follow] = masterCore, masterCore
	}
	return c
}

// arrange lays the processes out for one turn. undo gives them the whole machine again.
func (l layout) arrange(ctx context.Context, c cast) (undo func() error, err error) {
	if l != coreEach {
		return func() error { return nil }, nil
	}
	cores := map[process]int{c.master: masterCore, c.heir: heirCore, c.third: masterCore}
	maps.Copy(cores, c.programs)
	each := func(do func(pid, core int) error) (err error) {
		for p, core := range cores {
			if pid := p.PID(); pid != 0 {
				err = errors.Join(err, do(pid, core))
			}
		}
		return err
	}
	undo = func() error {
		return errors.Join(c.third.Exec(ctx, c.release), each(func(pid, _ int) error { return harness.Unpin(pid) }))
	}
	return undo, errors.Join(c.third.Exec(ctx, c.hold), each(harness.Pin))
}
