package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// The accounts of "failoverd grants" can neither create the table nor grant its use.
func TestSuggestedHeartbeatTableSQLWorksWhenRunAsRoot(t *testing.T) {
	a, _, _ := replicating(t)
	ctx := t.Context()
	t.Cleanup(func() {
		mysqltest.Everywhere(t, "REVOKE IF EXISTS CREATE ON failoverd.* FROM fd_control@'%'",
			"REVOKE IF EXISTS SELECT, INSERT, UPDATE ON failoverd.heartbeat FROM fd_probe@'%'", "DROP DATABASE IF EXISTS failoverd")
	})
	chain := shop(topology.DefaultPolicy())
	leftAtMaster := func() (found Unfixed) {
		fixes, left := PlanFixes(ctx, chain, credentials)
		assert.False(t, slices.ContainsFunc(fixes, func(f Fix) bool { return f.Requirement == HeartbeatTable }), "a fix that would fail")
		for _, l := range left {
			if l.Requirement == HeartbeatTable && l.Server == "a" {
				found = l
			}
		}
		return found
	}
	assert.Contains(t, leftAtMaster().Reason, "the control account may not")
	require.NoError(t, a.mysqld.Exec(ctx, "GRANT CREATE ON failoverd.* TO fd_control@'%'"))
	left := leftAtMaster()
	require.Contains(t, left.Reason, "the probe account may not")

	_, statements, _ := strings.Cut(left.Mend, ": ")
	for statement := range strings.SplitSeq(statements, "; ") {
		require.NoError(t, a.mysqld.Exec(ctx, statement))
	}
	assert.Zero(t, leftAtMaster())
	awaitReplicas(t)
}
