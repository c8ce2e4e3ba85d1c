package doctor

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestSuggestedPolicyKeysProduceRecommendedPolicy(t *testing.T) {
	hasty, own := topology.DefaultPolicy(), topology.DefaultPolicy()
	hasty.HangAfter, own.MaxApplyLag = topology.Duration(2*time.Second), topology.Duration(9*time.Second)
	for _, policy := range []topology.Policy{topology.DefaultPolicy(), hasty, own} {
		chain := topology.Chain{Product: "shop", Policy: policy, Servers: []topology.Server{
			{Name: "a", Host: "a", Port: 3306, Seat: topology.Master}, {Name: "b", Host: "b", Port: 3306, Seat: topology.Candidate}}}
		text := inventory.Print([]topology.Chain{chain})
		for _, f := range policyAdvice(chain, mysql.Account{User: "probe"}) {
			assert.Equal(t, OK, f.Level)
			for _, key := range regexp.MustCompile(`"((\w+): \w+)"`).FindAllStringSubmatch(f.Mend, -1) {
				text = regexp.MustCompile(`(?m)^ +`+key[2]+`:.*\n`).ReplaceAllString(text, "") + "    " + key[1] + "\n"
			}
		}
		chains, err := inventory.Parse("products.yaml", []byte(text))
		require.NoError(t, err, text)
		assert.Equal(t, policy.Recommended(), chains[0].Policy)
		assert.Empty(t, policyAdvice(chains[0], mysql.Account{}))
	}
}

// The accounts of "failoverd grants" can neither create the table nor grant its use.
func TestSuggestedHeartbeatTableSQLWorksWhenRunAsRoot(t *testing.T) {
	a, _, _ := replicating(t)
	ctx := t.Context()
	t.Cleanup(func() {
		mysqltest.Everywhere(t, "REVOKE IF EXISTS CREATE ON failoverd.* FROM fd_control@'%'",
			"REVOKE IF EXISTS SELECT, INSERT, UPDATE ON failoverd.heartbeat FROM fd_probe@'%'", "DROP DATABASE IF EXISTS failoverd")
	})
	advised, _ := InspectChain(ctx, shop(topology.DefaultPolicy()), credentials)
	at := slices.IndexFunc(advised, func(f Finding) bool { return f.Requirement == "write-probe" })
	require.GreaterOrEqual(t, at, 0)

	chain := shop(topology.DefaultPolicy().Recommended())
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
	assert.Contains(t, advised[at].Mend, left.Mend)

	_, statements, _ := strings.Cut(left.Mend, ": ")
	for statement := range strings.SplitSeq(statements, "; ") {
		require.NoError(t, a.mysqld.Exec(ctx, statement))
	}
	assert.Zero(t, leftAtMaster())
	awaitReplicas(t)
}
