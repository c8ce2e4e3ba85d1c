package summary_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestAdviceAtASiteIsWhatItsPlannerAccepts(t *testing.T) {
	const force, rejoin = "failoverd failover shop --to-site eu --accept-data-loss --dry-run", "failoverd peer rejoin shop"
	for name, command := range map[string]string{
		"healthy/standby":                        "",
		"healthy/writing-site":                   "",
		"healthy/silent-peer-stops-no-write":     "failoverd status shop",
		"site-fenced/surplus":                    rejoin,
		"feed-broken/purged":                     rejoin,
		"feed-broken/peer-is-gone":               force,
		"feed-broken/only-the-master-answers":    "failoverd explain shop",
		"feed-broken/stopped-by-hand":            "START REPLICA SQL_THREAD FOR CHANNEL 'failoverd_peer'",
		"no-site-writes/baton-is-spent":          force,
		"no-site-writes/foreign-peer-was-closed": "failoverd switchover shop --to-site eu",
	} {
		s := newShop(t, name)
		assert.Equal(t, command, s.summary().Do.Command, "%s: %s", name, s.text())
		assert.Equal(t, command == "", s.summary().Problems.Level() == summary.Healthy, name)
		assert.Equal(t, command == "", summary.SiteOf(s.now().Assess(), nil).Switch.Answer == yes && s.summary().Writes.Answer == yes, name)
		assert.Len(t, s.paging(), min(len(command), 1), name)
	}
	s := newShop(t, "site-fenced/surplus")
	assert.Equal(t, yes, s.summary().Lost.Answer)
	s.chain().Policy.Rebuild = topology.RebuildNever
	assert.NotContains(t, s.text(), "peer rejoin")
	s = newShop(t, "no-site-writes/foreign-peer-was-closed")
	s.chain().Mode = topology.Observe
	assert.Equal(t, "failoverd mode shop auto", s.summary().Do.Command, "no loss needs to be accepted")
}

func TestSwitchIsUnknownToAWatcherThatHasNotAskedThePeer(t *testing.T) {
	for _, name := range []string{"healthy/standby", "healthy/writing-site"} {
		s := newShop(t, name)
		s.c.Peer = nil
		assert.Equal(t, unknown, summary.SiteOf(s.now().Assess(), nil).Switch.Answer, name)
	}
}

func TestChangeOfThePeersMasterNeedsNobodyAtTheStandby(t *testing.T) {
	for fact, change := range map[string]func(*topology.PeerHost){
		"failover":  func(h *topology.PeerHost) { h.Error = "connection refused" },
		"hand-over": func(h *topology.PeerHost) { h.Writable, h.Signal = false, topology.SignalOffers },
	} {
		s := newShop(t, "healthy/standby")
		change(&s.c.Peer[0])
		assert.Equal(t, summary.AtRisk, s.summary().Problems.Level(), "%s: %s", fact, s.text())
		for _, p := range s.summary().Problems {
			assert.GreaterOrEqual(t, p.TellAfter(), time.Minute, p.Kind)
		}
	}
}

func TestForeignPeerIsAWayBackOnlyWhileItFollows(t *testing.T) {
	s := newShop(t, "healthy/writing-site")
	s.chain().Site.Peer.Name, s.c.Peer[0].Signal, s.c.Peer[0].Executed = "", "", s.gtids("1-99")
	assert.Equal(t, "failoverd peer remove shop", s.summary().Do.Command)
	s.facts("b").Replicas = append(s.facts("b").Replicas, topology.Replica{UUID: s.c.Peer[0].UUID})
	assert.Empty(t, s.summary().Problems)
	s.facts("a").Executed = s.gtids("1-9000")
	assert.Contains(t, s.paging(), summary.PeerNotReady, "its applier has stopped")
	s.do(journal.Command{Peer: &journal.SetPeer{Product: "shop"}})
	assert.NotContains(t, s.paging(), summary.PeerNotReady)
}

func TestFailoverAtAStandbyLosesNothing(t *testing.T) {
	s := newShop(t, "healthy/standby")
	s.c = s.now().Assess().After(topology.HostLoss{Servers: []string{"a"}, Contact: topology.Refused, For: topology.MaxFeedLag}).Case
	assert.Equal(t, no, s.summary().Lost.Answer, s.text())
	s.accept(s.duePlan())
	assert.Equal(t, no, s.summary().Lost.Answer, s.text())
	assert.Equal(t, yes, s.summary().Writes.Answer, s.text())
	s.steps(100)
	require.Equal(t, "b", s.chain().Master())
	s.c.Now = s.c.Now.Add(time.Minute)
	assert.Equal(t, no, s.summary().Lost.Answer, s.text())
	assert.NotRegexp(t, "Writes stopped|Keep its disk", s.text())
}

func TestSummaryTellsEachChangeOfRole(t *testing.T) {
	force := promote.Request{Verb: promote.VerbFailover, Site: "eu", AcceptLoss: true}
	for _, c := range []struct {
		begins  string
		request promote.Request // without one, the rules act
		peerHad string
		lost    topology.Answer
		says    string
	}{
		{"healthy/writing-site", promote.Request{Verb: promote.VerbSwitchover, Site: "us"}, "", no, "handed over to its peer"},
		{"baton-received/planned-switch", promote.Request{}, "", no, "took over from its peer"},
		{"feed-broken/peer-is-gone", force, "1-100", unknown, "a failover that ann forced"},
		{"feed-broken/peer-is-gone", force, "1-104", yes, "known to lack 4 transactions"},
		{"site-overtaken/forced-at-the-peer", promote.Request{}, "", unknown, "fenced itself"},
		{"site-returned/no-surplus", promote.Request{}, "", no, "standby of its peer again"},
		{"site-fenced/surplus", promote.Request{Verb: promote.VerbPeerRejoin}, "", yes, "s3://bucket/errant/1.sql"},
	} {
		s := newShop(t, c.begins)
		for i := 0; i < len(s.c.Peer) && c.peerHad != ""; i++ {
			s.c.Peer[i].Executed = s.gtids(c.peerHad)
		}
		if c.request.Verb == "" {
			s.accept(s.duePlan())
		} else {
			s.accept(c.request.Plan(s.now(), "ann", "test"))
		}
		assert.Equal(t, summary.InProgress, s.summary().Problems.Level(), s.text())
		assert.Contains(t, s.text(), "has begun")
		s.steps(100)
		assert.Contains(t, s.text(), c.says)
		assert.Equal(t, c.lost, s.summary().Lost.Answer, s.text())
		assert.Equal(t, c.lost == yes, s.summary().Problems.Has(summary.Loss), s.text())
	}
}

func TestRunningSwitchIsNoObstacleToItself(t *testing.T) {
	s := newShop(t, "healthy/writing-site")
	s.c.Peer[0].Error = "connection refused"
	handOver := &promote.Progress{Plan: promote.Plan{Purpose: promote.HandsOverSite}}
	assert.Contains(t, summary.SiteOf(s.now().Assess(), nil).Text(), "would not work now")
	assert.Contains(t, summary.SiteOf(s.now().Assess(), handOver).Text(), "is under way")
}
