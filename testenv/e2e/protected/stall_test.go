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
	"github.com/failoverd/failoverd/testenv/e2e"
)

func TestWritesResumeWhenWaitingCommitsHoldAllConnections(t *testing.T) {
	d := shared(t)
	const connections, tooManyConnections = 40, 1040
	before := d.Value(d.Master, "SELECT @@max_connections")
	d.SQL(d.Master, "SET GLOBAL max_connections = "+strconv.Itoa(connections))
	// The servers that could take over are kept away until the connections are used up, however slow the clients are.
	for _, s := range []*testenv.Server{d.Slave, d.Dump} {
		require.NoError(t, d.Chain.Cut(d.Master.Name, s.Name))
	}
	d.Isolate(d.Candidate)
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	var full atomic.Bool
	for range connections {
		clients.Go(func() {
			// Each stays until it gets its turn, and so takes any connection that becomes free.
			for errors.Is(d.Load.Insert(t.Context(), d.Master), &mysql.MySQLError{Number: tooManyConnections}) {
				full.Store(true)
				_ = testenv.Pause(t.Context(), 50*time.Millisecond) // the next insert fails alike
			}
		})
	}
	require.Eventually(t, full.Load, e2e.Timeout, 10*time.Millisecond)
	for _, s := range []*testenv.Server{d.Slave, d.Dump} {
		require.NoError(t, d.Chain.Heal(d.Master.Name, s.Name))
	}

	d.Writes(connections + 5)

	d.NothingIsLost()
	d.SQL(d.Master, "SET GLOBAL max_connections = "+before)
	d.Recovers()
}

func TestMasterReachableOnlyByAnAsyncReplicaIsFailedOver(t *testing.T) {
	d := shared(t)

	d.isolateMasterButForDump()

	d.FailsOver()
	d.NothingIsLost()
	d.Recovers()
}

// The cut comes between the two steps that drop an acker: it has semi-sync off, and the journal still counts it.
func TestMasterReachableOnlyByAReplicaWithSemiSyncOffIsFailedOver(t *testing.T) {
	testenv.Long(t)
	d := shared(t, "ackers: [candidate, dump]") // the dump slave is the acker that is dropped
	d.Await("two servers acknowledge", func(p api.Product) bool { return e2e.Healthy(p) && len(p.Ackers) == 2 })

	d.isolateMasterButForDump()
	d.Await("the watchers have lost the master", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleMasterSeenByReplicas })
	for _, statement := range []string{"SET GLOBAL rpl_semi_sync_replica_enabled = OFF", "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD"} {
		d.SQL(d.Dump, statement)
	}

	d.FailsOver()
	d.NothingIsLost()
	d.Recovers()
}

// isolateMasterButForDump leaves the master the dump slave and one watcher. That is not the leader, which could make the
// dump slave acknowledge.
func (d *deployment) isolateMasterButForDump() {
	d.T.Helper()
	near := d.Watchers[0]
	if d.Leader(d.T.Context()) == near {
		near = d.Watchers[1]
	}
	d.Isolate(d.Master, d.Dump.Name, near.Name)
}

func TestStatusReportsStalledCommitsAndSuggestsAFixThatWorks(t *testing.T) {
	t.Run("failoverd only observes", func(t *testing.T) {
		d := shared(t)
		d.Run("mode", d.Product, "observe", "--yes")
		d.Isolate(d.Candidate)

		d.obey()

		d.Recovers()
	})
	t.Run("no replica reaches the master", func(t *testing.T) {
		testenv.Long(t)
		d := shared(t)
		require.NoError(t, d.Chain.Isolate(d.Master.Name, nil))

		d.obey()

		d.Recovers()
	})
	t.Run("no replica is left", func(t *testing.T) {
		testenv.Long(t)
		d := borrow(t, two())
		d.Candidate.Kill()

		d.Await("the advice names aloneAfter", func(p api.Product) bool { return strings.Contains(p.Summary.Do.Text, `"aloneAfter: 10s"`) })
		d.EditInventory("    servers:", "    aloneAfter: 10s\n    servers:")
		d.WritesFlow()
		d.NothingIsLost()

		d.Do(d.Candidate.Start)
		d.Recovers()
	})
}

// advice finds the commands in "What to do" and in a verdict: the program's, and statements for a server.
var advice = regexp.MustCompile(`"failoverd ([^"]+)"|(SET GLOBAL \w+ = \w+) at (\w+)`)

// obey waits for a verdict that pages, and runs its commands as they are written. Writes must then go on.
func (d *deployment) obey() {
	d.T.Helper()
	p := d.Await("status says that commits wait", func(p api.Product) bool {
		return p.Verdict.Rule == topology.RuleWritesStalled || p.Verdict.Rule == topology.RuleCommitsStalled
	})
	require.Equal(d.T, topology.Critical, p.Verdict.Row().Severity)
	commands := advice.FindAllStringSubmatch(p.Summary.Do.Text+" "+p.Verdict.Why, -1)
	require.NotEmpty(d.T, commands, p.Summary.Do.Text)
	d.StatusPrints(commands[0][0])
	for _, found := range commands {
		if command, statement, server := found[1], found[2], found[3]; command != "" {
			d.Run(append(strings.Fields(command), "--yes")...)
		} else {
			d.SQL(d.Chain.Server(server), statement)
		}
	}
	d.WritesFlow()
	d.NothingIsLost()
}
