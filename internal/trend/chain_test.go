package trend

import (
	"slices"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const origin = "3e11fa47-71ca-11e1-9e33-c80aa9429561"

// bench is the master a with the replicas b and c, which are probed once a second.
type bench struct {
	Chain
	chain topology.Chain
	facts map[string]topology.Facts
	dead  string
	now   time.Time
}

func newBench() *bench {
	b := &bench{now: time.Unix(1e9, 0), facts: map[string]topology.Facts{"a": {}}}
	for name, seat := range map[string]topology.Seat{"a": topology.Master, "b": topology.Candidate, "c": topology.Slave} {
		b.chain.Servers = append(b.chain.Servers, topology.Server{Name: name, Seat: seat, Standing: topology.In})
		if name != "a" {
			b.facts[name] = topology.Facts{ReadOnly: true, Link: &topology.Link{IO: topology.On, SQL: topology.On}}
		}
	}
	b.commit(100, "a", "b", "c")
	return b
}

func (b *bench) change(name string, change func(*topology.Facts)) {
	f := b.facts[name]
	change(&f)
	b.facts[name] = f
}

func (b *bench) commit(n int64, at ...string) {
	for _, name := range at {
		b.change(name, func(f *topology.Facts) { f.Executed = gtidset.Span(origin, 1, f.Executed.Count()+n) })
	}
}

// run lets seconds pass, in each of which the named servers execute n transactions.
func (b *bench) run(seconds int, n int64, at ...string) {
	for range seconds {
		b.commit(n, at...)
		b.now = b.now.Add(time.Second)
		view := topology.View{Sightings: map[string]topology.Sighting{}}
		for name, f := range b.facts {
			view.Sightings[name] = topology.Sighting{Contact: topology.Answered, Facts: &f}
			if name == b.dead {
				view.Sightings[name] = topology.Sighting{Contact: topology.Refused, Facts: &f}
			}
		}
		b.Record(b.chain, view, b.now)
	}
}

func (b *bench) edit(name string, edit func(*topology.Server)) {
	edit(&b.chain.Servers[slices.IndexFunc(b.chain.Servers, func(s topology.Server) bool { return s.Name == name })])
}

// values returns a series' peaks from its first known one, with -1 for unknown.
func (b *bench) values(s Series) (out []float64) {
	for _, peak := range s.Peaks(b.now) {
		if peak != nil {
			out = append(out, *peak)
		} else if out != nil {
			out = append(out, -1)
		}
	}
	return out
}

func TestLagIsZeroWhileIdleAndAfterTheNextCommit(t *testing.T) {
	b := newBench()
	b.run(600, 0)
	assert.Equal(t, &Lag{}, b.Lag("b", b.now))
	b.run(1, 1, "a")
	assert.Equal(t, &Lag{}, b.Lag("b", b.now))
	assert.Nil(t, b.Lag("a", b.now))
	assert.Nil(t, b.Lag("b", b.now.Add(time.Minute)), "nothing was recorded lately")
}

func TestLagOfAStoppedApplierIsExactInBoundedMemory(t *testing.T) {
	b := newBench()
	b.run(100, 10, "a", "b", "c")
	for hour := range 3 {
		b.run(3600, 10, "a", "b")
		assert.Equal(t, &Lag{Age: time.Duration(hour+1)*time.Hour - time.Second}, b.Lag("c", b.now))
	}
	assert.Equal(t, &Lag{}, b.Lag("b", b.now))
	assert.Len(t, b.commits, maxGTIDSamples)
	assert.Less(t, int(unsafe.Sizeof(serverTrend{})), 3200, "bytes for each server")
	product := b.Product()
	assert.Equal(t, new(3*3600-1.0), product.Lag.Current(b.now))

	b.commit(10*2*3600, "c")
	b.run(1, 10, "a", "b", "c")
	assert.InEpsilon(t, 3600, b.Lag("c", b.now).Age.Seconds(), 0.2, "while it catches up")
}

func TestDelayedReplicaDoesNotHideTheLagOfOthers(t *testing.T) {
	b := newBench()
	b.change("c", func(f *topology.Facts) { f.Link = &topology.Link{Delay: topology.Duration(20 * time.Second)} })
	b.run(5, 0)
	assert.Equal(t, &Lag{}, b.Lag("c", b.now), "it has everything")
	b.run(20, 10, "a", "b")
	b.run(20, 10, "a", "b", "c")
	assert.InDelta(t, 20, b.Lag("c", b.now).Age.Seconds(), 1)
	assert.Zero(t, slices.Max(b.values(b.Product().Lag)))
}

func TestLagOlderThanTheRecordingIsALowerBound(t *testing.T) {
	b := newBench()
	b.commit(5, "a", "b")
	b.run(1, 0)
	assert.Nil(t, b.Lag("c", b.now))
	b.run(9, 0)
	assert.Equal(t, &Lag{Age: 9 * time.Second, AtLeast: true}, b.Lag("c", b.now))
	b.change("c", func(f *topology.Facts) { f.Link = &topology.Link{Behind: topology.Duration(time.Hour)} })
	b.run(1, 0)
	assert.Equal(t, &Lag{Age: time.Hour, AtLeast: true}, b.Lag("c", b.now))
}

func TestSeriesHaveGapsNotZerosWhileTheMasterIsDead(t *testing.T) {
	b := newBench()
	b.run(15, 10, "a", "b", "c")
	b.dead = "a"
	b.run(30, 0)
	assert.Nil(t, b.Lag("b", b.now))
	b.dead = ""
	b.run(15, 10, "a", "b", "c")
	assert.Equal(t, []float64{0, -1, -1, 0}, b.values(b.Server("b").Lag))
	assert.Equal(t, []float64{10, -1, -1, 10}, b.values(b.Product().Commits))
}

func TestSeriesKeepsAOneSecondSpikeForAnHour(t *testing.T) {
	b := newBench()
	b.run(7, 10, "a")
	b.run(1, 900, "a")
	b.run(3590, 10, "a")
	assert.Equal(t, 900.0, b.values(b.Product().Commits)[0])
	b.run(15, 10, "a")
	assert.Equal(t, slices.Repeat([]float64{10}, Steps), b.values(b.Product().Commits))

	b.now = b.now.Add(2 * time.Hour) // the watcher was frozen
	assert.Empty(t, b.values(b.Product().Commits))
	b.run(2, 20, "a")
	assert.Equal(t, []float64{20}, b.values(b.Product().Commits))
}

func TestFailoverCausesNoFalseCommitSpikeOrLag(t *testing.T) {
	b := newBench()
	b.run(30, 100, "a")
	b.dead = "a"
	b.run(1, 0)
	b.edit("a", func(s *topology.Server) { s.Seat, s.Standing = topology.Slave, topology.Out })
	b.edit("b", func(s *topology.Server) { s.Seat = topology.Master })
	b.run(1, 0) // the journal is ahead of the probes
	b.change("b", func(f *topology.Facts) { f.ReadOnly, f.Link = false, nil })
	b.run(1, 2000, "b", "c")
	b.run(30, 10, "b", "c")
	assert.Equal(t, []float64{100, 100, 10, 10, 10}, b.values(b.Product().Commits))
	assert.Equal(t, &Lag{}, b.Lag("c", b.now))
}

func TestCloneOrRestoreCausesNoCommitRateSpike(t *testing.T) {
	for name, replace := range map[string]func(*bench){
		"clone":       func(b *bench) { b.change("c", func(f *topology.Facts) { f.Process = "another" }) },
		"gtid_purged": func(b *bench) { b.change("c", func(f *topology.Facts) { f.Purged = f.Executed }) },
		"replay":      func(b *bench) { b.edit("c", func(s *topology.Server) { s.Standing = topology.Out }) },
	} {
		b := newBench()
		b.run(5, 10, "c")
		b.commit(1e6, "c")
		replace(b)
		b.run(5, 10, "c")
		assert.Equal(t, []float64{10}, b.values(b.Server("c").Commits), name)
	}
}

func TestSeriesOfARemovedServerAreDropped(t *testing.T) {
	b := newBench()
	b.run(2, 0)
	require.NotEmpty(t, b.values(b.Server("c").Lag))
	b.edit("c", func(s *topology.Server) { s.Name = "d" })
	b.run(1, 0)
	assert.Empty(t, b.values(b.Server("c").Lag))
}
