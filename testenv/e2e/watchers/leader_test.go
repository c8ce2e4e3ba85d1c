package watchers

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// lookPastAFrozenLeader freezes the leader, and gives it to the commands as their first endpoint.
func lookPastAFrozenLeader(t *testing.T, s *stage.Stage) {
	old := s.Leader(t.Context())
	require.NotNil(t, old)
	ask := func(args ...string) string {
		_, out, errs := e2e.Run(t, slices.Concat(args, []string{"--endpoints", old.API}, s.Flags)...)
		return out + errs
	}
	require.True(t, old.Freeze())
	defer old.Thaw()
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		out := ask("status")
		assert.Contains(t, out, "2 of 3 watchers answer")
		assert.Contains(t, out, old.Name+" does not answer")
	}, e2e.Timeout, 100*time.Millisecond)
	require.True(t, old.Thaw())
	require.Eventually(t, func() bool { return strings.HasPrefix(ask("check", "quorum"), "QUORUM OK") }, e2e.Timeout, 100*time.Millisecond)
}
