package summary_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

var feed = topology.Channel{Name: "feed", SourceAddr: "crm:3306", Setup: "CHANGE REPLICATION SOURCE TO … FOR CHANNEL 'feed'"}

// seeChannel lets the server have the channel.
func (s *shop) seeChannel(name string, c topology.Channel, receives bool) {
	f := s.facts(name)
	f.Sources = []topology.ChannelState{{Channel: c, Receives: receives}}
	if c.Name == "" {
		f.Link = &topology.Link{SourceAddr: c.SourceAddr, IO: topology.On, SQL: topology.On}
	} else {
		f.Channels = []string{c.Name}
	}
}

// noteFindings does what the leader does at each tick.
func (s *shop) noteFindings() {
	if findings, news := s.now().Assess().Findings(); news {
		s.do(journal.Command{Found: &journal.SetFindings{Product: "shop", Epoch: s.chain().Epoch, Findings: findings}})
	}
	_, news := s.now().Assess().Findings()
	require.False(s, news, "the findings come to rest")
}

// leaveBehind lets master a die with this channel. No watcher has facts of a from then on.
func leaveBehind(t *testing.T, c topology.Channel) *shop {
	s := newShop(t, "")
	s.seeChannel("a", c, true)
	s.noteFindings()
	require.Equal(t, "Nothing.", s.summary().Do.Text)
	dead := newShop(t, masterDead)
	dead.chain().Channels = s.chain().Channels
	for _, v := range dead.c.Views {
		a := v.Sightings["a"]
		a.Facts = nil
		v.Sightings["a"] = a
	}
	dead.noteFindings()
	plan, _ := dead.duePlan()
	require.Contains(t, plan.Why, c.String())
	dead.failOver()
	dead.noteFindings()
	return dead
}

func TestChannelLeftAtOldMasterIsReportedUntilAnOperatorActs(t *testing.T) {
	const attach, start, remove = "To attach it", "does not receive from it", "a still has"
	unnamed := topology.Channel{SourceAddr: feed.SourceAddr, Setup: "CHANGE …"}
	for _, c := range []struct {
		fact    string
		channel topology.Channel
		play    func(s *shop)
		says    string
	}{
		{"the old master is dead", feed, func(*shop) {}, feed.Setup + "; START REPLICA FOR CHANNEL 'feed'"},
		{"it is back with the channel", feed, func(s *shop) { s.seeAllWell(); s.seeChannel("a", feed, true) }, attach},
		{"it is back and quarantined", feed, func(s *shop) {
			s.seeAllWell()
			s.seeChannel("a", feed, true)
			s.chain().Servers[3].Standing = topology.Quarantined
		}, attach},
		{"a clone replaced its channels", feed, func(s *shop) {
			s.seeAllWell()
			s.facts("a").Clone = &topology.Clone{State: topology.CloneCompleted, Begun: "today"}
		}, "run only the first statement"},
		{"its default channel became its link", unnamed, func(s *shop) { s.seeAllWell() }, "run only the first statement"},
		{"an older leader notes its findings", feed, func(s *shop) {
			s.do(journal.Command{Found: &journal.SetFindings{Product: "shop", Epoch: s.chain().Epoch}})
		}, attach},
		{"the master has it, stopped", feed, func(s *shop) { s.seeChannel("b", feed, false) }, start},
		{"the master receives from it", feed, func(s *shop) { s.seeChannel("b", feed, true) }, remove},
		{"it was attached, and the old master is quarantined", feed, func(s *shop) {
			s.seeAllWell()
			s.seeChannel("a", feed, true)
			s.seeChannel("b", feed, true)
			s.chain().Servers[3].Standing = topology.Quarantined
		}, "Before you rebuild a, remove channel feed"},
		{"it was attached, and removed at the old master", feed, func(s *shop) {
			s.seeChannel("b", feed, true)
			s.noteFindings()
			s.seeAllWell()
			s.seeChannel("b", feed, true)
		}, ""},
		{"it was attached, and a clone replaced the old one", feed, func(s *shop) {
			s.seeAllWell()
			s.seeChannel("b", feed, true)
			s.facts("a").Clone = &topology.Clone{State: topology.CloneCompleted, Begun: "today"}
		}, ""},
		{"the master receives under another name", unnamed, func(s *shop) { s.seeChannel("b", feed, true) }, remove},
		{"it was attached, and is stopped later", feed, func(s *shop) {
			s.seeAllWell()
			s.seeChannel("b", feed, true)
			s.noteFindings()
			s.seeChannel("b", feed, false)
		}, ""},
		{"it was made at the master and removed", feed, func(s *shop) {
			s.seeChannel("b", feed, false)
			s.noteFindings()
			s.seeAllWell("a")
		}, remove},
		{"it was removed at the old master", feed, func(s *shop) { s.seeAllWell() }, ""},
		{"the old master left the inventory", feed, func(s *shop) { s.chain().Servers = s.chain().Servers[:3] }, ""},
	} {
		t.Run(c.fact, func(t *testing.T) {
			s := leaveBehind(t, c.channel)
			c.play(s)
			s.noteFindings()
			if do := s.summary().Do; c.says == "" {
				assert.NotContains(t, do.Text, "CHANNEL")
			} else {
				assert.True(t, do.Needed)
				assert.Contains(t, do.Text, c.says)
			}
		})
	}
}

func TestAdviceStartsTheOldMasterWithoutItsOutsideChannel(t *testing.T) {
	assert.Regexp(t, "^Before a starts, put skip_replica_start = ON", leaveBehind(t, feed).summary().Do.Text)
}
