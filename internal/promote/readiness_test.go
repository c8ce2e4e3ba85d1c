package promote

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// site is a case with its conditions. Its watchers have hosts of their own.
type site struct {
	topology.Case
	Conditions
}

func siteOf(t testing.TB, name string) *site {
	s := &site{}
	rulecase.Read(t, name, &s.Case)
	for i := range s.Case.Watchers {
		s.Conditions.Watchers = append(s.Conditions.Watchers,
			Watcher{ID: fmt.Sprint("w", i+1), Host: fmt.Sprint("192.0.2.", i+1), Leads: i == 0, Stores: topology.Yes})
	}
	return s
}

func (s *site) rehearse() Readiness { return Rehearse(s.Assess(), s.Conditions) }

func (s *site) facts(name string, change func(*topology.Facts)) {
	for _, v := range s.Views {
		if f := v.Sightings[name].Facts; f != nil {
			change(f)
		}
	}
}

func (s *site) watcherOn(i int, name string) {
	server, _ := s.Chain.Server(name)
	s.Conditions.Watchers[i].Host = server.Host
}

func (s *site) watcherFails(i int) {
	s.Conditions.Watchers[i].Stores, s.Conditions.Watchers[i].Why = topology.No, "does not answer"
}

func (s *site) keep(names ...string) {
	s.Chain.Servers = slices.DeleteFunc(s.Chain.Servers, func(server topology.Server) bool { return !slices.Contains(names, server.Name) })
}

func (s *site) delay(name string) {
	s.facts(name, func(f *topology.Facts) { f.Link.Delay = topology.Duration(time.Hour) })
}

