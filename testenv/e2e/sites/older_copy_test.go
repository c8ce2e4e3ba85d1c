package sites

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// whileDown kills a server, calls change and starts it again, without a failover.
func (b *pair) whileDown(server *testenv.Server, change func()) {
	b.at(b.us).MustType("mode shop observe")
	server.Kill()
	change()
	b.must(server.Start(b.Context()))
	b.at(b.us).MustType("mode shop auto")
}

// copyData copies the data directory of a server of us. putBack needs the server to be down.
func (b *pair) copyData(server *testenv.Server) (putBack func()) {
	data, older := filepath.Join(server.Dir, "data"), filepath.Join(server.Dir, "older")
	b.whileDown(server, func() { b.must(os.CopyFS(older, os.DirFS(data))) })
	b.ready(b.eu, b.us)
	return func() {
		b.must(os.RemoveAll(data))
		b.must(os.Rename(older, data))
	}
}

// flushAfterCopy makes us the standby, and lets both its servers execute a FLUSH that the copy of its master lacks.
func (b *pair) flushAfterCopy() (master *testenv.Server, putBack func()) {
	b.switchTo(b.us, b.eu)
	master = b.us.Chain.Servers[0]
	putBack = b.copyData(master)
	b.must(master.Exec(b.Context(), "FLUSH PRIVILEGES"))
	b.awaitLog(b.us, "changed nothing")
	b.must(b.us.Chain.Servers[1].AwaitApplied(b.Context(), e2e.Executed(b.T, master).String()))
	return master, putBack
}

func TestWriteAtTheMasterIsNoticedAfterAnOlderCopyHasUndoneItsBurn(t *testing.T) {
	testenv.Long(t)
	b := newPair(t, 2)
	master, surplus := b.us.Chain.Servers[0], b.rejoinAfterSurplus(20)
	b.ready(b.eu, b.us)
	putBack := b.copyData(master)
	b.burnAtMasterAlone(surplus)
	b.whileDown(master, putBack)
	b.must(b.us.Chain.Servers[1].Start(t.Context()))
	b.ready(b.eu, b.us)
	require.True(t, e2e.Executed(t, master).Common(surplus).Empty())

	b.strayWriteIsSaved(7770001)

	b.switchTo(b.eu, b.us)
	b.judgeAll(b.us)
}

func TestStandbysReplicaThatLostItsOwnTransactionIsRebuilt(t *testing.T) {
	testenv.Long(t)
	b := newPair(t, 2)
	old, putBack := b.flushAfterCopy()
	old.Kill()
	b.awaitStanding(b.us, old, topology.Out)

	putBack()
	b.must(old.Start(t.Context()))

	b.awaitLog(b.us, "it has lost 1 transaction of its own")
	b.ready(b.eu, b.us)
	b.switchTo(b.eu, b.us)
	b.judgeAll(b.us)
}

func TestStandbysMasterThatLostWhatItsReplicaHasNeedsARejoin(t *testing.T) {
	testenv.Long(t)
	b := newPair(t, 2)

	b.whileDown(b.flushAfterCopy())

	b.at(b.us).StatusPrints("peer rejoin shop")
	code, _ := b.at(b.eu).Type("switchover shop --yes --to-site us")
	assert.NotEqual(t, e2e.ExitDone, code)
	b.at(b.us).MustType("peer rejoin shop --yes")
	b.ready(b.eu, b.us)
	b.switchTo(b.eu, b.us)
	b.judgeAll(b.us)
}
