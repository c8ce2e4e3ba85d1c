package views

import (
	"maps"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/failoverd/failoverd/internal/topology"
)

// Baseline is the leader's copy of another watcher's latest views, to which the next delta reply is applied.
type Baseline struct {
	ID        string
	sightings map[string]map[string]topology.Sighting // by product and server; read-only
}

// Read decodes a reply that is relative to the baseline a, and returns the full views and the next baseline. After an error the next
// baseline is empty, so that everything is requested again. own returns this watcher's own probe result for a server, or nil.
func (a Baseline) Read(reply Reply, own func(product, server string) *topology.Facts) ([]topology.View, Baseline, error) {
	if reply.Passed != "" {
		all := make([]serverDelta, 0, 2*len(a.sightings))
		passed, err := time.ParseDuration(reply.Passed)
		if err == nil {
			err = json.Unmarshal(reply.Body, &all)
		}
		if err != nil {
			return nil, Baseline{}, err
		}
		return a.applyDeltas(reply.ID, all, passed, own)
	}
	var views []topology.View
	// With hundreds of products this takes half the time that the standard library does.
	if err := json.Unmarshal(reply.Body, &views); err != nil {
		return nil, Baseline{}, err
	}
	return views, a.fillOmitted(reply.ID, views, own), nil
}

// fillOmitted fills in the facts and settings that a reply omitted as unchanged, and returns the next baseline. A sighting without facts
// has no FactsAge. Settings equal to this watcher's own (own, which may return nil) are shared, to save memory.
func (a Baseline) fillOmitted(id string, views []topology.View, own func(product, server string) *topology.Facts) Baseline {
	next := Baseline{ID: id, sightings: make(map[string]map[string]topology.Sighting, len(views))}
	for _, v := range views {
		last := a.sightings[v.Product]
		for name, s := range v.Sightings {
			was := last[name].Facts
			if s.Facts == nil {
				if s.FactsAge > 0 {
					s.Facts = was
					v.Sightings[name] = s
				}
				continue
			}
			if s.Facts.Settings == nil && was != nil { // a server always has some
				s.Facts.Settings = was.Settings
			}
			shareSettings(s.Facts, own(v.Product, name))
		}
		next.sightings[v.Product] = v.Sightings
	}
	if id == "" {
		return Baseline{}
	}
	return next
}

// shareSettings makes read use other's settings map if the two are equal, to save memory.
func shareSettings(read, other *topology.Facts) {
	if other != nil && maps.Equal(other.Settings, read.Settings) {
		read.Settings = other.Settings
	}
}