func TestReadinessPredictsRecoveryFromAHostLoss(t *testing.T) {
	const ready = Obstacle("")
	later := gtidset.Must("11111111-2222-3333-4444-555555555555:1-500")
	for name, c := range map[string]struct {
		change        func(*site)
		master, acker Obstacle
		why           string
	}{
		"healthy":      {func(*site) {}, ready, ready, ""},
		"mode observe": {func(s *site) { s.Chain.Mode = topology.Observe }, ObstacleMode, ObstacleMode, "observe"},
		"pause":        {func(s *site) { s.Chain.Pause = &topology.Pause{Actor: "dba"} }, ObstaclePause, ready, "dba has paused"},
		"brake":        {func(s *site) { s.Braked = true }, ObstacleBrake, ready, "brake"},
		"hold-down": {func(s *site) { s.Chain.Last = &topology.Promotion{Kind: "failover", At: s.Now.Add(-time.Minute)} },
			ObstacleHoldDown, ready, "so soon after a failover"},
		"pause, and no second acker": {func(s *site) { s.keep("a", "b"); s.Chain.Pause = &topology.Pause{Actor: "dba"} },
			ObstaclePause, ObstacleNoAcker, "until it is resumed; besides, b would be promoted, and no server could acknowledge"},
		"two watchers dead":   {func(s *site) { s.watcherFails(1); s.watcherFails(2) }, ObstacleWatchers, ObstacleWatchers, "w3 does not answer"},
		"one watcher dead":    {func(s *site) { s.watcherFails(2) }, ready, ready, ""},
		"watchers on servers": {func(s *site) { s.watcherOn(0, "a"); s.watcherOn(1, "b") }, ready, ready, ""},
		"one watcher dead, another on the master's host": {func(s *site) { s.watcherFails(2); s.watcherOn(0, "a") },
			ObstacleWatchers, ready, "w1 runs on the host of a"},
		"one watcher dead, another named like the acker": {func(s *site) { s.watcherFails(2); s.Conditions.Watchers[1].ID = "b" },
			ready, ObstacleWatchers, "b runs on the host of b"},
		"master probed after its acker": {func(s *site) {
			s.Chain.HighWater = s.Chain.HighWater.Union(later)
			s.facts("a", func(f *topology.Facts) { f.Executed, f.Rate = f.Executed.Union(later), 25000 })
		}, ready, ready, ""},
		"dump loaded without the binary log": {func(s *site) {
			s.Chain.HighWater = s.Chain.HighWater.Union(later)
			s.facts("a", func(f *topology.Facts) { f.Executed, f.Purged = f.Executed.Union(later), later })
		}, ObstacleServers, ObstacleServers, "500 transactions"},
		"dump loaded, and only the candidate rebuilt": {func(s *site) {
			s.Chain.HighWater = s.Chain.HighWater.Union(later)
			for _, name := range []string{"a", "b"} {
				s.facts(name, func(f *topology.Facts) { f.Executed, f.Purged = f.Executed.Union(later), later })
			}
		}, ObstacleServers, ObstacleServers, "in no binary log"},
		"acker cannot write its relay log": {func(s *site) {
			s.Chain.Ackers = []string{"b", "d"}
			s.facts("d", func(f *topology.Facts) { f.ReplicaSemiSync = true })
			s.facts("b", func(f *topology.Facts) { f.Link.Writing, f.Link.Silence = true, topology.Duration(time.Minute) })
		}, ObstacleServers, ready, "b (stuck: it cannot write its relay log)"},
		"acker has no room for its relay log": {func(s *site) {
			s.Chain.Ackers, s.RelayLogFull = []string{"b", "d"}, []string{"b"}
			s.facts("d", func(f *topology.Facts) { f.ReplicaSemiSync = true })
		}, ObstacleServers, ready, "b (stuck: it has no room for its relay log)"},
		"only other replica cannot execute its relay log": {func(s *site) {
			s.keep("a", "b", "d")
			s.facts("d", func(f *topology.Facts) {
				f.Link.SQL, f.Link.SQLError, f.Executed = topology.Off, "1062", gtidset.Set{}
			})
		}, ObstacleServers, ready, "d cannot change its source"},
		"only slave cannot execute its relay log": {func(s *site) {
			s.keep("a", "b", "c")
			s.facts("c", func(f *topology.Facts) {
				f.Link.SQL, f.Link.SQLError, f.Executed = topology.Off, "1064", f.Executed.Minus(f.Link.Received)
			})
		}, ready, ready, ""},
		"only slave cannot read its relay log": {func(s *site) {
			s.keep("a", "b", "c")
			s.facts("c", func(f *topology.Facts) {
				f.Link.SQL, f.Link.SQLError, f.Link.Torn, f.Executed = topology.Off, "13121", true, gtidset.Set{}
			})
		}, ready, ObstacleServers, "c cannot change its source"},
		"only other replica is delayed": {func(s *site) { s.keep("a", "b", "d"); s.delay("d") }, ObstacleNoAcker, ready, "until a third server"},
		"dump slave is delayed":         {func(s *site) { s.delay("d") }, ready, ready, ""},
		"two servers":                   {func(s *site) { s.keep("a", "b") }, ObstacleNoAcker, ObstacleNoAcker, "no server could acknowledge"},
		"two servers with aloneAfter": {func(s *site) { s.keep("a", "b"); s.Chain.Policy.AloneAfter = topology.Duration(time.Minute) },
			ready, ready, ""},
		"control account refused at the candidate": {func(s *site) { s.facts("b", func(f *topology.Facts) { f.Denied.Control = "1045" }) },
			ObstacleServers, ready, "control account"},
		"replication account refused at all heirs": {func(s *site) {
			s.facts("b", func(f *topology.Facts) { f.Denied.Replication = "1045" })
			s.facts("c", func(f *topology.Facts) { f.Denied.Replication = "1045" })
		}, ObstacleServers, ready, "1045"},
	} {
		t.Run(name, func(t *testing.T) {
			s := siteOf(t, "healthy/all-well")
			c.change(s)
			r := s.rehearse()
			require.Len(t, r, 2)
			assert.Equal(t, []Obstacle{c.master, c.acker}, []Obstacle{r[0].Obstacle, r[1].Obstacle}, "%+v", r)
			assert.NotEqual(t, topology.Unknown, r.Worst().Answer, "%+v", r)
			assert.Contains(t, r.Worst().Against(), c.why)
		})
	}
}

