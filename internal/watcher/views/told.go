// Package views encodes a watcher's probe results for the leader: in full once, then as deltas. It
// is pure, and the simulator runs it too.
package views

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Question is the leader's request for another watcher's views (probe results) of all products.
type Question struct {
	By    string // which watcher
	After string // the ID of the reply that it has, empty when it has none
	Brief bool   // it can do without settings that are as they were
	News  bool   // it can read a reply of news alone
}

// Reply is a watcher's encoded views of all products: in full, or as a delta.
type Reply struct {
	// ID names a reply with the views of all products. The reply to a question with that name leaves out what has not
	// changed since.
	ID string
	// Passed is the time since the reply that the question named, when Body has only news; else it is empty.
	Passed string
	Body   []byte // JSON
}

// Told builds replies to requests for views. It remembers the last few replies to each watcher, newest last, because a busy one drops
// some.
type Told struct {
	mu     sync.Mutex
	latest map[string][]toldOnce // by the asking watcher
}

// Reply encodes the current views, as a delta if possible, and may modify their sightings. id must be unique, even across restarts.
func (t *Told) Reply(q Question, views []topology.View, id string, now time.Time) (reply Reply, err error) {
	last := t.swap(q.By, q.After, remember(views, id, now))
	reply.ID = id
	if q.News {
		if all, ok := newsOf(views, last); ok {
			reply.Passed = now.Sub(last.at).String()
			reply.Body, err = json.Marshal(all)
			return reply, err
		}
	}
	last.shorten(q.Brief, views)
	reply.Body, err = json.Marshal(views)
	return reply, err
}

// toldOnce records the facts that one reply contained. Facts are never changed, only replaced.
type toldOnce struct {
	id    string
	at    time.Time
	facts map[ofServer]*topology.Facts // nil for a server without any, and for each product
}

type ofServer struct{ product, server string }

func remember(views []topology.View, id string, now time.Time) toldOnce {
	a := toldOnce{id: id, at: now, facts: make(map[ofServer]*topology.Facts, 5*len(views))}
	for _, v := range views {
		a.facts[ofServer{v.Product, ""}] = nil
		for name, s := range v.Sightings {
			a.facts[ofServer{v.Product, name}] = s.Facts
		}
	}
	return a
}

// answersKept is how many replies to each watcher are remembered as bases for deltas.
const answersKept = 3

// swap remembers next as the latest reply to caller. It returns the earlier reply with the ID after, or a zero one if that is unknown.
func (t *Told) swap(caller, after string, next toldOnce) (last toldOnce) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.latest[caller]
	if t.latest == nil {
		t.latest = map[string][]toldOnce{}
	}
	t.latest[caller] = append(slices.Clone(known[max(0, len(known)+1-answersKept):]), next)
	if i := slices.IndexFunc(known, func(a toldOnce) bool { return a.id == after }); i >= 0 {
		last = known[i]
	}
	return last
}

// shorten removes from views the facts that the earlier reply contained and, with brief, also unchanged settings.
func (last toldOnce) shorten(brief bool, views []topology.View) {
	for _, v := range views {
		for name, s := range v.Sightings {
			was := last.facts[ofServer{v.Product, name}]
			switch {
			case s.Facts == nil || s.FactsAge == 0 || was == nil:
				continue
			case s.Facts == was:
				s.Facts = nil
			case brief && maps.Equal(s.Facts.Settings, was.Settings):
				facts := *s.Facts
				facts.Settings = nil
				s.Facts = &facts
			}
			v.Sightings[name] = s
		}
	}
}
