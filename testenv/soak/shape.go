package soak

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/failoverd/failoverd/testenv/inherited"
)

// shape is what stays the same through all rounds of a seed.
type shape struct {
	seed uint64
	on   Ground

	// binary is the program of a stage.
	binary string
	guards bool
	// backups adds a dump service and the twin, and restores after each round.
	backups bool
	// compact puts the watchers on the servers' hosts, and gives all of them disks that can fill up. Both need root.
	compact bool
	policy  []string
	// site chooses the inherited site, as inherited.Pick takes it.
	site string

	// release is the commit whose package the hosts get, empty for this tree.
	release string
	// servers is 3 or 4 on hosts.
	servers int
	// drifted says that the hosts begin as a chain by file and position, whose replicas lack rows.
	drifted bool
}

const shortHoldDown = "holdDown: 3s"

// shape gives a seed its deployment.
//
// On hosts, odd seeds have three servers and even ones four. Seeds 2 and 3 of every four begin with a drifted chain.
//
// On a stage, odd seeds have guards and rewinds, every third seed two ackers, and every fourth is compact. The hold-down is short there,
// so that one round's promotion does not hold back the next one's.
func (o Options) shape() shape {
	if o.On == Hosts {
		return shape{seed: o.Seed, on: Hosts, release: o.Release, servers: 4 - int(o.Seed%2), drifted: o.Seed%4 >= 2}
	}
	s := shape{seed: o.Seed, on: Stage, binary: o.Binary, guards: o.Seed%2 == 1, backups: true, compact: o.Seed%4 == 0,
		policy: []string{shortHoldDown}, site: cmp.Or(os.Getenv(inherited.Variable), fmt.Sprint(o.Seed))}
	if o.Seed%3 == 0 {
		s.policy = append(s.policy, "ackers: [candidate, dump]")
	}
	return s
}

func (s shape) String() string {
	if s.on == Hosts {
		return fmt.Sprintf("hosts with %d servers, drifted: %t, program: %s", s.servers, s.drifted, cmp.Or(s.release, "this tree"))
	}
	return fmt.Sprintf("stage with site %s, guards: %t, compact: %t, %s", s.site, s.guards, s.compact, strings.Join(s.policy, ", "))
}

// replay returns the command line that plays a script on a deployment of this shape.
func (s shape) replay(script Script) string {
	line := fmt.Sprintf("make soak ON=%s SEED=%d PLAY='%s'", s.on, s.seed, script)
	if s.release != "" {
		line += " RELEASE=" + s.release
	}
	for _, name := range []string{inherited.Variable, "FAILOVERD_PLATFORM", "FAILOVERD_SERIES"} {
		if value := os.Getenv(name); value != "" {
			line = name + "=" + value + " " + line
		}
	}
	return line
}
