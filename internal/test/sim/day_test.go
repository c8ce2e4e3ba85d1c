package sim

import (
	"encoding/json"
	"flag"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher/probe"
)

var (
	dayChains = flag.Int("day-chains", 100, "how many chains have a quiet day")
	dayLength = flag.Duration("day", 5*time.Minute, "how long it is")
)

// TestLostProbesAndWatcherPausesCauseNoFailover: every server is well all day. Of the pings and looks 2 % are lost, and each watcher gets
// no processor time now and then, for up to 20 seconds.
func TestLostProbesAndWatcherPausesCauseNoFailover(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(4000)) // next to nothing is kept
	data, err := os.ReadFile("../../topology/testdata/healthy.json")
	require.NoError(t, err)
	var c topology.Case
	require.NoError(t, json.Unmarshal(data, &c))
	var next, promotions, suspected atomic.Int64
	var all sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		all.Go(func() {
			for n := next.Add(1); n <= int64(*dayChains); n = next.Add(1) {
				d := newDay(c, uint64(n))
				d.pass(*dayLength)
				promotions.Add(d.promotions)
				suspected.Add(d.suspected)
			}
		})
	}
	all.Wait()
	t.Logf("%d chains for %s: a master was suspected at %d looks of the leader", *dayChains, *dayLength, suspected.Load())
	assert.Zero(t, promotions.Load())
	assert.NotZero(t, suspected.Load(), "or it was too quiet")
}

const lost = 0.02 // of all that is sent

// day is one chain and its three watchers, of which the first leads.
type day struct {
	topology.Case
	rng      *rand.Rand
	now      time.Duration
	watchers [3]dayWatcher
	facts    map[string]topology.Facts // as they always are

	promotions, suspected int64
}

// dayWatcher is a watcher without anything but its probers.
type dayWatcher struct {
	probers []dayProber
	// stops is when it gets no processor time for a while, until resumes.
	stops, resumes time.Duration
	shown          []dayProber   // as the leader knows them
	at             time.Duration // when it heard that
}

type dayProber struct {
	server string
	seen   probe.Observation
	next   time.Duration
}

func newDay(c topology.Case, seed uint64) *day {
	d := &day{Case: c, rng: rand.New(rand.NewPCG(seed, 24)), facts: map[string]topology.Facts{}}
	for _, v := range c.Views {
		for name, s := range v.Sightings {
			if s.Facts != nil {
				d.facts[name] = *s.Facts
			}
		}
	}
	for i := range d.watchers {
		w := &d.watchers[i]
		w.starve(d)
		for _, s := range c.Chain.Servers {
			w.probers = append(w.probers, dayProber{server: s.Name, next: d.upTo(probeEvery)})
		}
	}
	return d
}

func (d *day) upTo(most time.Duration) time.Duration { return time.Duration(d.rng.Int64N(int64(most))) }

func (d *day) loses() bool { return d.rng.Float64() < lost }

// starve decides when the watcher stands still next: about every ten minutes, mostly for less than a second.
func (w *dayWatcher) starve(d *day) {
	w.stops = d.now + d.upTo(20*time.Minute)
	w.resumes = w.stops + d.upTo(time.Second)
	if d.rng.IntN(4) == 0 {
		w.resumes = w.stops + d.upTo(20*time.Second)
	}
}

func (w *dayWatcher) starved(now time.Duration) bool { return now >= w.stops && now < w.resumes }

// pass lets time pass, from tick to tick of the leader.
func (d *day) pass(length time.Duration) {
	for ; d.now < length; d.now += probeEvery {
		for i := range d.watchers {
			w := &d.watchers[i]
			if d.now >= w.resumes {
				w.starve(d)
			}
			for p := range w.probers {
				if one := &w.probers[p]; one.next <= d.now && !w.starved(d.now) {
					one.ping(d, w)
				}
			}
			if i == 0 || !w.starved(d.now) && !d.loses() {
				w.show(d)
			}
		}
		if d.now > time.Minute && !d.watchers[0].starved(d.now) { // they know each server by then
			d.judge()
		}
	}
}

// ping sends the ping that is due. What comes back while the watcher stands still counts as silence, and its age as the
// server's.
func (p *dayProber) ping(d *day, w *dayWatcher) {
	sent := p.next
	p.next = d.now + probeEvery - probeEvery/10 + d.upTo(probeEvery/5)
	if p.seen.ProbeDue(moment(d.now), probe.StatusProbeInterval) && p.seen.TrySkipPing() && !d.loses() && !w.starved(sent) {
		p.looked(d)
		return
	}
	if d.loses() || w.starved(sent) {
		p.next += probe.PingDeadline
		p.seen.RecordPing(topology.Silent, "ping: lost", moment(sent), moment(sent+probe.PingDeadline))
		return
	}
	changed := p.seen.RecordPing(topology.Answered, "", moment(sent), moment(d.now))
	if changed || p.seen.ProbeDue(moment(d.now), probe.StatusProbeInterval) {
		p.look(d)
	}
}

func (p *dayProber) look(d *day) {
	if d.loses() {
		p.seen.RecordProbeFailure("look: lost", moment(d.now+probe.StatusProbeTimeout))
		return
	}
	p.looked(d)
}

func (p *dayProber) looked(d *day) {
	facts := d.facts[p.server]
	if facts.Link != nil {
		link := *facts.Link
		link.Silence = topology.Duration(d.upTo(500 * time.Millisecond)) // its heartbeat comes so often
		link.Signs = strconv.FormatInt(int64(d.now/(500*time.Millisecond)), 36)
		facts.Link = &link
	}
	p.seen.RecordProbe(&facts, moment(d.now))
}

// show tells the leader what the watcher sees.
func (w *dayWatcher) show(d *day) { w.at, w.shown = d.now, append(w.shown[:0], w.probers...) }

// judge does as a controller: what is worth an effect is worth a fresh look by everybody.
func (d *day) judge() {
	missed := false
	for i := range d.watchers { // the master is the first of the chain
		missed = missed || d.watchers[i].shown[0].seen.Contact().Missed()
	}
	if !missed { // nothing speaks for a failover
		return
	}
	d.suspected++
	if d.verdict().Action != topology.Failover {
		return
	}
	for i := range d.watchers {
		w := &d.watchers[i]
		if w.starved(d.now) {
			continue
		}
		for p := range w.probers {
			w.probers[p].next = d.now
			w.probers[p].ping(d, w)
		}
		w.show(d)
	}
	if d.verdict().Action == topology.Failover {
		d.promotions++
	}
}

func (d *day) verdict() topology.Verdict {
	c := d.Case
	c.Views = nil
	for i := range d.watchers {
		w := &d.watchers[i]
		v := topology.View{Watcher: "w" + strconv.Itoa(i+1), Product: c.Chain.Product, Age: topology.Duration(d.now - w.at),
			Sightings: map[string]topology.Sighting{}}
		for p := range w.shown {
			v.Sightings[w.shown[p].server] = w.shown[p].seen.Sighting(w.shown[p].server, moment(w.at))
		}
		c.Views = append(c.Views, v)
	}
	return topology.Judge(c)
}
