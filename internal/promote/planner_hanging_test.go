package promote

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMasterWithHangingCommitsIsFailedOverAndNotSwitchedOver(t *testing.T) {
	all := cases(t)
	for _, name := range []string{"commits-hanging/disk-full-and-no-write-probe", "master-hanging/disk-full",
		"master-hanging/looks-hang-too"} {
		t.Run(name, func(t *testing.T) {
			plan, err := ForFailover(all[name], "", "ann", "full", false)
			require.NoError(t, err)
			assert.Nil(t, plan.Loss)
			for _, step := range plan.Steps {
				assert.NotEqual(t, plan.From, step.Server, "no step waits for the old master")
			}
			_, err = ForSwitchover(all[name], "", "ann", "full")
			assert.ErrorContains(t, err, "a switchover would wait")
			assert.Contains(t, Request{Verb: VerbSwitchover}.Alternative(all[name], nil), "failoverd failover")
		})
	}
}
