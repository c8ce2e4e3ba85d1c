package binlog

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// currentReplica is the log of a server that has all of its source.
type currentReplica struct{ Log }

func (currentReplica) State(context.Context) (State, error) {
	return State{UUID: "dump", Master: "master", Fresh: time.Now()}, nil
}

func TestStandbyIsOnlyAsFreshAsItsFeed(t *testing.T) {
	now := time.Now()
	lagging := func(by *time.Duration) *Master { return &Master{UUID: "master", At: now, FeedLag: by} }
	for name, c := range map[string]struct {
		master *Master
		fresh  time.Time
		behind bool
	}{
		"a small lag":      {lagging(new(time.Second)), now.Add(-time.Second), false},
		"a large lag":      {lagging(new(time.Hour)), now.Add(-time.Hour), true},
		"the peer is away": {lagging(nil), time.Time{}, true},
		"no leader":        {nil, time.Time{}, true},
	} {
		chain := func() Chain { return Chain{Standby: true, Master: c.master, Asked: time.Now()} }
		state, err := new(Witness).Log(currentReplica{}, chain).State(t.Context())
		require.NoError(t, err)
		assert.Equal(t, c.fresh, state.Fresh, name)
		assert.Equal(t, c.behind, state.Behind != "", name)
	}
}
