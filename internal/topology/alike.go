package topology

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// Unlike is a variable in which a server differs from what the application is used to.
type Unlike struct {
	// Has is the zero value for a plugin that is not active.
	Has, Want Variable
	// At names the server that has Want: the master, or a former one. It is empty if CLONE demands the value.
	At string
	// GivenUp is true if Want is a GivenUp.
	GivenUp bool
}

// FormerValue is a value that the application lost by a promotion. Without this record the new master's value would pass for the right
// one, and doctor would advise to spread it.
type FormerValue struct {
	Server string `json:"server"` // the former master
	Name   string `json:"name"`
	Value  string `json:"value"`
	Means  string `json:"means,omitempty"`
	Plugin bool   `json:"plugin,omitempty"`
	// Instead is what was compared of the promoted server's value.
	Instead string `json:"instead"`
}

// FormerValues returns what the application would lose by the promotion of target, for Promotion.Former.
func (f *Fitness) FormerValues(target string) (out []FormerValue) {
	if !f.Compared(target) {
		return f.formerValues()
	}
	for _, u := range f.Unlike(target) {
		if u.At != "" {
			out = append(out, FormerValue{Server: u.At, Name: u.Want.Name, Value: u.Want.Value, Means: u.Want.Means,
				Plugin: u.Want.Likeness.Has(Plugin), Instead: u.Has.effect()})
		}
	}
	return out
}

// formerValues returns the former values that nobody has decided about. A person decides by changing the variable at the master or at the
// former master, or by removing that server. One out of rotation may have the values of a clone or a restore for a while.
func (f *Fitness) formerValues() (out []FormerValue) {
	if f.chain.Last == nil {
		return nil
	}
	for _, was := range f.chain.Last.Former {
		former := f.byName(was.Server)
		if now, _ := f.master.variables.Named(was.Name); former == nil || f.master.variables != nil && now.effect() != was.Instead {
			continue
		}
		there, _ := former.lasting.variables.Named(was.Name)
		if former.server.Standing != In || former.lasting.variables == nil || there.effect() == was.variable().effect() {
			out = append(out, was)
		}
	}
	return out
}

// decidedValues names the former values that a person has decided about. The journal drops them, or they would count again whenever the
// former master is away.
func (f *Fitness) decidedValues() (names []string) {
	if f.chain.Last == nil {
		return nil
	}
	open := f.formerValues()
	for _, was := range f.chain.Last.Former {
		if !slices.Contains(open, was) {
			names = append(names, was.Name)
		}
	}
	return names
}

// Without returns the promotion without the former values of these names.
func (p Promotion) Without(decided []string) *Promotion {
	p.Former = slices.DeleteFunc(slices.Clone(p.Former), func(was FormerValue) bool { return slices.Contains(decided, was.Name) })
	return &p
}

func (was FormerValue) variable() Variable {
	v := Variable{Name: was.Name, Value: was.Value, Means: was.Means}
	if was.Plugin {
		v.Likeness = Plugin | AtHeirs | AtStart
	}
	return v
}

// reference returns the values that the application is used to: the master's, also of a dead one, except where a promotion has changed
// them. It is nil if they are not known.
func (f *Fitness) reference() Variables {
	former := f.formerValues()
	if len(former) == 0 || f.master.variables == nil {
		return f.master.variables
	}
	all := slices.Clone(f.master.variables)
	for _, was := range former {
		if i := slices.IndexFunc(all, func(v Variable) bool { return v.Name == was.Name }); i >= 0 {
			all[i].Value, all[i].Means = was.Value, was.Means
		} else {
			all = append(all, was.variable())
		}
	}
	return all
}

// Compared reports whether the variables of the named server and of the master are known.
func (f *Fitness) Compared(name string) bool {
	e := f.byName(name)
	return e != nil && e.lasting.variables != nil && f.master.variables != nil
}

// Unlike returns the variables in which the named server differs so that it matters. What is not known is no difference, and neither is a
// variable that one of two versions lacks.
func (f *Fitness) Unlike(name string) (out []Unlike) {
	if !f.Compared(name) {
		return nil
	}
	e, reference := f.byName(name), f.reference()
	own := e.lasting.variables
	if &own[0] != &reference[0] {
		out = e.unlike(reference)
	}
	if own.barsClone() && !slices.ContainsFunc(out, func(u Unlike) bool { return u.Want.Name == varPacket && u.Want.satisfies(clonePacket) }) {
		has, _ := own.Named(varPacket)
		out = append(slices.DeleteFunc(out, func(u Unlike) bool { return u.Want.Name == varPacket }), Unlike{Has: has, Want: clonePacket})
	}
	return out
}

// unlike compares the server's variables with reference.
func (e *checkedServer) unlike(reference Variables) (out []Unlike) {
	f, own := e.fitness, e.lasting.variables
	for i := range reference {
		if i < len(own) && own[i] == reference[i] || !e.dependsOn(reference[i]) {
			continue
		}
		want := reference[i]
		has, known := own.near(i, want.Name)
		if known && has.satisfies(want) || !known && !e.lacksPlugin(want) || f.isGivenUp(want) {
			continue
		}
		u := Unlike{Has: has, Want: want, At: f.chain.Master()}
		for _, was := range f.formerValues() {
			if was.Name == want.Name {
				u.At = was.Server
			}
		}
		out = append(out, u)
	}
	return out
}

