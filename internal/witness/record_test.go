package witness

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/topology"
)

// shop has the master db1, its former master db2 and the replica db3. The watchers commit three write probes a second.
type shop struct {
	Record
	now   time.Time
	epoch uint64
	total map[string]topology.Counters
}

// fiveSeconds is what happens between two looks.
type fiveSeconds struct {
	commits                int64
	master, former, third  topology.Counters // counters grow by this much
	proxy                  wire.Connections
	gone, uncounted, locks bool
	blocked                int
}

func newShop() *shop {
	s := &shop{now: time.Unix(1e9, 0), total: map[string]topology.Counters{}}
	return s.pass(1, fiveSeconds{})
}

func (s *shop) pass(times int, f fiveSeconds) *shop {
	for range times {
		s.now = s.now.Add(5 * time.Second)
		f.master.OwnCommits, f.master.Transactions = 15, 15+f.commits
		s.total = maps.Clone(s.total)
		for name, more := range map[string]topology.Counters{"db1": f.master, "db2": f.former, "db3": f.third} {
			c := s.total[name]
			more.Transactions, more.OwnCommits = c.Transactions+more.Transactions, c.OwnCommits+more.OwnCommits
			more.FailedStatements, more.FailedWrites = c.FailedStatements+more.FailedStatements, c.FailedWrites+more.FailedWrites
			more.AbortedSessions, more.Reads = c.AbortedSessions+more.AbortedSessions, c.Reads+more.Reads
			more.ReadMicros += c.ReadMicros
			more.Writes, more.WriteMicros = c.Writes+more.Writes, c.WriteMicros+more.WriteMicros
			more.RefusedLogins, more.Duplicates = c.RefusedLogins+more.RefusedLogins, c.Duplicates+more.Duplicates
			more.Probes, more.ProbeMicros = c.Probes+5, c.ProbeMicros+5*max(more.ProbeMicros, 2000)
			s.total[name] = more
		}
		look := Look{At: s.now, Epoch: s.epoch, Master: "db1", Former: "db2", Servers: s.total, Watchers: 3, WaitsForLock: f.locks,
			Blocked: make([]topology.Blocked, f.blocked)}
		if f.proxy.HasClients() {
			look.Proxies = []Proxy{{Host: "app1", Connections: f.proxy}}
		}
		if f.gone {
			look.Gone = []string{"app2"}
		}
		if f.uncounted {
			look.Servers = nil
		}
		s.Record = s.With(look)
	}
	return s
}

func (s *shop) felt() (kinds []Kind) {
	for _, one := range s.Symptoms() {
		if one.Felt {
			kinds = append(kinds, one.Kind)
		}
	}
	return kinds
}

func failed(why wire.Failure, n int64) map[wire.Failure]int64 { return map[wire.Failure]int64{why: n} }
func writesFail(n int64) topology.Counters {
	return topology.Counters{FailedStatements: n, FailedWrites: n}
}

var day, night = fiveSeconds{commits: 100, proxy: wire.Connections{Made: 100}}, fiveSeconds{}

