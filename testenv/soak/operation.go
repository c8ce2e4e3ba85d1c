package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// operation is one thing that happens to a deployment.
type operation struct {
	name string
	kind kind
	// weight is its share among the operations of its kind, or on hosts of its family.
	weight int
	// seats are where it is done. A seat that is named twice is drawn twice as often.
	seats []string
	// do leaves with round.afterwards what takes it back. Processes and the network are mended in any case.
	do   func(r *round, ctx context.Context, s *testenv.Server) error
	what string
}

type kind int

const (
	breaks   kind = iota // a requirement is broken
	chore                // other work of an operator
	move                 // an operator changes the seats
	fault                // a part fails
	disaster             // a fault that loses data by right if anything else is wrong: it has a round to itself
	backup               // something happens to the dump service or its server
	rebirth              // a restore becomes the master of a new chain: it has a round to itself
	lasting              // a state in which status is tried
	sequel               // what follows the loss of a master in a round about an errant UPDATE
	trial                // status is held against the loss of a host: it ends a round of states
	event                // what happens at a common site: the only kind on hosts
)

// limit is how long an operation of the kind may take.
func (k kind) limit() time.Duration {
	if k == rebirth || k == event {
		return stepAtMost + restoreAtMost
	}
	return stepAtMost
}

const master, candidate, slave, dump = testenv.Master, testenv.Candidate, testenv.Slave, testenv.Dump

var (
	nowhere      = []string{""}
	atMaster     = []string{master}
	leaves       = []string{slave, dump}
	replicas     = []string{candidate, candidate, slave, dump}
	anywhere     = []string{master, candidate, candidate, slave, dump}
	mostlyMaster = []string{master, master, master, master, candidate, candidate, slave, dump}
)

// table is the operations of a ground.
type table []operation

func (g Ground) operations() table {
	if g == Hosts {
		return hostOperations
	}
	return stageOperations
}

// List is the table of a ground's operations, for people.
func (g Ground) List() string {
	var b strings.Builder
	for _, op := range g.operations() {
		fmt.Fprintf(&b, "%-30s %-28s %s\n", op.name, strings.Join(slices.Compact(slices.Clone(op.seats)), ","), op.what)
	}
	return b.String()
}

func (t table) named(name string) (operation, bool) {
	for _, op := range t {
		if op.name == name {
			return op, true
		}
	}
	return operation{}, false
}

// families returns each family once, in the order of the table.
func (t table) families() (all []string) {
	for _, op := range t {
		all = append(all, familyOf(op.name))
	}
	return slices.Compact(all)
}

// draw chooses by their weights among the operations that fit, and then a seat.
func (t table) draw(chance *rand.Rand, fits func(operation) bool) Step {
	var lots table
	for _, op := range t {
		if fits(op) {
			lots = append(lots, slices.Repeat(table{op}, op.weight)...)
		}
	}
	op := oneOf(chance, lots...)
	return Step{Operation: op.name, Seat: oneOf(chance, op.seats...)}
}