func TestRecoveryEstimateIncludesRelayLogElectionAndAloneAfterSetting(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	usual := s.rehearse().Master()
	assert.Equal(t, s.Chain.Policy.DeadAfter+2*s.Chain.Policy.ProbeEvery, usual.Detection)
	s.watcherOn(0, "a")
	s.facts("b", func(f *topology.Facts) { f.Link.Drain = topology.Duration(time.Minute) })
	s.keep("a", "b")
	s.Chain.Policy.AloneAfter = topology.Duration(time.Hour)
	r := s.rehearse()
	assert.Equal(t, 3400*time.Millisecond, (r[0].Detection - usual.Detection).Std(), "a silent watcher, and an election")
	assert.Equal(t, usual.Repair.Std()+time.Minute+time.Hour, r[0].Repair.Std())
	assert.Equal(t, time.Hour, (r[1].Detection - 2*s.Chain.Policy.ProbeEvery).Std())
}

func TestRecoveryFromReplicaLossIsUnknownWhileTheMasterCommitsNothing(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.facts("a", func(f *topology.Facts) { f.WritesHeldBy = "session 9" })
	r := s.rehearse()
	assert.Equal(t, []topology.Answer{topology.Yes, topology.Unknown}, []topology.Answer{r[0].Answer, r[1].Answer})
}

func TestRecoveryFromReplicaLossIsUnknownWhileTheAckCountChanges(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.Open = &Progress{Plan: Plan{Kind: Reform, Steps: []Step{{Goal: Acks, Server: "a", Need: 2}}}}
	assert.Equal(t, topology.Unknown, s.rehearse()[1].Answer)
	s.Open.Plan.Steps = []Step{{Goal: Disarmed, Server: "b"}}
	assert.Equal(t, topology.Unknown, s.rehearse()[1].Answer)
}

func TestReadinessIsUnknownDuringALongTransaction(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.facts("b", func(f *topology.Facts) { f.Link.Standstill = true })
	assert.Equal(t, topology.Unknown, s.rehearse().Master().Answer)
	s.facts("b", func(f *topology.Facts) { f.WritesHeldBy = "session 9" })
	assert.Equal(t, topology.Yes, s.rehearse().Master().Answer, "a failover ends the lock")
}

func TestRecoveryEstimateIncludesAReconnectingIOThread(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	usual := s.rehearse().Master().Detection
	s.facts("b", func(f *topology.Facts) { f.Settings = map[string]string{"replica_net_timeout": "4"} })
	assert.Equal(t, usual, s.rehearse().Master().Detection)
	s.watcherOn(0, "a")
	assert.Equal(t, (3400+4000)*time.Millisecond, (s.rehearse().Master().Detection - usual).Std())
}

func TestRecoveryEstimateIncludesCommitsQueuedOnASlowNetwork(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.Chain.Ackers = []string{"b", "d"}
	s.facts("a", func(f *topology.Facts) { f.Source.Waiting = 9 })
	s.facts("d", func(f *topology.Facts) { f.ReplicaSemiSync, f.Rate = true, 3 })
	assert.Equal(t, 3*time.Second, s.rehearse()[1].Repair.Std())
}

// The master lives in a rehearsal, so its reason must not advise what only helps once the master is dead.
func TestReadinessOtherThanYesGivesAReasonButNoFailoverCommand(t *testing.T) {
	for _, name := range rulecase.Names(t) {
		s := siteOf(t, name)
		for _, r := range s.rehearse() {
			assert.Equal(t, r.Answer == topology.Yes, r.Why == "", "%s: %+v", name, r)
			assert.NotContains(t, r.Why, "failoverd failover", name)
		}
	}
}

