package promote

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

func collation(value string) topology.Variables {
	return topology.Variables{{Name: topology.VarCollation, Value: value, Likeness: topology.Everywhere | topology.ForClone}}
}

// unlikeReplicas is a golden case in which the master has another collation than all others.
func unlikeReplicas(t *testing.T, name string) topology.Case {
	c := cases(t)[name]
	for _, v := range c.Views {
		for server, s := range v.Sightings {
			if s.Facts != nil {
				s.Facts.Variables = collation(map[bool]string{true: "latin1_bin", false: "utf8mb4_bin"}[server == "a"])
			}
		}
	}
	return c
}

func TestPromotionOfAServerWithOtherSettingsSaysSoAndRecordsTheFormerValues(t *testing.T) {
	former := []topology.FormerValue{{Server: "a", Name: topology.VarCollation, Value: "latin1_bin", Instead: "utf8mb4_bin"}}
	c := unlikeReplicas(t, "healthy/all-well")
	plan, err := ForSwitchover(c, "", "op", "")
	require.NoError(t, err)
	assert.Contains(t, Warnings(c, *plan),
		`b differs from master a in collation_server: "failoverd doctor shop" has the values and the repair`)
	assert.Equal(t, former, plan.After.Last.Former)

	c = unlikeReplicas(t, "master-dead/refused-and-lost-by-its-replicas")
	plan = For(c, topology.Judge(c))
	require.NotNil(t, plan)
	assert.Contains(t, plan.Why, "b has other settings")
	assert.Equal(t, former, plan.After.Last.Former)
}
