package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Disparity is what keeps a replica from being known to be equal to the master. It is the one judgement for every change of master: a
// planned change goes only to a server without any, and a failover prefers one. A doubted server is barred before that.
type Disparity struct {
	// Data says why its rows, definitions or accounts may be others than the master's, or is "".
	Data string
	// Settings are the variables that change results, and in which it differs from the master.
	Settings []Unlike
}

// None reports whether the replica is known to be equal to the master.
func (d Disparity) None() bool { return d.Data == "" && len(d.Settings) == 0 }

// Disparity judges the named replica.
func (p *Assessment) Disparity(name string) Disparity {
	return Disparity{Data: p.WhyUnproved(name), Settings: p.UnlikeInResults(name)}
}

// WhyUnproved says why the named server may have other data than the master, or returns "". For the master of a standby, it says why
// that may have other data than the peer.
func (p *Assessment) WhyUnproved(name string) string {
	s, _ := p.Chain.Server(name)
	switch {
	case s.Seat == Master && p.Chain.Standby() && slices.ContainsFunc(p.Chain.Servers, p.Chain.mayHaveTheRightData):
		return fmt.Sprintf("%s is not known to have the data of the former master %s", name, p.Chain.Last.From)
	case s.Seat == Master:
		return ""
	case p.DiffersAlike(name):
		return fmt.Sprintf("%s has other data than %s%s", name, p.master.Name, p.Difference.Where)
	}
	return cmp.Or(s.whyUncompared(p.master.Name), p.whyOtherAnswers(s))
}

// whyLacksRows says which of the master's rows the named replica is known to lack, or returns "". A replica that alone lacks some is
// doubted instead.
func (p *Assessment) whyLacksRows(name string) string {
	if p.consented || p.Difference == nil || !slices.Contains(p.Difference.Lacking, name) {
		return ""
	}
	return "lacks rows that " + p.master.Name + " has" + p.Difference.Where
}

// whyUncompared says what of a replica's data was never compared with that of the master, or returns "".
func (s Server) whyUncompared(master string) string {
	switch {
	case s.Uncompared:
		return fmt.Sprintf("%s is not yet compared with %s", s.Name, master)
	case s.Unchecked != "":
		return fmt.Sprintf("%s could not be compared with %s%s", s.Name, master, s.Unchecked)
	}
	return ""
}

// mayHaveTheRightData reports whether s is the former master, and its successor has never been shown to have all its data.
func (c Chain) mayHaveTheRightData(s Server) bool {
	return c.Last != nil && c.Last.Unproved && c.Last.From == s.Name && s.isUnproved()
}

// isUnproved reports whether the journal has a reason for which a replica may have other data than the master.
func (s Server) isUnproved() bool { return s.Uncompared || s.Unchecked != "" || s.Doubt != nil }

// UnlikeInResults returns the variables that change results, and in which the named server differs from the master.
func (f *Fitness) UnlikeInResults(name string) []Unlike {
	if !f.Compared(name) {
		return nil
	}
	all := f.byName(name).lasting.variables.UnlikeInResults(f.master.variables, f.chain.Master())
	for i, u := range all {
		all[i].GivenUp = f.isGivenUp(u.Want)
	}
	return all
}

// UnlikeThePeer names the master that a switch of sites would open, and returns the variables with which it gives other results than the
// one that writes.
func (p *Assessment) UnlikeThePeer() (next string, unlike []Unlike) {
	ours, far := p.Fitness.master.variables, "the master of "+p.Chain.Site.Peer.String()
	if p.Chain.Standby() {
		return p.master.Name, ours.UnlikeInResults(p.PeerVariables, far)
	}
	return far, p.PeerVariables.UnlikeInResults(ours, p.master.Name)
}

// UnlikeInResults returns the variables that change results, and in which all differs from wanted, those of the server named at. A
// variable that one of two versions lacks is no difference.
func (all Variables) UnlikeInResults(wanted Variables, at string) (out []Unlike) {
	for i, want := range wanted {
		has, known := all.near(i, want.Name)
		if known && want.changesResults() && !has.satisfies(want) {
			out = append(out, Unlike{Has: has, Want: want, At: at})
		}
	}
	return out
}

// changesResults reports whether another value makes the application's statements return or store something else.
func (v Variable) changesResults() bool {
	return v.Likeness&(Everywhere|AtHeirs|CutsResults) != 0 && v.Likeness&(Plugin|KeepsResults) == 0
}

// DescribeSettings says in which of these variables the named server differs, with both values. There must be one.
func DescribeSettings(name string, all []Unlike) string {
	var parts []string
	for _, u := range all {
		parts = append(parts, fmt.Sprintf("%s is %q, not %q", u.Want.Name, u.Has.effect(), u.Want.effect()))
	}
	return fmt.Sprintf("%s would give other results than %s: %s", name, all[0].At, strings.Join(parts, ", and "))
}

// Setting is a value that a plan gives to a server until its next start. It is never persisted, for that would outrank my.cnf.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Copies returns what gives the replica the master's results while it runs. It leaves the differences that no statement removes, and the
// values that are given up.
func (d Disparity) Copies() (copies []Setting, left []Unlike) {
	for _, u := range d.Settings {
		value, settable := u.Want.ValueElsewhere()
		switch {
		case !settable, u.GivenUp:
			left = append(left, u)
		case u.Want.Name != VarCharacterSet: // the collation sets it: see Variables.Settable
			copies = append(copies, Setting{Name: u.Want.Name, Value: value})
		}
	}
	return copies, left
}

// ChangedByRestarts reports whether these differences from the master are what a person has put into my.cnf: each of the restarted
// servers has the new values, and the master will get its own from a file too.
func (f *Fitness) ChangedByRestarts(all []Unlike, restarted []string) bool {
	for _, u := range all {
		for _, name := range restarted {
			if !f.Compared(name) {
				return false
			}
			has, known := f.byName(name).lasting.variables.Named(u.Has.Name)
			if u.Want.Unsaved || known && has.effect() != u.Has.effect() {
				return false
			}
		}
	}
	return true
}

// maxDrainForEqual is how long a failover waits for the applier of a server that is known to have the master's data, if another is ready.
const maxDrainForEqual = Duration(30 * time.Second)

// mostEqual returns the heir to promote instead of best because only that is known to have the master's data, or has more of its
// settings. Otherwise it returns best.
func (p *Assessment) mostEqual(best *serverState) *serverState {
	if p.WhyUnproved(best.server.Name) == "" {
		return p.mostAlike(best)
	}
	for _, heir := range p.Chain.heirs() {
		s := p.seen[heir.Name]
		if p.WhyUnproved(heir.Name) != "" || p.WhyNotHeir(heir.Name) != "" || p.drawback(s) > p.drawback(best) {
			continue
		}
		if s.drainsWithin(maxDrainForEqual) && !p.isFarBehind(s) {
			return s
		}
	}
	return p.mostAlike(best)
}
