package protected

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

const resetGTIDs = "RESET BINARY LOGS AND GTIDS"

// borrowWithoutProbes lends three servers at which only the test commits. A commit that meets the reset of the GTIDs may or may not wait.
func borrowWithoutProbes(t *testing.T) *deployment {
	o := three()
	o.Policy = []string{"writeProbe: 0s"}
	return borrow(t, o)
}

func TestMasterWhoseGTIDsWereResetIsReplacedAndCloned(t *testing.T) {
	d := borrowWithoutProbes(t)
	history := e2e.HistoryFromNow(t, d.Stage)
	resume := d.Load.Hold()
	defer resume()

	d.SQL(d.Master, resetGTIDs)

	resume()
	d.FailsOver()
	d.NothingIsLost()
	d.Recovers()
	assert.NotContains(t, asJSON(history()), "rejoin", "it would have executed all transactions a second time")
}

func TestMasterThatCommittedAtTheResetOfItsGTIDsIsReplacedOnlyByConsent(t *testing.T) {
	d := borrowWithoutProbes(t)
	epoch := d.Status().Epoch
	resume := d.Load.Hold()
	defer resume()
	d.Pause("so that nothing acts between the steps")

	// MySQL lets such a commit pass by chance. Here it passes for certain.
	d.SQL(d.Master, "SET GLOBAL rpl_semi_sync_source_enabled = OFF", resetGTIDs, e2e.InsertSQL("at the reset"),
		"SET GLOBAL rpl_semi_sync_source_enabled = ON")

	resume()
	d.StatusPrints("has committed 1 transaction since its GTIDs were reset")
	d.Run("resume", d.Product)
	d.Refuses("--accept-data-loss", "failover", d.Product, "--yes", "--reason", "test")
	d.StatusPrints("Anything lost: Unknown")
	assert.Equal(t, epoch, d.Status().Epoch)
	d.Run("failover", d.Product, "--accept-data-loss", "--yes", "--reason", "test")
	d.FailsOver()
	d.NothingIsLost()
	d.Recovers()
}

func TestCommitsWaitAgainAfterLogsWereRemovedWithoutAGuard(t *testing.T) {
	d := borrow(t, three())
	e2e.Spend(d.Stage) // the master's index of logs stays broken
	history := e2e.HistoryFromNow(t, d.Stage)
	d.SQL(d.Master, "FLUSH LOCAL BINARY LOGS", "FLUSH LOCAL BINARY LOGS")

	d.removeLogs(d.Master, "@@log_bin_basename", ".0*")
	d.SQL(d.Master, "FLUSH LOCAL BINARY LOGS")

	d.awaitHistory(history, "do not wait for acknowledgements, although semi-sync is on")
	d.Recovers()
	d.requireCommitsWait()
	d.Master.Kill()
	d.FailsOver()
	d.NothingIsLost()
}

func TestGuardKeepsCommitsWaitingWhenLogsAreRemoved(t *testing.T) {
	d := borrow(t, guardedThree())
	history := e2e.HistoryFromNow(t, d.Stage)
	d.SQL(d.Master, "FLUSH LOCAL BINARY LOGS", "FLUSH LOCAL BINARY LOGS")
	switchedOff := d.semiSyncCount("no_times")

	removed := d.removeLogs(d.Master, "@@log_bin_basename", ".*")
	d.removeLogs(d.Candidate, "@@relay_log_basename", ".*")

	d.Eventually("the master's index lists only a later file", func(context.Context) error {
		index, err := os.ReadFile(d.logPath(d.Master, "@@log_bin_basename") + ".index")
		oldest, _, _ := strings.Cut(string(index), "\n")
		if err == nil && filepath.Base(oldest) <= removed {
			return fmt.Errorf("it lists %s", oldest)
		}
		return err
	})
	d.awaitHistory(history, "binary logs of "+d.Master.Name+" were removed by hand")
	d.awaitHistory(history, "relay logs of "+d.Candidate.Name+" were removed by hand")
	d.requireCommitsWait()
	assert.Equal(t, switchedOff, d.semiSyncCount("no_times"), "commits waited all the time")
	d.Insist("purge-logs", d.Product)
	d.Master.Kill()
	d.FailsOver()
	d.NothingIsLost()
	d.Recovers() // the old master starts, and joins as a replica
}

// logPath returns the path of a server's log without the number.
func (d *deployment) logPath(s *testenv.Server, variable string) string {
	return filepath.Join(s.Dir, "data", filepath.Base(d.Value(s, "SELECT "+variable)))
}

// removeLogs is "rm" in a data directory. It returns the name of the newest log that it has removed.
func (d *deployment) removeLogs(s *testenv.Server, variable, pattern string) (newest string) {
	d.T.Helper()
	e2e.AwaitHealthy(d.T, d.Stage)
	// MySQL remembers the place of the latest acknowledgement, which has to be in the newest log.
	d.Writes(5)
	for _, replica := range d.Chain.Servers { // one that has yet to open a removed file would need a clone
		d.GetsAllWrites(replica)
	}
	files, err := filepath.Glob(d.logPath(s, variable) + pattern)
	require.NoError(d.T, err)
	require.NotEmpty(d.T, files)
	for _, file := range files {
		require.NoError(d.T, os.Remove(file))
		if filepath.Ext(file) != ".index" {
			newest = filepath.Base(file)
		}
	}
	return newest
}

func (d *deployment) semiSyncCount(name string) string {
	return d.Value(d.Master, "SELECT VARIABLE_VALUE FROM performance_schema.global_status "+
		"WHERE VARIABLE_NAME REGEXP '(?i)^Rpl_semi_sync_(source|master)_"+name+"$'")
}

func (d *deployment) awaitHistory(history func() []journal.Entry, text string) {
	d.T.Helper()
	d.Eventually("the history has "+text, func(context.Context) error {
		if out := asJSON(history()); !strings.Contains(out, text) {
			return errors.New(out)
		}
		return nil
	})
}

func asJSON(entries []journal.Entry) string { return string(e2e.Must(json.Marshal(entries))) }

// requireCommitsWait freezes all replicas until the master counts a commit that waits, and the product is unprotected.
func (d *deployment) requireCommitsWait() {
	d.T.Helper()
	replicas := slices.DeleteFunc(slices.Clone(d.Chain.Servers), func(s *testenv.Server) bool { return s == d.Master })
	for _, s := range replicas {
		require.NoError(d.T, s.Freeze())
	}
	d.Await("commits wait", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleCommitsStalled && !p.Protected })
	assert.NotEqual(d.T, "0", d.semiSyncCount("wait_sessions"))
	for _, s := range replicas {
		require.NoError(d.T, s.Thaw())
	}
	d.Recovers()
}