func TestOutageIsASymptomAfterFifteenSecondsAndForAsLongAsItLasts(t *testing.T) {
	for name, c := range map[string]struct {
		outage fiveSeconds
		want   Kind
	}{
		"connections time out": {fiveSeconds{proxy: wire.Connections{Failed: failed(wire.Timeout, 9)}}, FailedConnections},
		"with the counters off": {fiveSeconds{uncounted: true, proxy: wire.Connections{Failed: failed(wire.Refused, 9)}},
			FailedConnections},
		"a small pool waits":     {fiveSeconds{proxy: wire.Connections{Waiting: 2}}, FailedConnections},
		"the proxy sees denials": {fiveSeconds{proxy: wire.Connections{Made: 9, Failed: failed(wire.LoginDenied, 9)}}, FailedConnections},
		"watchers cannot log in": {fiveSeconds{commits: 100, blocked: 2}, BlockedLogins},
		"writes fail":            {fiveSeconds{commits: 5, master: writesFail(90)}, FailedWrites},
		"a trigger is slow":      {fiveSeconds{commits: 2, master: topology.Counters{Writes: 2, WriteMicros: 6e6, Slow: 2}}, WaitingStatements},
		"sessions break off":     {fiveSeconds{master: topology.Counters{AbortedSessions: 90}}, AbortedSessions},
		"logins fail under TLS":  {fiveSeconds{commits: 5, master: topology.Counters{RefusedLogins: 90}}, RefusedLogins},
		"reads fail":             {fiveSeconds{master: topology.Counters{FailedStatements: 90}}, FailedStatements},
		"AUTO_INCREMENT is used up": {fiveSeconds{master: topology.Counters{FailedStatements: 9, FailedWrites: 9, Duplicates: 9}},
			FailedStatements},
		"the pool is at a replica":    {fiveSeconds{third: writesFail(90)}, RefusedWrites},
		"the web server has gone":     {fiveSeconds{commits: 5, gone: true}, GoneWebServer},
		"two writers wait":            {fiveSeconds{commits: 5, master: topology.Counters{Slow: 2, SlowWrites: 2}}, WaitingStatements},
		"the only writer is blocked":  {fiveSeconds{locks: true, master: topology.Counters{Slow: 1, SlowWrites: 1}}, WaitingStatements},
		"reads pile up":               {fiveSeconds{commits: 9, master: topology.Counters{Slow: 30}}, WaitingStatements},
		"as many commits, but slowly": {fiveSeconds{commits: 100, master: topology.Counters{Slow: 50, SlowWrites: 50}}, WaitingStatements},
		"packets are dropped":         {fiveSeconds{proxy: wire.Connections{Open: 2, Unanswered: 2}}, UnansweredStatements},
		"commits take seconds":        {fiveSeconds{commits: 4, master: topology.Counters{ProbeMicros: 2e6}}, SlowCommits},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop().pass(12, day).pass(2, c.outage)
			if c.want != BlockedLogins {
				assert.Empty(t, s.Symptoms(), "a hiccup")
			}
			assert.Equal(t, []Kind{c.want}, s.pass(1, c.outage).felt())
			since := s.Symptoms()[0].Since
			require.Equal(t, []Kind{c.want}, s.pass(720, c.outage).felt(), "an hour later")
			assert.Equal(t, since, s.Symptoms()[0].Since)
			assert.Empty(t, s.pass(2, day).Symptoms())
		})
	}
}

func TestHealthyLookAlikesAreNoSymptom(t *testing.T) {
	exporter := fiveSeconds{master: topology.Counters{RefusedLogins: 10},
		proxy: wire.Connections{Made: 5, Failed: failed(wire.LoginDenied, 5)}}
	exporterByDay := exporter
	exporterByDay.commits = 100
	type stage struct {
		times int
		fiveSeconds
	}
	for name, stages := range map[string][]stage{
		"a deployment":                     {{12, day}, {30, night}, {12, day}},
		"an exporter that begins at night": {{12, night}, {60, exporter}},
		"an exporter as night falls":       {{12, day}, {24, exporterByDay}, {60, exporter}},
		"a few deadlocks as night falls":   {{12, day}, {60, fiveSeconds{master: writesFail(1)}}},
		"more readers who never say goodbye": {{12, fiveSeconds{commits: 100, master: topology.Counters{AbortedSessions: 200}}},
			{60, fiveSeconds{commits: 9, master: topology.Counters{AbortedSessions: 900}}}},
		"a release that never says goodbye, as night falls": {{60, day},
			{4, fiveSeconds{commits: 100, master: topology.Counters{AbortedSessions: 200}}},
			{60, fiveSeconds{commits: 9, master: topology.Counters{AbortedSessions: 200}}}},
		"a backfill in chunks while the app is down": {{12, day},
			{60, fiveSeconds{commits: 3, master: topology.Counters{Writes: 3, WriteMicros: 6e6, Slow: 1}}}},
		"a job that fails beside the application": {{12, day}, {60, fiveSeconds{commits: 100, master: writesFail(250)}}},
		"a job of two threads after an import": {{24, day}, {12, fiveSeconds{commits: 5000}},
			{60, fiveSeconds{commits: 100, master: topology.Counters{Slow: 30, SlowWrites: 2}, third: writesFail(150), gone: true}}},
		"a dump after an import of hours": {{1500, fiveSeconds{commits: 5000}},
			{60, fiveSeconds{commits: 20, master: topology.Counters{Running: 6, Slow: 6}}}},
		"a pool that is killed":           {{12, day}, {2, fiveSeconds{master: topology.Counters{AbortedSessions: 100}}}, {30, night}},
		"many errors beside more commits": {{12, day}, {60, fiveSeconds{commits: 100, master: writesFail(60)}}},
		"duplicate keys all along": {{60,
			fiveSeconds{commits: 9, master: topology.Counters{FailedStatements: 90, FailedWrites: 90, Duplicates: 90}}}},
		"an import of four threads at night": {{12, night}, {60, fiveSeconds{commits: 4, master: topology.Counters{Slow: 4, SlowWrites: 4}}}},
		"a migration while the app is down":  {{12, day}, {60, fiveSeconds{master: topology.Counters{Running: 1, Slow: 1, SlowWrites: 1}}}},
		"reports after a batch job": {{12, day},
			{60, fiveSeconds{master: topology.Counters{Running: 3, Slow: 3}, proxy: wire.Connections{Open: 3, Unanswered: 3}}}},
		"a job that writes at every server": {{60, fiveSeconds{commits: 5, third: writesFail(5)}}},
		"a switchover holds connections":    {{12, day}, {2, fiveSeconds{proxy: wire.Connections{Held: 50}}}, {12, day}},
		"some connections fail": {{60,
			fiveSeconds{commits: 90, proxy: wire.Connections{Made: 90, Failed: failed(wire.Timeout, 10)}}}},
		"one watcher cannot log in":           {{60, fiveSeconds{commits: 100, blocked: 1}}},
		"the others serve a web server's app": {{12, day}, {60, fiveSeconds{commits: 100, gone: true, proxy: day.proxy}}},
		"an acker that was always far away": {{12, fiveSeconds{commits: 100, master: topology.Counters{ProbeMicros: 15e4}}},
			{60, fiveSeconds{master: topology.Counters{ProbeMicros: 15e4}}}},
		"the counters are switched off": {{12, day},
			{60, fiveSeconds{uncounted: true, gone: true, proxy: wire.Connections{Open: 9, Unanswered: 9}}}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop()
			for _, stage := range stages {
				for range stage.times {
					require.Empty(t, s.pass(1, stage.fiveSeconds).Symptoms())
				}
			}
		})
	}
}