// lacksPlugin reports whether want, which the server does not have, is a plugin that it could have. Another series has other plugins.
func (e *checkedServer) lacksPlugin(want Variable) bool {
	return want.Likeness.Has(Plugin) && mysqlversion.Parse(e.lasting.version).Series() == mysqlversion.Parse(e.fitness.master.version).Series()
}

// dependsOn reports whether v matters at this server. One that never becomes the master may be smaller on purpose.
func (e *checkedServer) dependsOn(v Variable) bool {
	s := e.server
	heir := s.Seat != Dump && s.Promote != PromoteNever && s.Delay == 0
	return heir || s.Seat == Master || v.Likeness.Has(Everywhere)
}

// Unsaved returns the variables of the named server whose values the next restart may lose, and should not.
func (f *Fitness) Unsaved(name string) (out Variables) {
	if e := f.byName(name); e != nil {
		for i := range e.lasting.variables {
			if v := &e.lasting.variables[i]; v.Unsaved && e.dependsOn(*v) && !f.isGivenUp(*v) {
				out = append(out, *v)
			}
		}
	}
	return out
}

// Warnings returns all warnings that apply to the chain, with those about settings. Doctor has findings of its own for these. A server out
// of rotation is left out: a clone or a restore may be changing its settings.
func (p *Assessment) Warnings() []Warning {
	out := p.Fitness.Warnings()
	if text := p.describeGivenUp(); text != "" {
		out = append(out, Warning{Check: ReqSavedSettings, Server: p.master.Name, Text: text})
	}
	for _, s := range p.Chain.Servers {
		if s.Standing != In {
			continue
		}
		if text := p.DescribeUnlike(s.Name); text != "" {
			out = append(out, Warning{Check: ReqSameSettings, Server: s.Name, Text: text})
		}
		if text := p.DescribeUnsaved(s.Name); text != "" {
			out = append(out, Warning{Check: ReqSavedSettings, Server: s.Name, Text: text})
		}
	}
	return out
}

// DescribeUnlike names the variables in which the named server differs, or returns "".
func (f *Fitness) DescribeUnlike(name string) string {
	all := f.Unlike(name)
	if len(all) == 0 {
		return ""
	}
	var parts []string
	for len(all) > 0 {
		at, names := all[0].At, []string{}
		all = slices.DeleteFunc(all, func(u Unlike) bool {
			if u.At == at {
				names = append(names, u.Want.Title())
			}
			return u.At == at
		})
		parts = append(parts, fmt.Sprintf("from %s in %s", f.DescribeReference(at), joinNames(names)))
	}
	return fmt.Sprintf("%s differs %s: \"failoverd doctor %s\" has the values and the repair", name, strings.Join(parts, ", and "),
		f.chain.Product)
}

// DescribeReference puts Unlike.At into words.
func (f *Fitness) DescribeReference(at string) string {
	switch at {
	case "":
		return "what CLONE needs"
	case f.chain.Master():
		return "master " + at
	}
	return "former master " + at
}

// DescribeUnsaved names the variables of the named server that the next restart may lose, or returns "".
func (f *Fitness) DescribeUnsaved(name string) string {
	var names []string
	for _, v := range f.Unsaved(name) {
		names = append(names, v.Name)
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("a restart of %s may change %s: \"failoverd doctor %s\" has the SQL", name, joinNames(names), f.chain.Product)
}

// Title names the variable or plugin for a message.
func (v Variable) Title() string {
	if v.Likeness.Has(Plugin) {
		return "plugin " + v.Name
	}
	return v.Name
}

// mostAlike returns the heir to promote instead of best because it differs in less, or best. Settings come last of all reasons: the other
// heir must rank no worse, and have next to nothing to fetch. best then acknowledges for it.
func (p *Assessment) mostAlike(best *serverState) *serverState {
	unlike := p.Unlike(best.server.Name)
	if len(unlike) == 0 || p.Barred(best.server.Name, AsAcker) != nil {
		return best
	}
	first := best
	for _, heir := range p.Chain.heirs() {
		s := p.seen[heir.Name]
		if s == first || p.WhyUnproved(heir.Name) != "" && p.WhyUnproved(first.server.Name) == "" {
			continue
		}
		if theirs := p.Unlike(heir.Name); p.Compared(heir.Name) && differsLess(theirs, unlike) && p.WhyNotHeir(heir.Name) == "" &&
			heir.promoteRank() >= first.server.promoteRank() && p.drawback(s) <= p.drawback(first) && s.keepsUpWith(first) {
			best, unlike = s, theirs
		}
	}
	return best
}

// differsLess reports whether some are fewer than others, and all among them.
func differsLess(some, others []Unlike) bool {
	return len(some) < len(others) && !slices.ContainsFunc(some, func(u Unlike) bool {
		return !slices.ContainsFunc(others, func(o Unlike) bool { return o.Want.Name == u.Want.Name })
	})
}

// keepsUpWith reports whether the replica would have executed all that other holds within a moment.
func (s *serverState) keepsUpWith(other *serverState) bool {
	return s.drainsWithin(Duration(time.Second/2)) && s.hasRecentFacts() &&
		other.facts.Held().Minus(s.facts.Executed).Count() <= MaxAckerBacklog
}

// drainsWithin reports whether the replica's applier moves, and would execute its relay log in that time.
func (s *serverState) drainsWithin(limit Duration) bool {
	link := s.facts.Link
	return link != nil && link.SQL == On && !link.Standstill && s.facts.WritesHeldBy == "" && link.Drain <= limit
}
