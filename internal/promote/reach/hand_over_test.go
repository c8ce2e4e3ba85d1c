package reach

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// hindered is both servers of a switchover. The target executes everything once no lock is held and the backlog's time has passed.
type hindered struct {
	Server
	locked, locksAtClosing, longStatement, closed bool
	arrivals                                      bool // long statements keep arriving
	myISAM                                        []string
	backlog, waited, closedFor                    time.Duration
}

func (h *hindered) Status(context.Context) (topology.Facts, error) { return topology.Facts{}, nil }

func (h *hindered) Position(context.Context) (string, gtidset.Set, error) {
	return "", gtidset.Set{}, nil
}

func (h *hindered) SetCommitDelay(context.Context, topology.CommitDelay) error { return nil }

func (h *hindered) WaitExecuted(_ context.Context, _ gtidset.Set, atMost time.Duration) error {
	if !h.locked && h.waited >= h.backlog {
		return nil
	}
	if h.waited += atMost; h.closed {
		h.closedFor += atMost
	}
	return topology.ErrNotYet
}

func (h *hindered) Unblock(context.Context) (ended string, err error) {
	if h.locked {
		h.locked, ended = false, "ended session 7"
	}
	return ended, nil
}

func (h *hindered) AwaitStatements(_ context.Context, only ...uint64) error {
	if h.longStatement || h.arrivals && len(only) == 0 {
		return &topology.HeldUpError{Sessions: []uint64{8}, Who: []string{"session 8"}}
	}
	return nil
}

func (h *hindered) KillSession(_ context.Context, id uint64) error {
	h.longStatement = h.longStatement && id != 8
	return nil
}

func (h *hindered) Variables(context.Context) (topology.Variables, error) { return nil, nil }

func (h *hindered) ForeignTables(context.Context) ([]string, error) { return h.myISAM, nil }

func (h *hindered) ForceReadOnly(ctx context.Context) (ended string, err error) {
	ended = "a short statement"
	if h.arrivals {
		h.arrivals, ended = false, "session 9"
	}
	return ended, h.SetSuperReadOnly(ctx, true)
}

func (h *hindered) SetSuperReadOnly(context.Context, bool) error {
	if h.arrivals {
		return topology.ErrNotYet
	}
	h.closed, h.locked = true, h.locksAtClosing
	return nil
}

type hinderedWorld struct {
	handoverWorld
	server *hindered
}

func (w hinderedWorld) Server(topology.Server) Server { return w.server }

// catchUpAndClose runs the steps of a switchover that wait for its target, and returns their history messages.
func catchUpAndClose(t *testing.T, plan *promote.Plan, h *hindered) (string, error) {
	t.Helper()
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate}}}
	var notes []string
	for _, step := range plan.Steps {
		if step.Goal == promote.CaughtUp || step.Goal == promote.Closed {
			note, err := Step(t.Context(), hinderedWorld{handoverWorld{handover: &handover{}}, h}, chain, *plan, step)
			if notes = append(notes, note.Text); err != nil {
				return "", err
			}
		}
	}
	return joinNotes(notes...), nil
}

func TestStoppingMasterIsSwitchedOverWhateverHoldsThatUp(t *testing.T) {
	c := healthy(t)
	stop, err := promote.ForHandOver(c, "a", "a")
	require.NoError(t, err)
	require.Equal(t, promote.Writable, stop.Steps[stop.Commit].Goal)
	usual, err := promote.ForSwitchover(c, "", "ann", "")
	require.NoError(t, err)
	for name, tt := range map[string]struct {
		server    hindered
		says      string
		closedFor time.Duration // at most
	}{
		"a report at the candidate":      {hindered{locked: true}, "ended session 7", 0},
		"a lock that is taken late":      {hindered{locksAtClosing: true}, "ended session 7", time.Second},
		"a long statement at the master": {hindered{longStatement: true}, "ended session 8", 0},
		"long statements keep arriving":  {hindered{arrivals: true}, "ended session 8, ended session 9", 0},
		"a backlog of 10 s":              {hindered{backlog: 10 * time.Second}, "", 0},
		"a backlog of 16 s":              {hindered{backlog: 16 * time.Second}, "left to be executed", 6 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			h := tt.server
			notes, err := catchUpAndClose(t, stop, &h)
			require.NoError(t, err)
			assert.Contains(t, notes, tt.says)
			assert.LessOrEqual(t, h.closedFor, tt.closedFor)
			if h = tt.server; h.backlog == 0 {
				_, err = catchUpAndClose(t, usual, &h)
				assert.ErrorIs(t, err, topology.ErrNotYet, "a switchover that can wait ends nobody's session")
			}
		})
	}
	endless := hindered{backlog: time.Hour}
	_, err = catchUpAndClose(t, stop, &endless)
	assert.ErrorIs(t, err, topology.ErrNotYet)
	assert.Less(t, endless.waited, 20*time.Second, "the stop does not wait for longer")
}

func TestStoppingMasterIsDoubtedOnlyIfAKilledStatementMayHaveChangedMyISAMRows(t *testing.T) {
	c := healthy(t)
	stop, err := promote.ForHandOver(c, "a", "a")
	require.NoError(t, err)
	closing := stop.Steps[slices.IndexFunc(stop.Steps, func(s promote.Step) bool { return s.Goal == promote.Closed })]
	legacy := []string{"shop.legacy"}
	chain := topology.Chain{Servers: []topology.Server{{Name: "a", Seat: topology.Master}, {Name: "b", Seat: topology.Candidate}}}
	for name, tt := range map[string]struct {
		server          hindered
		killed, doubted bool
	}{
		"short statements and MyISAM": {hindered{myISAM: legacy}, false, false},
		"a long statement":            {hindered{longStatement: true}, true, false},
		"a long statement and MyISAM": {hindered{longStatement: true, myISAM: legacy}, true, true},
	} {
		note, err := Step(t.Context(), hinderedWorld{handoverWorld{handover: &handover{}}, &tt.server}, chain, *stop, closing)
		if assert.NoError(t, err, name) {
			assert.Equal(t, tt.killed, strings.Contains(note.Text, "ended"), name)
			assert.Equal(t, tt.doubted, note.Doubt != nil, name)
		}
	}
}