func TestMostRequestsCanBeBadWhileTheCommitsGoOn(t *testing.T) {
	reading := fiveSeconds{commits: 20, master: topology.Counters{Reads: 90}}
	failing := fiveSeconds{commits: 20, master: topology.Counters{Reads: 10, FailedStatements: 80}}
	s := newShop().pass(12, reading).pass(720, failing)
	require.Equal(t, []Kind{FailedStatements}, s.felt())
	assert.False(t, s.Symptoms()[0].Stopped)
	failing.master.Reads = 90
	assert.Empty(t, newShop().pass(12, reading).pass(3, failing).Symptoms(), "a job's errors come on top of the reads")

	lossy := fiveSeconds{commits: 15, proxy: wire.Connections{Open: 16, Unanswered: 5, Waiting: 2, Made: 40}}
	assert.Equal(t, []Kind{UnansweredStatements}, newShop().pass(12, reading).pass(3, lossy).felt())
	lossy.master.ReadMicros = 20e6
	assert.Empty(t, newShop().pass(12, reading).pass(9, lossy).Symptoms(), "reports of a second, none of which ran at the master's look")
}

func TestOutageSoonAfterAQuietNightIsSeen(t *testing.T) {
	for _, quiet := range []fiveSeconds{night, {commits: 1}} {
		s := newShop().pass(720, quiet).pass(3, day).pass(3, fiveSeconds{proxy: wire.Connections{Open: 2, Unanswered: 2}})
		assert.Equal(t, []Kind{UnansweredStatements}, s.felt())
	}
}

func TestNewLeaderFindsAnOutageThatHasBegunBefore(t *testing.T) {
	denied := fiveSeconds{proxy: wire.Connections{Made: 9, Failed: failed(wire.LoginDenied, 9)}}
	assert.Equal(t, []Kind{FailedConnections}, newShop().pass(30, denied).felt())
	assert.Equal(t, []Kind{FailedWrites}, newShop().pass(30, fiveSeconds{master: writesFail(9)}).felt())
}