func TestReadinessWithASilentSemiSyncReplicaNeedsASecondAck(t *testing.T) {
	s := siteOf(t, "ackers-astray/one-of-three-silent")
	assert.Contains(t, s.rehearse().Master().Against(), "acknowledged writes may be at b")
	s.Chain.Acks = 2
	assert.Equal(t, topology.Yes, s.rehearse().Master().Answer)
}

func TestFailoverIsRefusedWhileTheOnlySemiSyncReplicaHasAFullDisk(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	s.facts("a", func(f *topology.Facts) { f.HangingCommits = 3 })
	require.NotNil(t, FirstAccepted(s.Case, nil, Request{Verb: VerbFailover}))
	s.RelayLogFull = []string{"b"}
	_, err := ForFailover(s.Case, "", "", "", false)
	assert.ErrorContains(t, err, "no room for its relay log")
}

func TestReadinessIsUnknownWithoutStatusProbes(t *testing.T) {
	assert.Equal(t, topology.Unknown, siteOf(t, "facts-missing/nothing-looked-at-since-the-last-plan").rehearse().Master().Answer)
}

func BenchmarkRehearse(b *testing.B) {
	s := siteOf(b, "healthy/all-well")
	seen := s.Assess()
	for b.Loop() {
		Rehearse(seen, s.Conditions)
	}
}

func TestRecoveryEstimateIsUnknownWithoutAMeasuredRate(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	more := gtidset.Span(s.Chain.Servers[0].UUID, 1, 900)
	for _, name := range []string{"a", "b"} {
		s.facts(name, func(f *topology.Facts) { f.Executed = f.Executed.Union(more) })
	}
	for _, r := range s.rehearse() {
		assert.Equal(t, topology.Unknown, r.Answer, "%+v", r)
		assert.Contains(t, r.Why, "its rate is unknown")
	}
	s.Chain.Ackers = []string{"b", "d"}
	s.facts("d", func(f *topology.Facts) { f.ReplicaSemiSync = true })
	assert.Equal(t, topology.Unknown, s.rehearse()[1].Answer, "the other acker stands still")

	for _, name := range []string{"c", "d"} {
		s.facts(name, func(f *topology.Facts) { f.Rate = 400 })
	}
	r := s.rehearse()[1]
	assert.Equal(t, topology.Yes, r.Answer)
	assert.InDelta(t, 2, r.Repair.Std().Seconds(), 0.3)
}

func TestRecoveryEstimateIsKnownWhenAnIdleReplicaWasProbedBeforeABurst(t *testing.T) {
	s := siteOf(t, "healthy/all-well")
	newest := s.Views[0].Sightings["a"]
	facts := *newest.Facts
	facts.Executed = gtidset.Span(facts.UUID, 1, 900)
	newest.Facts, newest.FactsAge = &facts, 0
	s.Views[1].Sightings["a"] = newest
	assert.Equal(t, topology.Yes, s.rehearse().Worst().Answer)
}

func TestEstimateCountsTheCandidatesBacklogOnce(t *testing.T) {
	backlog := gtidset.Must("11111111-2222-3333-4444-555555555555:1-7000")
	s := siteOf(t, "healthy/all-well")
	s.facts("a", func(f *topology.Facts) { f.Executed, f.Rate = f.Executed.Union(backlog), 1400 })
	s.facts("b", func(f *topology.Facts) {
		f.Link.Received, f.Link.Drain, f.Rate = f.Link.Received.Union(backlog), topology.Duration(7*time.Second), 1000
	})
	s.facts("c", func(f *topology.Facts) { f.Rate = 300 })
	assert.Equal(t, 7200*time.Millisecond, s.rehearse().Master().Repair.Std(), "the slave receives it while the candidate executes it")

	s.facts("b", func(f *topology.Facts) { f.Executed, f.Link.Drain = f.Executed.Union(backlog), 0 })
	assert.Greater(t, s.rehearse().Master().Repair.Std(), 20*time.Second, "the slave lacks what the candidate has executed")
}
