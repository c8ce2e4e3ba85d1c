package protected

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

func TestSlowQueriesArePagedAndOnlyAStuckDiskIsFailedOver(t *testing.T) {
	d := borrow(t, onDisks("hangAfter: 5s")) // the test waits three times that long
	epoch := d.Status().Epoch
	d.SQL(d.Master, "CREATE TABLE shop.report (v CHAR(20) PRIMARY KEY)", "INSERT INTO shop.report VALUES ('a'), ('b')")
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	t.Cleanup(clients.Wait)
	defer stop()
	d.SQL(d.Master, "SET GLOBAL innodb_thread_concurrency = 2")
	for range 2 {
		clients.Go(func() { _ = d.Master.Exec(ctx, "SELECT SUM(SLEEP(600)) FROM shop.report WHERE v <> 'a secret'") })
	}

	p := d.Await("writes have waited for twice hangAfter", func(p api.Product) bool {
		return p.Verdict.Rule == topology.RuleWritesStalled || p.Epoch > epoch
	})

	require.Equal(t, epoch, p.Epoch, "a failover")
	assert.Equal(t, topology.No, p.Summary.Writes.Answer)
	headline, _, _ := strings.Cut(p.Verdict.Why, ". ")
	assert.Contains(t, headline, "2 × \"SELECT SUM ( `SLEEP` (?) ) FROM `shop`.`report`")
	assert.NotContains(t, d.StatusPrints("failoverd kill"), "secret")
	assert.NotContains(t, p.Summary.Do.Text+p.Verdict.Why, "disk")
	d.SQL(d.Master, "SET GLOBAL innodb_thread_concurrency = 0")
	d.WritesFlowFor(2 * time.Second)
	if err := testenv.DisksWork(); err != nil {
		e2e.Spend(d.Stage) // the slow queries go on
		t.Skip("the stuck disk: ", err)
	}

	require.NoError(t, d.Master.Disk.Freeze()) // the slow queries still run
	defer func() { assert.NoError(t, d.Master.Disk.Thaw()) }()

	next := d.FailsOver()
	d.NothingIsLost()

	require.NoError(t, d.Master.Disk.Thaw())
	d.Master.Kill() // and the slow queries with it
	d.SQL(next, "DROP TABLE shop.report")
}
