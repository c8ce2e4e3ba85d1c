package topology

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// line is a chain under load: the master a commits its clients' transactions in groups, b and d replicate from it, and c from b.
type line struct {
	t       *testing.T
	clients int64
	commit  time.Duration // of a group, without a delay
	groups  int64
	waited  time.Duration
	at      map[string]*applier
	c       Case
	flow    Flow
	meter   SlowdownMeter
	random  *rand.Rand
}

// applier executes one group at a time, each in about the time takes.
type applier struct {
	takes, left time.Duration
	executed    int64
}

const ms = time.Millisecond

var slaveElsewhere = listed("c", func(s *Server) { s.Zone = "z3" })

func newLine(t *testing.T, clients int64, commit, takes time.Duration, changes ...change) *line {
	l := &line{t: t, clients: clients, commit: commit, c: changed(t, slaveElsewhere, together(changes...)).Case,
		random: rand.New(rand.NewPCG(1, 2)),
		at:     map[string]*applier{"b": {takes: takes}, "c": {takes: takes}, "d": {takes: takes}}}
	l.c.Chain.Policy.MaxApplyLag = Duration(2 * time.Second)
	return l
}

func (l *line) received(name string) int64 {
	if name == "c" {
		return l.at["b"].executed
	}
	return l.groups
}

// step lets a millisecond pass.
func (l *line) step() {
	l.c.Now = l.c.Now.Add(ms)
	if l.waited += ms; l.waited >= l.commit+l.flow.Delay {
		l.groups, l.waited = l.groups+1, -time.Duration(l.random.Int64N(2))*ms
	}
	for _, name := range []string{"d", "c", "b"} {
		switch a := l.at[name]; {
		case a.left > ms:
			a.left -= ms
			continue
		case a.left > 0:
			a.left, a.executed = 0, a.executed+1
		}
		if a := l.at[name]; a.executed < l.received(name) {
			a.left = time.Duration(float64(a.takes) * (0.8 + 0.4*l.random.Float64()))
		}
	}
}

// tick probes the servers, and judges them as the leader does.
func (l *line) tick() Verdict {
	span := func(groups int64) gtidset.Set {
		return gtidset.Span(l.c.Chain.Servers[0].UUID, 1, 1000+groups*l.clients)
	}
	at("a", func(f *Facts) {
		if f.Executed, f.CommitDelay = span(l.groups), (CommitDelay{}); l.flow.Delay > 0 {
			f.CommitDelay = f.CommitDelay.Throttled(l.flow.Delay)
		}
	})(&l.c)
	for name, a := range l.at {
		at(name, func(f *Facts) {
			f.Executed, f.Link.Received = span(a.executed), span(l.received(name))
			f.Link.Behind = Duration(time.Duration(l.received(name)-a.executed) * (l.commit + l.flow.Delay))
		})(&l.c)
	}
	p := l.c.Assess()
	candidate, _ := p.PacedCandidate()
	require.NotNil(l.t, candidate)
	l.flow.Observe(candidate, l.c.Now, l.c.Chain.Policy.MaxApplyLag.Std())
	l.c.Slowdown = l.meter.Observe(p, &l.flow)
	p.Slowdown = l.c.Slowdown
	for _, rule := range []RuleName{RuleCandidateSlow, RuleCommitsThrottled} {
		row := Verdict{Rule: rule}.Row()
		if match, ok := row.when(p); ok {
			return row.verdict(match)
		}
	}
	return Verdict{}
}

// run returns the first verdict about a slow candidate within that time, and whether commits were delayed until then.
func (l *line) run(lasts time.Duration) (v Verdict, throttled bool) {
	for end := l.c.Now.Add(lasts); v.Rule == "" && l.c.Now.Before(end); {
		for range 300 + l.random.IntN(100) {
			l.step()
		}
		v, throttled = l.tick(), throttled || l.flow.Delay > 0
	}
	return v, throttled
}

// slowedDown is a chain whose commits have long been delayed for the candidate.
func slowedDown(faster ...string) change {
	return together(slaveElsewhere, at("a", func(f *Facts) { f.CommitDelay = f.CommitDelay.Throttled(200 * ms) }), func(c *Case) {
		c.Chain.Policy.MaxApplyLag, c.Slowdown = Duration(2*time.Second), Slowdown{Candidate: "b", Faster: faster, Lasting: true}
	})
}

