package soak

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/testenv"
)

// operation is one thing that happens to a deployment.
type operation struct {
	name string
	kind kind
	// weight is its share among the operations of its kind.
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
)

const master, candidate, slave, dump = testenv.Master, testenv.Candidate, testenv.Slave, testenv.Dump

var (
	nowhere      = []string{""}
	atMaster     = []string{master}
	leaves       = []string{slave, dump}
	replicas     = []string{candidate, candidate, slave, dump}
	anywhere     = []string{master, candidate, candidate, slave, dump}
	mostlyMaster = []string{master, master, master, master, candidate, candidate, slave, dump}
)

var operations = append([]operation{
	{"kill", fault, 6, mostlyMaster, (*round).kill, "kill -9 of mysqld"},
	{"stop", fault, 2, mostlyMaster, (*round).stop, "a clean shutdown"},
	{"crash", fault, 2, mostlyMaster, (*round).crash, "kill -9, and a start at once"},
	{"freeze", fault, 2, mostlyMaster, (*round).freeze, "SIGSTOP"},
	{"isolate", fault, 3, mostlyMaster, (*round).isolate, "cut off from all but clients and outside replicas"},
	{"cut-link", fault, 1, replicas, (*round).cutLink, "cut off from the master alone"},
	{"flood", fault, 1, []string{candidate}, (*round).flood, "isolated, while clients use up the master's connections"},
	{"kill-leader", fault, 1, nowhere, (*round).killLeader, "kill -9 of the leading watcher"},
	{"rewind-savepoint", fault, 1, atMaster, killDuring(savepointSQL), "killed while a commit with a savepoint waits"},
	{"rewind-ddl", fault, 1, atMaster, killDuring(ddlSQL), "killed while CREATE TABLE waits"},
	{"rewind-xa", fault, 1, atMaster, killDuring(xaSQL), "killed while XA PREPARE waits"},
	{"waiting-update", fault, 2, atMaster, (*round).waitingUpdate, "killed while an UPDATE of hot rows waits"},
	{"lose-disk", disaster, 1, atMaster, (*round).empty, "the master returns without data"},

	{"switchover", move, 4, nowhere, (*round).switchover, "failoverd switchover"},
	{"raise", move, 1, []string{slave}, (*round).raise, "failoverd server make-candidate"},

	{"add", chore, 1, nowhere, (*round).add, "failoverd server add with an empty server"},
	{"add-foreign", chore, 1, nowhere, (*round).addForeign, "the inventory gets the address of somebody else's master"},
	{"remove", chore, 2, leaves, (*round).remove, "taken out of the inventory, and left running"},
	{"maintenance", chore, 2, replicas, (*round).maintenance, "failoverd server maintenance"},
	{"outside-replica", chore, 1, anywhere, outsider(false), "gets a replica that the inventory does not name"},
	{"outside-acker", chore, 2, []string{master, candidate}, outsider(true), "the same, with semi-sync on"},
	{"purge", chore, 2, anywhere, (*round).purge, "all binary logs are purged"},
	{"errant-write", chore, 1, replicas, (*round).errantWrite, "root writes a row at a replica"},
	{"stray-update", chore, 2, replicas, (*round).strayUpdate, "root updates the hot rows at a replica"},
	{"myisam", chore, 1, nowhere, (*round).addMyISAM, "a MyISAM table: no server is rewound, or cloned unasked"},
	{"rebuild-ask", chore, 1, nowhere, withPolicy("rebuild: ask"), "no server is cloned unasked"},
	{"slow-applier", chore, 2, []string{candidate}, (*round).slowApplier,
		"it executes 30 transactions a second, and the policy has maxApplyLag"},
	{"verify", chore, 1, nowhere, (*round).verify, "failoverd verify"},

	{"return", sequel, 1, nowhere, (*round).bringBack, "the killed servers start again, once another one takes writes"},
	{"consent", sequel, 1, nowhere, (*round).consent, "failoverd failover --accept-data-loss, if a failover waits for that"},

	{"backup-now", backup, 2, nowhere, (*round).snapshot, "failoverd backup now"},
	{"backup-restart", backup, 1, nowhere, (*round).restartDump, "a clean restart of the dump service"},
	{"backup-kill", backup, 1, nowhere, (*round).killDump, "kill -9 of the dump service"},
	{"backup-crash", backup, 1, nowhere, (*round).crashDump, "kill -9 of the dump service around a snapshot, and a start at once"},
	{"backup-rebuild", backup, 3, []string{dump}, (*round).rebuildDump, "failoverd server rebuild"},
	{"backup-go-back", rebirth, 1, nowhere, goBack(false), "a point-in-time restore becomes a new chain of the same watchers"},
	{"backup-go-back/new-watchers", rebirth, 1, nowhere, goBack(true), "the same, with new watchers"},
	{"backup-total-loss", rebirth, 1, nowhere, (*round).loseAll, "servers and watchers are lost, and restored from the store"},

	{"pause", lasting, 1, nowhere, byCommand("pause PRODUCT --reason soak", "resume PRODUCT"), "failoverd pause"},
	{"observe", lasting, 1, nowhere, byCommand("mode PRODUCT observe --yes", "mode PRODUCT auto --yes"), "failoverd mode observe"},
	{"brake", lasting, 1, nowhere, byCommand("brake on --reason soak", "brake watch"), "failoverd brake on"},
	{"hold-down", lasting, 1, atMaster, (*round).holdDown, "kill -9, with a hold-down of five minutes"},
	{"lag", lasting, 3, replicas, byApplier(slowSQL, fastSQL).do, "it executes 7 transactions a second"},
	{"backup-lock", lasting, 2, replicas, holding("LOCK INSTANCE FOR BACKUP"), "LOCK INSTANCE FOR BACKUP"},
	{"read-lock", lasting, 2, replicas, holding("FLUSH TABLES WITH READ LOCK"), "FLUSH TABLES WITH READ LOCK"},
	{"table-lock", lasting, 1, replicas, holding("LOCK TABLES shop.ledger READ"), "a session locks the table that its applier needs"},
	{"stopped-applier", lasting, 1, replicas, byStopping("SQL_THREAD").do, "STOP REPLICA SQL_THREAD"},
	{"slow-line", lasting, 2, replicas, (*round).slowLine, "its line to the master carries data a third of the time"},
	{"full-disk", lasting, 2, anywhere, (*round).fillDisk, "its disk is full; compact seeds only"},
	{"watcher-full-disk", lasting, 1, nowhere, (*round).fillWatcherDisk, "a watcher's disk is full; compact seeds only"},
	{"watcher-dead", lasting, 2, nowhere, (*round).killWatcher, "kill -9 of a watcher"},
	{"lose-host", trial, 1, []string{master, candidate}, (*round).tryStatus, "its host is lost, and status is held against what follows"},
}, breachOperations()...)

func operationNamed(name string) (operation, bool) {
	for _, op := range operations {
		if op.name == name {
			return op, true
		}
	}
	return operation{}, false
}

// List is the table of operations, for people.
func List() string {
	var b strings.Builder
	for _, op := range operations {
		fmt.Fprintf(&b, "%-30s %-28s %s\n", op.name, strings.Join(slices.Compact(slices.Clone(op.seats)), ","), op.what)
	}
	return b.String()
}
