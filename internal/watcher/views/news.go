package views

import (
	"fmt"
	"reflect"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// serverDelta is what has changed about one server since the previous reply. None is sent for a healthy server without a new probe, which
// in a large fleet is most of them.
type serverDelta struct {
	Product  string             `json:"product"`
	Server   string             `json:"server"`
	Sighting *topology.Sighting `json:"sighting,omitempty"` // reachability, without the probe result; nil if the server is healthy
	FactsAge topology.Duration  `json:"factsAge,omitempty"` // the age of the new probe result, if there is one
	Advance  *factsDelta        `json:"advance,omitempty"`  // the routine changes since the previous probe result
	Facts    *topology.Facts    `json:"facts,omitempty"`    // the full probe result, if Advance cannot express the change
}

// factsDelta holds the facts that change with every probe of a healthy server, such as new GTIDs and uptime.
type factsDelta struct {
	Executed     gtidset.Set       `json:"executed,omitzero"` // the GTIDs executed since the previous probe
	Received     gtidset.Set       `json:"received,omitzero"` // the GTIDs received since the previous probe
	Silence      topology.Duration `json:"silence,omitempty"` // the time since the source last sent anything
	Signs        string            `json:"signs,omitempty"`   // changes whenever the source sends anything
	Behind       topology.Duration `json:"behind,omitempty"`  // the applier's lag
	Drain        topology.Duration `json:"drain,omitempty"`   // the estimated time to apply the relay log
	Rate         int               `json:"rate,omitempty"`    // transactions per second
	Waiting      int               `json:"waiting,omitempty"` // sessions that wait for a semi-sync acknowledgement
	HeartbeatLag topology.Duration `json:"heartbeatLag,omitempty"`
	Uptime       topology.Duration `json:"uptime,omitempty"`
}

// diffViews returns how the views have changed since an earlier reply (last). It returns false if a full reply is needed.
func diffViews(views []topology.View, last sentReply) ([]serverDelta, bool) {
	known := 0 // of what was told last. A server may be new: at the start some are in each answer
	out := make([]serverDelta, 0, 2*len(views))
	for _, v := range views {
		if _, ok := last.facts[serverKey{v.Product, ""}]; !ok {
			return nil, false
		}
		known++
		for name, s := range v.Sightings {
			was, ok := last.facts[serverKey{v.Product, name}]
			if ok {
				known++
			}
			if was != nil && s.Facts == nil {
				return nil, false
			}
			isWell := s == healthySighting(name, s.Facts, s.FactsAge)
			if ok && isWell && s.Facts == was {
				continue
			}
			one := serverDelta{Product: v.Product, Server: name}
			if s.Facts != was {
				one.FactsAge = s.FactsAge
				if one.Advance = diffFacts(was, s.Facts); one.Advance == nil {
					one.Facts = s.Facts
				}
			}
			if !isWell {
				bare := s
				bare.Facts, one.Sighting = nil, &bare
			}
			out = append(out, one)
		}
	}
	return out, last.id != "" && known == len(last.facts)
}

// healthySighting returns the state of a server that answers and shows no problem. facts is its probe result, which is age old.
func healthySighting(server string, facts *topology.Facts, age topology.Duration) topology.Sighting {
	if facts == nil {
		age = 0
	}
	return topology.Sighting{Server: server, Contact: topology.Answered, Facts: facts, FactsAge: age}
}

// diffFacts returns the routine changes between two probe results, or nil if anything else has changed too.
func diffFacts(was, now *topology.Facts) *factsDelta {
	if was == nil {
		return nil
	}
	p := &factsDelta{Executed: now.Executed.Minus(was.Executed), Waiting: now.Source.Waiting, HeartbeatLag: now.HeartbeatLag,
		Uptime: now.Uptime, Rate: now.Rate}
	if now.Link != nil && was.Link != nil {
		p.Received = now.Link.Received.Minus(was.Link.Received)
		p.Silence, p.Signs, p.Behind, p.Drain = now.Link.Silence, now.Link.Signs, now.Link.Behind, now.Link.Drain
	}
	if !reflect.DeepEqual(p.applyTo(was), now) {
		return nil
	}
	return p
}

// applyTo returns a copy of the earlier probe result was, with the delta applied.
func (p *factsDelta) applyTo(was *topology.Facts) *topology.Facts {
	now := *was
	now.Executed, now.Source.Waiting, now.HeartbeatLag, now.Uptime = was.Executed.Union(p.Executed), p.Waiting, p.HeartbeatLag, p.Uptime
	now.Rate = p.Rate
	if was.Link != nil {
		link := *was.Link
		link.Drain = p.Drain
		link.Received, link.Silence, link.Signs, link.Behind = link.Received.Union(p.Received), p.Silence, p.Signs, p.Behind
		now.Link = &link
	}
	return &now
}

// applyDeltas applies the per-server changes (all) in the reply with this id to the baseline, and returns the full probe results and the
// next baseline. passed is the time since the baseline's reply was made. own returns this watcher's probe result for a server, or nil.
func (a Baseline) applyDeltas(id string, all []serverDelta, passed time.Duration,
	own func(product, server string) *topology.Facts) ([]topology.View,
	Baseline, error) {
	next := Baseline{ID: id, sightings: make(map[string]map[string]topology.Sighting, len(a.sightings))}
	views := make([]topology.View, 0, len(a.sightings))
	for product, last := range a.sightings {
		sightings := make(map[string]topology.Sighting, len(last))
		for name, s := range last {
			sightings[name] = healthySighting(name, s.Facts, s.FactsAge+topology.Duration(passed))
		}
		next.sightings[product] = sightings
		views = append(views, topology.View{Product: product, Sightings: sightings})
	}
	for _, n := range all {
		facts := a.sightings[n.Product][n.Server].Facts
		switch {
		case next.sightings[n.Product] == nil || n.Advance != nil && facts == nil:
			return nil, Baseline{}, fmt.Errorf("news of %s, of which nothing is known", n.Server)
		case n.Advance != nil:
			facts = n.Advance.applyTo(facts)
		case n.Facts != nil:
			shareSettings(n.Facts, facts)
			facts = n.Facts
			shareSettings(facts, own(n.Product, n.Server))
		}
		s := healthySighting(n.Server, facts, n.FactsAge)
		if n.Sighting != nil {
			s = *n.Sighting
			s.Facts = facts
		}
		next.sightings[n.Product][n.Server] = s
	}
	return views, next, nil
}
