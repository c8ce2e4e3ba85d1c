package backup

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// slave is the dump slave of a life, with a link that a test can break.
type slave struct {
	*life
	change func(*binlog.State)
}

func (s slave) State(ctx context.Context) (binlog.State, error) {
	state, err := s.life.State(ctx)
	if state.SuperReadOnly = true; s.change != nil {
		s.change(&state)
	}
	return state, err
}

func unlinked(s *binlog.State) { s.Master = s.UUID }

// serve runs a new process of the dump service until it has shipped all to the first store.
func (s slave) serve() (c *Runner, shipped Shipped) {
	c = &Runner{Repository: s.writer, Log: s, Logger: hclog.NewNullLogger(), ShipEvery: time.Nanosecond}
	err := c.Ship(s.t.Context(), "near", func() binlog.Chain { return s.chain }, func(now Shipped) { shipped = now })
	require.ErrorIs(s.t, err, errEnough)
	return c, shipped
}

// writeAtSlave commits a transaction that only the dump slave has.
func (l *life) writeAtSlave() commit {
	n := setOf(l.held).Last(l.uuid) + 1
	l.held = append(l.held, commit{gtidset.Span(l.uuid, n, n), l.tick(), 5})
	return l.held[len(l.held)-1]
}

func TestRecoveryPointStopsWhileDumpSlaveIsDisconnected(t *testing.T) {
	for why, cutOff := range map[string]func(*slave){
		"no replication link": func(s *slave) { s.change = unlinked },
		"not connected":       func(s *slave) { s.change = func(s *binlog.State) { s.Disconnected = true } },
		"is quarantined":      func(s *slave) { s.chain.Quarantined = true },
		"not known to be the": func(s *slave) { s.change = func(s *binlog.State) { s.Relayed = true } },
		"may lack the master's": func(s *slave) { // only the watchers know that its source was deposed
			s.chain.Master, s.chain.Asked = &binlog.Master{UUID: s.other, Executed: setOf(s.history), At: s.now}, time.Now().Add(time.Hour)
		},
	} {
		s := slave{life: lived(t)}
		_, before := s.serve()
		whole := slices.Clone(s.history)
		s.history = append(s.history, s.next())
		cutOff(&s)
		missed := s.tick()
		_, after := s.serve()
		assert.Equal(t, before.Until, after.Until, why)
		assert.Contains(t, after.Behind, why)
		assert.ErrorContains(t, s.refusal(restore.Wanted{ToTime: missed}), "it was shipped until", why)
		s.requireRestored(restore.Wanted{ToTime: after.Until}, whole, why)
	}
}

func TestRecoveryPointAdvancesWhenReplicatingThroughIntermediateSource(t *testing.T) {
	s := slave{lived(t), func(s *binlog.State) { s.Relayed = true }}
	s.chain.Master, s.chain.Asked = &binlog.Master{UUID: s.other, Executed: setOf(s.history), At: s.tick()}, time.Now().Add(time.Hour)
	_, shipped := s.serve()
	assert.Equal(t, s.chain.Master.At, shipped.Until)
}

func TestErrantWritesOnSlaveAreRestoredOnlyOnRequest(t *testing.T) {
	for name, change := range map[string]func(*binlog.State){"linked": nil, "unlinked": unlinked} {
		s := slave{lived(t), change}
		missed := s.tick()
		errant := s.writeAtSlave()
		for range 2 { // the second process knows it from the store
			c, shipped := s.serve()
			assert.True(t, shipped.Until.Before(missed), name)
			assert.Contains(t, shipped.Behind, errant.gtid.String(), name)
			point := snapshot.PointInfo{GTIDs: setOf(s.held), UUID: s.uuid}
			assert.Equal(t, errant.gtid, c.newCheckedSource(TakeOptions{}, nil).errantGTIDs(t.Context(), point, true), name)
		}
		assert.Equal(t, errant.gtid, s.requireRestored(restore.Wanted{}, s.history, name).History.LeftOut)
		s.requireRestored(restore.Wanted{IncludeDiverged: true}, s.held, name)
		for _, w := range []restore.Wanted{{ToTime: missed}, {ToTime: errant.at, IncludeDiverged: true}} {
			assert.ErrorIs(t, s.refusal(w), binlog.ErrHistory, name)
		}
	}
}

func TestWritesOfPromotedSlaveAreRestored(t *testing.T) {
	for name, change := range map[string]func(*binlog.State){
		"its link is removed": func(s *binlog.State) { s.Master, s.Writable, s.SuperReadOnly = s.UUID, true, false },
		"its link is stopped": func(s *binlog.State) { s.Disconnected, s.Writable, s.SuperReadOnly = true, true, false },
	} {
		s := slave{lived(t), change}
		s.writeAtSlave()
		s.serve()
		s.writeAtSlave()
		s.change = nil // it is a replica again before the service sees that
		_, shipped := s.serve()
		assert.Empty(t, shipped.Behind, name)
		s.requireRestored(restore.Wanted{}, s.held, name)
	}
}

func TestWritesAtWritableSlaveAreNotRestoredIfWatchersNameOtherMaster(t *testing.T) {
	s := slave{lived(t), func(s *binlog.State) { s.Master, s.Writable, s.SuperReadOnly = s.UUID, true, false }}
	s.chain.Master, s.chain.Asked = &binlog.Master{UUID: s.master, Executed: setOf(s.history)}, time.Now().Add(time.Hour)
	s.writeAtSlave()
	s.serve()
	s.requireRestored(restore.Wanted{}, s.history)
}

func TestSnapshotOfDetachedSlaveIsDatedByLastTransaction(t *testing.T) {
	s := slave{lived(t), unlinked}
	c, _ := s.serve()
	stale, err := c.newCheckedSource(TakeOptions{}, nil).staleness(t.Context(),
		snapshot.PointInfo{GTIDs: setOf(s.held), At: s.now.Add(time.Hour)})
	require.NoError(t, err)
	require.NotNil(t, stale)
	assert.Equal(t, s.held[len(s.held)-1].at, stale.Current)
}

func TestWritesAtMasterMasterPairAreRestored(t *testing.T) {
	s := slave{lived(t), func(s *binlog.State) { s.Mutual, s.Writable, s.SuperReadOnly = true, true, false }}
	s.writeAtSlave()
	c, shipped := s.serve()
	assert.Empty(t, shipped.Behind)
	assert.Empty(t, c.newCheckedSource(TakeOptions{}, nil).errantGTIDs(t.Context(), snapshot.PointInfo{GTIDs: setOf(s.held), UUID: s.uuid},
		true).String())
	s.requireRestored(restore.Wanted{}, s.held)
}
