package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/testenv"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed of TestSeeds")
	seedCount = flag.Int("seeds", seedsByDefault(), "how many seeds TestSeeds plays")
	broken    = flag.String("break", "", "a protection to leave out")
	mode      = flag.String("mode", string(Safety), "what TestSeeds is about: safety, liveness or sites")
	policyOf  = flag.String("policy", "", "the policy of TestSeeds, instead of those that the seed draws")
	rewinds   = flag.Bool("rewind", false,
		"every server of TestSeeds runs \"failoverd rewind\" before it starts, instead of those that the seed draws")
	drifts     = flag.Bool("drift", false, "every world of TestSeeds may have uncompared or unlike replicas, instead of one in five")
	faultList  = flag.String("faults", "", "the faults of TestSeeds, joined by \" + \", instead of those that the seed draws")
	trialEvery = flag.Uint64("trials", 5, "one in so many worlds of TestSeeds ends with a trial of its status; 0 for none")
	stateList  = flag.String("states", "", "the states of those trials, joined by \" + \", instead of those that the seed draws")
)

// hasTrial has dice of its own: the remainders of a seed choose other things.
func hasTrial(seed uint64) bool {
	return *trialEvery > 0 && rand.New(rand.NewPCG(seed, 0x747269616c)).Uint64N(*trialEvery) == 0
}

// TestSeeds plays worlds until one breaks a promise. With -v and a single seed it prints the trace.
//
//test:race
func TestSeeds(t *testing.T) {
	t.Parallel()
	defer debug.SetGCPercent(debug.SetGCPercent(4000)) // worlds are small and short
	start := time.Now()
	var next atomic.Uint64
	next.Store(*firstSeed)
	last := *firstSeed + uint64(*seedCount)
	var mu sync.Mutex
	var total Stats
	played, failed := 0, 0 // fewer are played than were asked for when too many fail
	told := start
	var wg sync.WaitGroup
	for range max(2, runtime.GOMAXPROCS(0)) {
		wg.Go(func() {
			for seed := next.Add(1) - 1; seed < last; seed = next.Add(1) - 1 {
				r := Run(seed, Options{Mode: Mode(*mode), Policy: *policyOf, Break: *broken, Scenario: *faultList, Rewind: *rewinds,
					Encoded: seed%16 == 0, Many: seed%3 == 0, Trial: hasTrial(seed), States: *stateList, Drift: *drifts && !hasTrial(seed),
					Trace: testing.Verbose() && *seedCount == 1})
				mu.Lock()
				total.add(r.Stats)
				played++
				if r.Failure != "" {
					failed++
					t.Errorf("seed %d (%s): %s\n\tto replay: go test ./internal/test/sim -run TestSeeds -first=%d -seeds=1 -mode=%s -trials=%d -v",
						r.Seed, r.Scenario, r.Failure, r.Seed, *mode, *trialEvery)
				}
				enough := failed >= 20
				if r.Trace != "" {
					fmt.Println(r.Trace)
				}
				if time.Since(told) > time.Minute {
					told = time.Now()
					t.Logf("%d of %d seeds, %d failed", played, *seedCount, failed)
				}
				mu.Unlock()
				if enough {
					return
				}
			}
		})
	}
	wg.Wait()
	t.Logf("%d seeds in %s: %.0f a second; %s simulated, %d events, %d acknowledged writes, %d plans, %d promotions, %d elections, "+
		"%d rewinds, %d hand-overs, %d throttles, %d relaxed drains (%d of a candidate that lags), %d consents, "+
		"%d worlds (%d %%) lost servers twice or more, %d wait for somebody",
		played, time.Since(start).Round(time.Millisecond), float64(played)/time.Since(start).Seconds(),
		total.Simulated.Round(time.Second), total.Events, total.Acked, total.Plans, total.Promotions, total.Elections, total.Rewinds,
		total.HandOvers, total.Throttles, total.Relaxed, total.RelaxedLagging, total.Consents, total.Twice,
		100*total.Twice/max(1, played), total.Waits)
	if Mode(*mode) == Sites {
		t.Logf("%+v", total.Sites)
		return
	}
	t.Log(total.Trials)
	if *stateList == "" {
		assert.NoError(t, total.Trials.Check())
	}
}

func (s *Stats) add(o Stats) {
	s.Events += o.Events
	s.Acked += o.Acked
	s.Failed += o.Failed
	s.Unknown += o.Unknown
	s.Promotions += o.Promotions
	s.Plans += o.Plans
	s.Elections += o.Elections
	s.Waits += o.Waits
	s.Rewinds += o.Rewinds
	s.Kills += o.Kills
	s.HandOvers += o.HandOvers
	s.Restarts += o.Restarts
	s.Throttles += o.Throttles
	s.Relaxed += o.Relaxed
	s.RelaxedLagging += o.RelaxedLagging
	s.Consents += o.Consents
	s.Restores += o.Restores
	s.Losses += o.Losses
	s.Twice += o.Twice
	s.Simulated += o.Simulated
	s.Trials.Add(o.Trials)
	s.Sites.Add(o.Sites)
}