func TestFaultThatComesAndGoesIsOneSymptom(t *testing.T) {
	s, starved := newShop().pass(12, day), fiveSeconds{commits: 10, master: topology.Counters{ProbeMicros: 3e5}}
	s.pass(1, starved).pass(1, day).pass(1, starved).pass(1, day)
	for range 20 {
		require.Len(t, s.pass(1, starved).Symptoms(), 1)
		require.Len(t, s.pass(1, day).Symptoms(), 1)
	}
	assert.Equal(t, SlowCommits, s.Symptoms()[0].Kind)
	assert.Empty(t, s.felt(), "requests take under a second")
}

func TestFormerMastersRefusalsAreASymptomBesideCommits(t *testing.T) {
	s := newShop().pass(12, day).pass(1, fiveSeconds{commits: 100, former: writesFail(1)})
	assert.Equal(t, []bool{false, true, false}, []bool{s.RefusesWrites("db1"), s.RefusesWrites("db2"), s.RefusesWrites("db3")})
	stuck := fiveSeconds{commits: 100, former: writesFail(5)}
	for i := range int64(3) {
		stuck.former.Errors = &topology.ErrorCounts{ByAccount: map[string]int64{"app@10.0.0.7": 5 * i, "old@10.0.0.8": 900}}
		assert.True(t, s.pass(1, stuck).HasErrors("db2"))
	}
	require.Len(t, s.Symptoms(), 1)
	assert.Equal(t, []string{"app@10.0.0.7"}, s.Symptoms()[0].Accounts, "only those that fail now")
	assert.Empty(t, s.felt())
}

func TestPromotionEndsTheSymptomsOfTheOldMaster(t *testing.T) {
	outage := fiveSeconds{proxy: wire.Connections{Failed: failed(wire.Refused, 9)}}
	s := newShop().pass(12, day).pass(5, outage)
	s.epoch++
	assert.Empty(t, s.pass(3, outage).Symptoms(), "the first report is about the time before")
	assert.NotEmpty(t, s.pass(1, outage).Symptoms())
}

func TestRestartedServerCountsNoCommitsOfItsPast(t *testing.T) {
	s := newShop().pass(12, day)
	s.total = map[string]topology.Counters{"db1": {Transactions: s.total["db1"].Transactions}}
	assert.Equal(t, &MySQLFigures{SpanMs: 55_000, Commits: 1100, CommitMicros: 2000}, s.pass(1, day).Figures().MySQL)
}

func TestFiguresAreOfTheLastMinuteAndOfWitnessesThatCount(t *testing.T) {
	assert.Nil(t, newShop().pass(3, fiveSeconds{uncounted: true}).Figures())
	s := newShop().pass(20, day).pass(4, fiveSeconds{former: writesFail(3),
		proxy: wire.Connections{Made: 2, Held: 1, WaitMicros: 203_000, Failed: failed(wire.Timeout, 50)}})
	assert.Equal(t, &Figures{MySQL: &MySQLFigures{SpanMs: 60_000, Commits: 800, CommitMicros: 2000, RefusedWrites: 12},
		Proxies: &ProxyFigures{SpanMs: 60_000, WebServers: 1, Made: 808, Held: 4, Failed: failed(wire.Timeout, 200), ConnectMicros: 1000}},
		s.Figures())
	first := s.Symptoms()[0]
	assert.Equal(t, []int64{200, 8, 20}, []int64{first.Count, first.Of, int64(first.Span.Seconds())})
	assert.Equal(t, wire.Timeout, first.Failure)
}

func TestNamedErrorIsTheOneThatWasRaisedAsOftenAsWritesFailed(t *testing.T) {
	s, outage := newShop().pass(12, day), fiveSeconds{master: writesFail(40)}
	for i := range int64(3) {
		outage.master.Errors = &topology.ErrorCounts{ByError: map[string]int64{"1142": 41 * i, "3554": 700 * i, "1045": i}}
		s.pass(1, outage)
	}
	assert.Equal(t, "1142", s.Symptoms()[0].Error)
}

// A failing init_connect behind TLS shows in no other counter.
func TestSessionsThatBreakOffAreSeenSoonAfterAPoolWasKilled(t *testing.T) {
	killed := day
	killed.master.AbortedSessions = 26
	s := newShop().pass(60, day).pass(1, killed).pass(6, day)
	assert.Equal(t, []Kind{AbortedSessions}, s.pass(3, fiveSeconds{master: topology.Counters{AbortedSessions: 45}}).felt())
}
