package topology

import (
	"fmt"
	"slices"
)

// GivenUp is a value with which the master still runs, although its option files now give another: a new my.cnf is being rolled out. Such a
// value is no measure for the other servers. No promotion or clone passes it on, and nobody is advised to persist it.
type GivenUp struct {
	Server string `json:"server"` // the master
	Name   string `json:"name"`
	Value  string `json:"value"`
	// Next describes the value of its next start, and Ahead names the replicas that have that already.
	Next  string   `json:"next"`
	Ahead []string `json:"ahead,omitempty"`
	// Persisted is true if a promotion of 0.8.0 has persisted the value, so that no restart ends it. Only the doctor is told of those.
	Persisted bool `json:"-"`
}

// Equal reports whether both say the same.
func (g GivenUp) Equal(other GivenUp) bool {
	sameValue := g.Server == other.Server && g.Name == other.Name && g.Value == other.Value
	return sameValue && g.Next == other.Next && slices.Equal(g.Ahead, other.Ahead)
}

// GivenUp returns the master's values that are given up.
func (f *Fitness) GivenUp() (all []GivenUp) {
	for i := range f.master.variables {
		if g, is := f.givenUp(f.master.variables[i]); is {
			all = append(all, g)
		}
	}
	return all
}

// givenUp reports whether v, a value of the master, is given up.
func (f *Fitness) givenUp(v Variable) (GivenUp, bool) {
	for _, g := range f.chain.GivenUp {
		if g.Name == v.Name && g.Value == v.Value && g.Server == f.chain.Master() {
			return g, true
		}
	}
	return f.givenUpByFormer(v)
}

func (f *Fitness) isGivenUp(v Variable) bool {
	_, is := f.givenUp(v)
	return is
}

// givenUpByFormer is givenUp for a value that a failover has carried over: the former master has started with another since.
func (f *Fitness) givenUpByFormer(v Variable) (GivenUp, bool) {
	if !f.IsCarried(v) {
		return GivenUp{}, false
	}
	former := f.byName(f.chain.Last.From)
	if former == nil || former.server.Standing != In {
		return GivenUp{}, false
	}
	next, known := former.lasting.variables.Named(v.Name)
	if !known || next.effect() == v.effect() {
		return GivenUp{}, false
	}
	g := GivenUp{Server: f.chain.Master(), Name: v.Name, Value: v.Value, Next: next.Value}
	for _, e := range f.servers {
		if has, _ := e.lasting.variables.Named(v.Name); has.effect() == next.effect() {
			g.Ahead = append(g.Ahead, e.server.Name)
		}
	}
	return g, true
}

// IsCarried reports whether v is a value that the master has only because a failover has carried it over.
func (f *Fitness) IsCarried(v Variable) bool {
	if f.chain.Last == nil || len(f.chain.Last.Carried) == 0 || !v.Unsaved {
		return false
	}
	if v.Name == VarCharacterSet { // the collation has set it
		v, _ = f.master.variables.Named(VarCollation)
	}
	return slices.Contains(f.chain.Last.Carried, Setting{Name: v.Name, Value: v.Value})
}

// unlikeNextStart returns the differences of the named replica from the master, without those that the master's restart would end.
func (f *Fitness) unlikeNextStart(name string, all []Unlike) []Unlike {
	return slices.DeleteFunc(slices.Clone(all), func(u Unlike) bool {
		g, _ := f.givenUp(u.Want)
		return slices.Contains(g.Ahead, name)
	})
}

// Disputed returns the master's variables in which some replica differs so that it matters, also those that are given up. Only for these is
// it worth reading the master's option files.
func (f *Fitness) Disputed() (out Variables) {
	for i, want := range f.master.variables {
		differs := func(e checkedServer) bool {
			has, known := e.lasting.variables.near(i, want.Name)
			return known && !has.satisfies(want) && e.dependsOn(want)
		}
		if !want.Likeness.Has(Plugin) && slices.ContainsFunc(f.servers, differs) {
			out = append(out, want)
		}
	}
	return out
}

// describeGivenUp names the master's values that are given up, or returns "".
func (f *Fitness) describeGivenUp() string {
	var names []string
	for _, g := range f.GivenUp() {
		names = append(names, g.Name)
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("master %s still runs with the %s that my.cnf has given up: restart MySQL there", f.chain.Master(), joinNames(names))
}
