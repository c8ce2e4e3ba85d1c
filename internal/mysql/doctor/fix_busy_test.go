package doctor

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestFixEnablesLosslessSemiSyncOnBusyMasterUnlessReplicaHangs(t *testing.T) {
	const requirement = "semi-sync-lossless"
	a, b, _ := replicating(t)
	ctx, chain := t.Context(), shop(topology.DefaultPolicy())
	chain.Servers = chain.Servers[:1] // a frozen server would only take time to examine
	require.NoError(t, a.mysqld.Exec(ctx, "SET GLOBAL rpl_semi_sync_source_timeout = 600000"))
	writing, stop := context.WithCancel(ctx)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for w := range 8 {
		writers.Go(func() {
			for i := 0; writing.Err() == nil; i++ {
				assert.NoError(t, a.mysqld.Exec(ctx, "INSERT INTO shop.facts VALUES (?)", fmt.Sprint(w, "-", i)))
			}
		})
	}

	require.NoError(t, b.mysqld.Freeze())
	defer func() { assert.NoError(t, b.mysqld.Thaw()) }()
	mysqltest.AwaitFacts(t, a.server, "commits wait", func(f topology.Facts) bool { return f.Source.Waiting > 0 })
	require.Eventually(t, func() bool { // an acknowledgement may have been under way
		_, left := PlanFixes(ctx, chain, credentials)
		return slices.ContainsFunc(left, func(l Unfixed) bool { return l.Requirement == requirement })
	}, time.Minute, time.Millisecond)

	require.NoError(t, b.mysqld.Thaw())
	require.Eventually(t, func() bool {
		fixes, _ := PlanFixes(ctx, chain, credentials)
		at := slices.IndexFunc(fixes, func(f Fix) bool { return f.Requirement == requirement })
		if at < 0 {
			return false
		}
		_, e, err := fixes[at].recheck(ctx, credentials)
		if err != nil || !e.acknowledged { // no commit happened to wait
			return false
		}
		_, err = fixes[at].Apply(ctx, credentials)
		return err == nil
	}, time.Minute, time.Millisecond)
}
