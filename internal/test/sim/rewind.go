package sim

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// As "failoverd rewind" has them.
const (
	rewindWait  = 15 * time.Second
	rewindEvery = 200 * time.Millisecond
)

// setUpRewind decides which servers are rewound before they start: none in half of the worlds, most in the others. The
// dice are others than those of the world, so that worlds without it stay as they were. Tests that aim at a point of a promotion
// have none. In two of three such worlds these servers have guards too.
func (w *World) setUpRewind(seed uint64) {
	dice := rand.New(rand.NewPCG(seed, 0x726577696e64))
	if !w.opts.Rewind && (dice.IntN(2) == 0 || w.opts.at != nil) {
		return
	}
	guards := dice.IntN(3) > 0
	for _, s := range w.servers {
		s.rewinds = w.opts.Rewind || dice.IntN(4) > 0
		if s.guarded = s.rewinds && (w.opts.Rewind || guards); s.guarded {
			w.after(100*time.Millisecond, func() { s.pollGuard(api.GuardRequest{}) })
		}
	}
}

// commitMore has clients commit in the moment in which their master dies, where it is rewound: with the few clients of a
// world that would be rare. What is left out of the connections reaches no replica.
func (s *server) commitMore() {
	w := s.w
	if !s.rewinds || s.frozen || s.closed || !s.sourceSync || s.offline || s.hollow || s.locked || s.closing != nil || s.disk.stuck ||
		w.quiet || w.chance(2) {
		return
	}
	conns := s.conns
	for range 1 + w.rng.IntN(4) {
		if w.chance(2) {
			s.conns = nil
		}
		x := &write{w: w, id: int32(len(w.writes) + 1)}
		w.writes = append(w.writes, x)
		s.commit(x)
	}
	s.conns = conns
}

// rewinding is one run of "failoverd rewind": the server does not run, and starts when it is over.
type rewinding struct {
	w     *World
	s     *server
	until time.Duration
	steps int // that it takes before it dies, -1 for all
}

func (s *server) rewind() {
	s.w.note("rewind", s.id, 0, 0)
	s.gone = false
	s.tries++
	r := &rewinding{w: s.w, s: s, until: s.w.now + rewindWait, steps: -1}
	if s.w.chance(5) {
		r.steps = s.w.rng.IntN(8)
	}
	s.rewinding = r
	r.then(s.w.between(time.Millisecond, 100*time.Millisecond), r.settle)
}

// endRewind ends the present run wherever it is.
func (s *server) endRewind() {
	s.rewinding = nil
	s.tries++
}

// startsLater names a server that has not started yet, and will: it is being rewound, or something else keeps it down for
// a moment.
func (w *World) startsLater() string {
	for _, s := range w.servers {
		if !s.alive && !s.doomed && !s.gone && !s.staysDown {
			return s.info.Name
		}
	}
	return ""
}

// then goes on after a while, unless the run died before: systemd begins a new one.
func (r *rewinding) then(d time.Duration, do func()) {
	w, s := r.w, r.s
	w.after(d, func() {
		switch {
		case s.rewinding != r:
		case r.steps == 0:
			w.note("rewind dies", s.id, 0, 0)
			s.endRewind()
			try := s.tries
			w.after(w.between(100*time.Millisecond, 3*time.Second), func() {
				if s.tries == try {
					s.start()
				}
			})
		default:
			r.steps--
			do()
		}
	})
}

// boots ends the run: the server starts with the binary log that it has.
func (r *rewinding) boots() {
	r.s.boots()
	r.w.linksChanged()
}

// settle asks until the answer is known.
func (r *rewinding) settle() {
	r.ask(api.RewindRequest{}, func(a api.RewindReply, err error) {
		switch {
		case err == nil && !a.Again && a.Cut.Empty():
			r.boots()
		case err == nil && !a.Again:
			r.save(a.Cut)
		case r.w.now+rewindEvery > r.until:
			r.boots()
		default:
			r.then(rewindEvery, r.settle)
		}
	})
}