// In this world a failover's next acker is delayed, has received more than the target, and is its only other holder.
func TestRelayLogIsKeptIfItHoldsTheOnlyReplicaCopyOfATransaction(t *testing.T) {
	r := Run(11397, Options{NoDrift: true, Many: true})
	assert.Contains(t, r.Scenario, "dump slave delayed")
	assert.Empty(t, r.Failure)
}

// In this world a person stops an acker, the master is replaced, and the person starts the acker again.
func TestReplicaRestartedAfterFailoverDoesNotAckTheFormerMaster(t *testing.T) {
	r := Run(25311, Options{NoDrift: true, Many: true})
	assert.Contains(t, r.Scenario, "replication stopped by hand")
	assert.Empty(t, r.Failure)
}

// In this world commits stop waiting just before a calm would begin, in which the leader's ticks are left out.
func TestLeaderDoesNotDozeWhileCommitsDoNotWait(t *testing.T) {
	r := Run(15777, Options{Many: true, Trial: hasTrial(15777)})
	assert.Contains(t, r.Scenario, "commits stop waiting")
	assert.Empty(t, r.Failure)
}

// TestPreviouslyFailingSeedsPass plays each world as TestSeeds does.
func TestPreviouslyFailingSeedsPass(t *testing.T) {
	t.Parallel()
	for was, seed := range map[string]uint64{
		"the revocation waited for a receiver that connected again":          27739,
		"a rescue waited for status probes after a repair was given up":      34856,
		"an acker was being disarmed when the other was lost":                41555,
		"a rescue waited for a rejoin whose source was lost":                 46291,
		"a rescue waited for a rejoin after a power cut":                     96148,
		"commits queued for the slow lines of both ackers":                   52153,
		"a server that lost its power while it was relaxed had been rebuilt": 61803,
		"the only heir was at a long transaction":                            69278,
		"the candidate was at a long transaction":                            73863,
		"a delayed replica could not fetch its relay log again":              91621,
		"a delayed replica's next source had purged its relay log's writes":  11729,
		"a waiting commit kept the receipt of an acker that left":            79618,
		"commits queued for a slow line for half a minute":                   35577,
		"the next candidate was armed, and its probe was older than that":    17885,
		"a new master restarted with its link to the old one":                19072,
		"a master had its own errant transaction in no binary log":           20676,
		"a person wrote to the old master just after a switchover":           4976,
		"a new leader dropped ackers while a read lock hid a full disk":      19427,
		"an applier slowed down after a fast catch-up":                       40407,
		"an acker's host was lost in the status probes after a plan":         29980,
		"a candidate came back just after the master's host was lost":        48546,
		"a late stop of an IO thread met its successor":                      58811,
		"a replica with another's errant update was made the master by hand": 68467,
		"a failover from a hanging master gave up a target that advanced":    90518,
		"consent burned GTIDs behind writes that the target had yet to get":  68664,
	} {
		assert.Empty(t, Run(seed, Options{NoDrift: true, Encoded: seed%16 == 0, Many: seed%3 == 0, Trial: hasTrial(seed)}).Failure, was)
	}
}

// TestPreviouslyStuckSeedsGoOn plays worlds in which a part stays broken.
func TestPreviouslyStuckSeedsGoOn(t *testing.T) {
	t.Parallel()
	for was, seed := range map[string]uint64{
		"an undo waited for a dead master, whose failover needed consent":     5320,
		"a step knew an older high-water mark than its planner":               6165,
		"a heir had its doubt from a dead server, and no consent was offered": 11180,
		"a relay log's only other holder was an acker out of rotation":        12869,
		"a rebuild needed a doubted server, and nobody compared it":           67265,
		"a relay log's only other holder was being cloned":                    98064,
		"a rebuild needed a doubted server that is delayed":                   99106,
	} {
		assert.Empty(t, Run(seed, Options{NoDrift: true, Mode: Liveness, Encoded: seed%16 == 0, Many: seed%3 == 0,
			Trial: hasTrial(seed)}).Failure, was)
	}
}

// TestChainRecoversDespiteAPermanentFault leaves something broken permanently in a few worlds. TestSeeds with -mode=liveness does so in any
// number of them.
func TestChainRecoversDespiteAPermanentFault(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 50; seed++ {
		r := Run(seed, Options{NoDrift: true, Mode: Liveness})
		assert.Empty(t, r.Failure, "seed %d (%s)", seed, r.Scenario)
	}
}

func seedsByDefault() int {
	if testenv.UnderRace() {
		return 5 // a world is one goroutine at a time
	}
	return 2100
}
