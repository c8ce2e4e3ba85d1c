package protected

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestWritesResumeWhenWaitingCommitsHoldAllConnections(t *testing.T) {
	d := shared(t)
	const connections, tooManyConnections = 40, 1040
	before := d.value(d.master, "SELECT @@max_connections")
	d.sql(d.master, "SET GLOBAL max_connections = "+strconv.Itoa(connections))
	// The servers that could take over are kept away until the connections are used up, however slow the clients are.
	for _, s := range []*testenv.Server{d.slave, d.dump} {
		require.NoError(t, d.Chain.Cut(d.master.Name, s.Name))
	}
	d.isolate(d.candidate)
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	var full atomic.Bool
	for range connections {
		clients.Go(func() {
			// Each stays until it gets its turn, and so takes any connection that becomes free.
			for errors.Is(d.load.insert(t.Context(), d.master), &mysql.MySQLError{Number: tooManyConnections}) {
				full.Store(true)
				_ = testenv.Pause(t.Context(), 50*time.Millisecond) // the next insert fails alike
			}
		})
	}
	require.Eventually(t, full.Load, *timeout, 10*time.Millisecond)
	for _, s := range []*testenv.Server{d.slave, d.dump} {
		require.NoError(t, d.Chain.Heal(d.master.Name, s.Name))
	}

	d.writes(connections + 5)

	d.nothingIsLost()
	d.sql(d.master, "SET GLOBAL max_connections = "+before)
	d.recovers()
}

func TestMasterReachableOnlyByAnAsyncReplicaIsFailedOver(t *testing.T) {
	d := shared(t)

	d.isolateMasterButForDump()

	d.failsOver()
	d.nothingIsLost()
	d.recovers()
}

// The cut comes between the two steps that drop an acker: it has semi-sync off, and the journal still counts it.
func TestMasterReachableOnlyByAReplicaWithSemiSyncOffIsFailedOver(t *testing.T) {
	testenv.Long(t)
	d := own(t, 4, stage.Options{Policy: []string{"ackers: [candidate, dump]"}})
	d.await("two servers acknowledge", func(p api.Product) bool { return healthy(p) && len(p.Ackers) == 2 })

	d.isolateMasterButForDump()
	d.await("the watchers have lost the master", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleMasterSeenByReplicas })
	for _, statement := range []string{"SET GLOBAL rpl_semi_sync_replica_enabled = OFF", "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD"} {
		d.sql(d.dump, statement)
	}

	d.failsOver()
	d.nothingIsLost()
	d.recovers()
}

// isolateMasterButForDump leaves the master the dump slave and one watcher. That is not the leader, which could make the
// dump slave acknowledge.
func (d *deployment) isolateMasterButForDump() {
	d.t.Helper()
	near := d.Watchers[0]
	if d.Leader(d.t.Context()) == near {
		near = d.Watchers[1]
	}
	d.isolate(d.master, d.dump.Name, near.Name)
}

func TestStatusReportsStalledCommitsAndSuggestsAFixThatWorks(t *testing.T) {
	t.Run("failoverd only observes", func(t *testing.T) {
		d := shared(t)
		d.run("mode", d.Product, "observe", "--yes")
		d.isolate(d.candidate)

		d.obey()

		d.recovers()
	})
	t.Run("no replica reaches the master", func(t *testing.T) {
		testenv.Long(t)
		d := shared(t)
		require.NoError(t, d.Chain.Isolate(d.master.Name, nil))

		d.obey()

		d.recovers()
	})
	t.Run("no replica is left", func(t *testing.T) {
		testenv.Long(t)
		d := own(t, 2, stage.Options{})
		d.candidate.Kill()

		d.await("the advice names aloneAfter", func(p api.Product) bool { return strings.Contains(p.Summary.Do.Text, `"aloneAfter: 10s"`) })
		d.editInventory("holdDown: 1s", "holdDown: 1s\n    aloneAfter: 10s")
		d.writesFlow()
		d.nothingIsLost()

		d.do(d.candidate.Start)
		d.recovers()
	})
}

// advice finds the commands in "What to do" and in a verdict: the program's, and statements for a server.
var advice = regexp.MustCompile(`"failoverd ([^"]+)"|(SET GLOBAL \w+ = \w+) at (\w+)`)

// obey waits for a verdict that pages, and runs its commands as they are written. Writes must then go on.
func (d *deployment) obey() {
	d.t.Helper()
	p := d.await("status says that commits wait", func(p api.Product) bool {
		return p.Verdict.Rule == topology.RuleWritesStalled || p.Verdict.Rule == topology.RuleCommitsStalled
	})
	require.Equal(d.t, topology.Critical, p.Verdict.Row().Severity)
	commands := advice.FindAllStringSubmatch(p.Summary.Do.Text+" "+p.Verdict.Why, -1)
	require.NotEmpty(d.t, commands, p.Summary.Do.Text)
	d.statusPrints(commands[0][0])
	for _, found := range commands {
		if command, statement, server := found[1], found[2], found[3]; command != "" {
			d.run(append(strings.Fields(command), "--yes")...)
		} else {
			d.sql(d.Chain.Server(server), statement)
		}
	}
	d.writesFlow()
	d.nothingIsLost()
}
