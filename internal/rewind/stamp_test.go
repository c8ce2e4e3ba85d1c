package rewind

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
)

type unreachable struct{}

func (unreachable) Rewind(context.Context, api.RewindRequest) (api.RewindReply, error) {
	return api.RewindReply{}, api.ErrUnreachable
}

func TestRewindIsMarkedDoneOnlyIfBinlogWasReadAndWatchersAnswered(t *testing.T) {
	there := answers(func(api.RewindRequest) api.RewindReply { return api.RewindReply{Why: "it is the master"} })
	for name, c := range map[string]struct {
		logBin   string
		watchers Watchers
		counts   bool
	}{
		"read and answered": {"binlog", there, true},
		"another log_bin":   {"mysql-bin", there, false},
		"no watcher":        {"binlog", unreachable{}, false},
	} {
		dir, _, _ := killed(t)
		counts := false
		require.NoError(t, Run(t.Context(), Options{DataDir: dir, LogBin: c.logBin, Wait: 10 * time.Millisecond,
			Answered: func() { counts = true }}, c.watchers, io.Discard))
		assert.Equal(t, c.counts, counts, name)
	}
}
