package sites

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
)

// standby is a healthy one whose feed reads from us2. The peer's master is us1, and us3 is another host there.
type standby struct {
	topology.Case
	filters map[string][]string // by host
	tables  []string
	err     error
}

func newStandby(t *testing.T) *standby {
	s := &standby{}
	rulecase.Read(t, "healthy/standby", &s.Case)
	other := s.Peer.Master()
	other.PeerFacts = topology.PeerFacts{UUID: "3", ServerID: 333, Executed: other.Executed}
	other.Addr = "us3:3306"
	s.Peer = append(s.Peer, other)
	return s
}

// look runs a round that is due, and returns what is unknown and what speaks against a switch afterwards.
func (s *standby) look() (unknown string, against []string) {
	state := journal.New()
	state.Products["shop"] = &journal.Product{Chain: s.Chain}
	p := product{Service: &Service{Watcher: leader{state: state},
		FiltersAtPeer: func(_ context.Context, _ topology.Chain, addr string) ([]string, error) {
			return s.filters[addr], s.err
		},
		MemoryTables: func(context.Context, topology.Server) ([]string, error) { return s.tables, s.err }}}
	unknown = p.findUnreplicated(context.Background(), s.Assess())
	s.Chain = state.Products["shop"].Chain
	return unknown, promote.WhyNotTakeOver(s.Assess())
}

func TestFilterAtAHostThatFeedsTheStandbyCountsAfterItsRemoval(t *testing.T) {
	for host, counts := range map[string]bool{"us1:3306": true, "us2:3306": true, "us3:3306": false} {
		s := newStandby(t)
		s.filters = map[string][]string{host: {"binlog_ignore_db = cache"}}
		s.look()
		s.filters = nil
		_, against := s.look()
		assert.Equal(t, counts, s.Assess().NeedsCopyOfPeer(), host)
		if !counts {
			assert.Empty(t, against)
			continue
		}
		assert.Len(t, against, 1)
		assert.Contains(t, s.Assess().Judge().Why, host+" (binlog_ignore_db = cache)")
	}
}

func TestMemoryTableCountsUntilItIsSeenToBeGone(t *testing.T) {
	s := newStandby(t)
	s.tables = []string{"`shop`.`online`"}
	_, against := s.look()
	assert.Equal(t, topology.MemoryTableRefusals(s.tables, "the master of site us"), against)

	s.tables = nil
	s.err = errors.New("no answer")
	unknown, against := s.look()
	assert.Contains(t, unknown, "is unknown: no answer")
	assert.Len(t, against, 1)

	s.err = nil
	unknown, against = s.look()
	assert.Empty(t, unknown)
	assert.Empty(t, against)
}