// save has the transactions saved and noted, and cuts them off then.
func (r *rewinding) save(cut gtidset.Set) {
	at, stays := r.s.endOf(cut)
	if stays != "" {
		r.w.explain("%s starts as it is: %s", r.s.info.Name, stays)
		r.boots()
		return
	}
	var told func(api.RewindReply, error)
	told = func(a api.RewindReply, err error) {
		switch {
		case a.Saved != "":
			stall := r.w.between(0, 20*time.Millisecond)
			if r.w.chance(10) {
				stall = r.w.between(0, 20*time.Second)
			}
			r.then(stall, func() {
				r.s.cut(at, cut)
				r.then(r.w.between(0, 100*time.Millisecond), r.boots)
			})
		case a.Unsaved != "":
			r.s.kept = r.s.kept.Union(cut)
			r.then(r.w.between(0, 20*time.Millisecond), func() { r.ask(api.RewindRequest{Cut: cut, Kept: "its disk"}, told) })
		case a.Again && err == nil:
			r.settle()
		default:
			r.boots()
		}
	}
	r.ask(api.RewindRequest{Cut: cut, Log: []byte("events")}, told)
}

// ask sends a request to the leading watcher and has told called with its answer.
func (r *rewinding) ask(ask api.RewindRequest, told func(api.RewindReply, error)) {
	w, s := r.w, r.s
	ask.UUID, ask.Held = uuids[s.origin], s.logged.gtids(s.purged)
	send(w, s.node(), max(r.until-w.now, 0), func(ctx context.Context, x *simWatcher) (api.RewindReply, error) {
		return x.service.Rewind(ctx, s.caller(), ask)
	}, func(reply api.RewindReply, err error) {
		w.explain("rewind of %s: %s (%v)", s.info.Name, reply.Why, err)
		r.then(0, func() { told(reply, err) })
	})
}

// endOf is where the end of the binary log begins that holds these transactions, or why it stays as it is.
func (s *server) endOf(cut gtidset.Set) (at int, stays string) {
	if !cut.WithoutServer(uuids[s.origin]).Empty() {
		return 0, "others came from another server"
	}
	at = len(s.binlog)
	for i, t := range s.binlog {
		if cut.Contains(gtidOf(t)) {
			at = i
			break
		}
	}
	if at < s.file {
		return 0, "some are in an earlier file"
	}
	committed := false
	for _, t := range s.binlog[at:] {
		switch {
		case t.write == noContent:
			return 0, "some are not rolled back by recovery"
		case !cut.Contains(gtidOf(t)):
			return 0, "the chain has what comes after some"
		}
		committed = committed || s.engine.has(t)
	}
	if committed && s.w.chance(2) { // the file often shows it: by the next transaction of the same session, for instance
		return 0, "some were committed"
	}
	return at, ""
}

func gtidOf(t txn) gtidset.Set {
	return gtidset.Span(uuids[t.origin], int64(t.n), int64(t.n))
}

// cut takes the end off the binary log. Recovery keeps of it what the engine had committed.
func (s *server) cut(at int, cut gtidset.Set) {
	s.w.note("cut", s.id, at, len(s.binlog)-at)
	s.w.stats.Rewinds++
	end, logged := s.binlog[at:], s.logged
	for _, t := range end {
		logged[t.origin] = min(logged[t.origin], t.n-1)
	}
	left := logged.union(s.engine.common(s.logged))
	s.w.checkRewind(s, end, cut, logged, left)
	for origin, n := range left {
		if n > logged[origin] {
			s.purged[origin] = n
			s.cutOff = s.cutOff.Union(gtidset.Span(uuids[origin], int64(logged[origin])+1, int64(n)))
		}
	}
	for _, t := range end {
		if t.write == wakesEvents && !left.has(t) {
			s.awake = false
		}
	}
	if l := s.link; l != nil { // what it had when the link was made counts as received
		l.base, l.received = l.base.common(left), l.received.common(left.union(l.unapplied()))
	}
	s.binlog, s.logged, s.executed, s.data = s.binlog[:at:at], left, left, s.data.of(left)
	s.rewound = true
}