func TestSlowCandidateLosesItsSeatOrPages(t *testing.T) {
	noSlave := func(c *Case) { c.Chain.Servers = append(c.Chain.Servers[:2:2], c.Chain.Servers[3]) }
	for name, c := range map[string]struct {
		change change
		want   RuleName
		why    string
	}{
		"a slave is well":                 {together(), RuleCandidateSlow, "slave c"},
		"a chain of two":                  {onlyTwo, RuleCommitsThrottled, "No other replica"},
		"only a dump slave":               {noSlave, RuleCommitsThrottled, "faster d may not take"},
		"the slave is never promoted":     {promotes("c", PromoteNever), RuleCommitsThrottled, "faster c, d may not take"},
		"the candidate is preferred":      {promotes("b", PromotePrefer), RuleCommitsThrottled, "may not take"},
		"the slave is beside the master":  {listed("c", func(s *Server) { s.Zone = "z1" }), RuleCommitsThrottled, "may not take"},
		"the slave is fast without syncs": {set("c", "sync_binlog", "0"), RuleCommitsThrottled, "faster d may not take"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLine(t, 1, 11*ms, 2*ms, c.change)
			_, throttled := l.run(10 * time.Second)
			require.False(t, throttled)
			l.at["b"].takes = 200 * ms
			v, _ := l.run(30 * time.Second)
			require.Equal(t, c.want, v.Rule)
			assert.Contains(t, v.Why, c.why)
			if v.Action != Alert {
				return
			}
			assert.Regexp(t, `by \d+ms.* is [\d.]+m?s behind .* a failover would stop writes for about`, v.Why)
			assert.Contains(t, v.Advice("shop"), `Repair or replace b. Or raise or remove "maxApplyLag"`)
			for range 1000 {
				v, _ = l.run(ms)
				require.Equal(t, c.want, v.Rule, "the page does not come and go")
			}
			l.at["b"].takes = 2 * ms
			for range 60 {
				v, _ = l.run(ms)
			}
			assert.Empty(t, v.Rule, "it ends with its cause")
		})
	}
}

func TestHealthyReplicasUnderAThrottleKeepTheirSeatsAndPageNobody(t *testing.T) {
	stall := func(lasts time.Duration, names ...string) func(*line) {
		return func(l *line) {
			for _, name := range names {
				for name == "c" && l.at["b"].left > 100*ms { // it gets the statement when the candidate is done
					v, _ := l.run(ms)
					assert.Empty(l.t, v.Rule)
				}
				l.at[name].left = lasts
			}
		}
	}
	for name, c := range map[string]struct {
		commit time.Duration // each replica takes 40 ms
		event  func(*line)
	}{
		"a busy master":                 {25 * ms, func(*line) {}},
		"the others are a third faster": {25 * ms, func(l *line) { l.at["c"].takes, l.at["d"].takes = 30*ms, 30*ms }},
		"a short burst": {100 * ms, func(l *line) {
			l.commit = 8 * ms
			v, _ := l.run(5 * time.Second)
			assert.Empty(l.t, v.Rule)
			l.commit = 100 * ms
		}},
		"a long ALTER TABLE":        {45 * ms, stall(time.Minute, "b", "d", "c")},
		"a backup at the candidate": {45 * ms, stall(time.Minute, "b")},
		"a hiccup of its disk": {45 * ms, func(l *line) {
			l.at["b"].takes = 400 * ms
			v, _ := l.run(6 * time.Second)
			assert.Empty(l.t, v.Rule)
			l.at["b"].takes = 40 * ms
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLine(t, 16, c.commit, 40*ms)
			l.run(5 * time.Second)
			c.event(l)
			during := l.flow.Delay > 0
			v, throttled := l.run(15 * time.Minute)
			assert.Empty(t, v.Rule, v.Why)
			assert.True(t, during || throttled)
		})
	}
}

func TestSeatStaysWhenAllReplicasAreSlow(t *testing.T) {
	l := newLine(t, 1, 11*ms, 200*ms)
	var v Verdict
	for range 3000 {
		v, _ = l.run(ms)
		require.NotEqual(t, RuleCandidateSlow, v.Rule)
	}
	assert.Equal(t, RuleCommitsThrottled, v.Rule)
}

func TestSlowCandidatePagesWhenTheLoadGrowsUnderTheThrottle(t *testing.T) {
	l := newLine(t, 1, 250*ms, 400*ms, onlyTwo)
	v, throttled := l.run(time.Minute)
	require.Empty(t, v.Rule)
	require.True(t, throttled)
	l.commit = 11 * ms
	v, _ = l.run(time.Minute)
	assert.Equal(t, RuleCommitsThrottled, v.Rule)
}

func TestSeatMovesOnceAnHourUnderOneMaster(t *testing.T) {
	l := newLine(t, 1, 11*ms, 2*ms)
	l.at["b"].takes = 200 * ms
	v, _ := l.run(time.Minute)
	require.Equal(t, RuleCandidateSlow, v.Rule)
	swap := func() {
		servers := l.c.Chain.Servers
		servers[1].Seat, servers[2].Seat = servers[2].Seat, servers[1].Seat
		assert.Empty(t, l.meter.Observe(l.c.Assess(), &Flow{}).Faster)
	}
	swap()
	swap() // the new candidate is slow in its turn
	v, _ = l.run(time.Minute)
	assert.Equal(t, RuleCommitsThrottled, v.Rule)
	assert.Contains(t, v.Why, "within the last hour")

	l.c.Chain.Epoch++
	v, _ = l.run(time.Minute)
	assert.Equal(t, RuleCandidateSlow, v.Rule, "a promotion has given the seat to the slow server again")
}

func TestFailoverTimeOfThePageIncludesTheWaitForTheNextAcker(t *testing.T) {
	more := gtidset.Span(uuidOf(9), 1, 100)
	match, ok := commitsThrottled(changed(t, slowedDown("d"), at("c", func(f *Facts) { f.Rate = 10 }),
		at("abd", func(f *Facts) { f.Executed = f.Executed.Union(more) })))
	require.True(t, ok)
	assert.Contains(t, match.why, "stop writes for about 10.2s")
}
