package reach

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// sending is a source with dump threads.
type sending struct {
	looked
	refuses error
	killed  []uint64
}

func (s *sending) KillSession(_ context.Context, session uint64) error {
	if s.refuses == nil {
		s.killed = append(s.killed, session)
	}
	return s.refuses
}

// dismissing has no other server than the source, and adds up its pauses.
type dismissing struct {
	World
	source *sending
	paused time.Duration
}

func (w *dismissing) Server(topology.Server) Server { return w.source }

func (w *dismissing) Pause(_ context.Context, d time.Duration) error {
	w.paused += d
	return nil
}

func TestDismissalKillsOnlyDumpThreadsOfRemovedReplica(t *testing.T) {
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", UUID: "b's"}, {Name: "c", UUID: "c's"},
		{Name: "gone", UUID: "gone's"}, {Name: "never probed"}}}
	threads := []topology.Replica{{UUID: "c's", Session: 1}, {UUID: "b's", Session: 2}, {Session: 3}, {UUID: "c's", Session: 4}}
	for _, c := range []struct {
		name, removed string
		refuses       error
		killed        []uint64
		paused        time.Duration
	}{
		{name: "it has two dump threads", removed: "c", killed: []uint64{1, 4}, paused: reconnectTime},
		{name: "it has none", removed: "gone"},
		{name: "a binlog reader has no UUID either", removed: "never probed"},
		{name: "the source is lost", removed: "c", refuses: topology.ErrUnreachable},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := &dismissing{source: &sending{facts: topology.Facts{Replicas: threads}, refuses: c.refuses}}
			_, err := Step(t.Context(), w, chain, promote.Plan{Kind: promote.Reform},
				promote.Step{Goal: promote.Dismissed, Server: "a", Others: []string{c.removed}})
			require.ErrorIs(t, err, c.refuses)
			assert.Equal(t, c.killed, w.source.killed)
			assert.Equal(t, c.paused, w.paused)
		})
	}
}
