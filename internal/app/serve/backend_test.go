package serve

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cluster"
)

func TestRaftErrorMatchesTheAPIErrorAndStatesItsCauseOnce(t *testing.T) {
	for raft, want := range map[error]error{cluster.ErrUnknownOutcome: api.ErrUnknownOutcome, cluster.ErrNoQuorum: api.ErrNoQuorum} {
		given := fmt.Errorf("%w: %w", raft, context.Canceled)
		err := toAPIError(given)
		assert.ErrorIs(t, err, want)
		assert.ErrorIs(t, err, context.Canceled)
		assert.EqualError(t, err, given.Error())
	}
}
