package topology

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// A fallback is a replica of an older series than the master. It may stop at any statement that its series does not know, and what
// it alone has acknowledged could then reach no other server. So it takes no duty that a server of the master's series can take.

// fallbackBars are the roles denied to a fallback, a replica with an older MySQL series than the master. AsMaster is not among them: a
// fallback is promoted as a last resort, or to roll an upgrade back.
const fallbackBars = AsAcker | AsSource

// olderThanMaster is the check of ReqOlderSeries: it fails for a server of an older MySQL series than the master's.
var olderThanMaster = check{
	met: func(s checkTarget) bool { return !olderSeries(s.lasting.version, s.masterVersion()) },
	found: func(s checkTarget) string {
		if master := s.masterVersion(); olderSeries(s.lasting.version, master) {
			return fmt.Sprintf("MySQL %s, and the master has %s", mysqlversion.SeriesOf(s.lasting.version), mysqlversion.SeriesOf(master))
		}
		return "MySQL " + s.lasting.version
	},
}

// masterVersion returns the master's MySQL version, or "" if unknown. Watchers that started after the master's death infer it: if the
// journal denies this server the roles of an outdated replica, the master has the chain's newest series.
func (s checkTarget) masterVersion() string {
	version := s.fitness.master.version
	if version != "" || s.server.Seat == Master || s.server.Barred&fallbackBars != fallbackBars {
		return version
	}
	return s.fitness.newestVersion()
}

// IsFallback reports whether the named server runs an older series of MySQL than the master.
func (f *Fitness) IsFallback(name string) bool { return f.Fails(name, ReqOlderSeries) }

// BarredUnder reports whether the named server would be denied one of these roles if the server named master were promoted.
func (f *Fitness) BarredUnder(master, name string, roles Role) bool {
	return f.barredIgnoringSeries(name, roles) || roles.Has(fallbackBars) && f.Older(name, master)
}

// barredIgnoringSeries reports whether the named server is denied one of these roles for a reason other than an older MySQL series.
func (f *Fitness) barredIgnoringSeries(name string, roles Role) bool {
	return f.firstUnmet(name, func(u Unmet) bool { return u.Bars.Has(roles) && u.Requirement != ReqOlderSeries }) != nil
}

// Promoted returns the chain as it is after target became master, with the roles denied to servers of an older MySQL series than target.
// oldMaster is the old master's new standing, such as out of rotation, and why the reason.
func (p *Assessment) Promoted(target string, oldMaster Standing, why string) Chain {
	chain := p.Chain
	chain.Servers = slices.Clone(chain.Servers)
	for i, s := range chain.Servers {
		if !p.IsFallback(s.Name) && !p.Older(s.Name, target) {
			continue
		}
		for _, role := range []Role{AsAcker, AsSource} {
			if chain.Servers[i].Barred &^= role; p.BarredUnder(target, s.Name, role) {
				chain.Servers[i].Barred |= role
			}
		}
	}
	return chain.Promoted(target, oldMaster, why)
}

// intendedSource returns the server that the named one should replicate from. That is its usual source, with one exception: a replica of an
// older MySQL series whose applier has stopped replicates from the candidate. Under the master it could receive transactions that it cannot
// pass on, and then could not acknowledge for the next master.
func (p *Assessment) intendedSource(name string) string {
	candidate, ok := p.Chain.At(Candidate)
	s := p.seen[name]
	if !ok || candidate.Standing != In || candidate.Name == name || p.Chain.IsAcker(name) || !p.IsFallback(name) || s.facts == nil {
		return p.Chain.SourceOf(name)
	}
	// An applier that was just started again shows no error for a moment.
	if s.applierFailed() || p.follows(s, candidate) && !s.facts.Executed.Contains(s.facts.Held()) {
		return candidate.Name
	}
	return p.Chain.SourceOf(name)
}

// DowngradeNote returns a warning if promoting target takes the chain back to an older MySQL series, and "" otherwise.
func (f *Fitness) DowngradeNote(target string) string {
	if !f.IsFallback(target) {
		return ""
	}
	return fmt.Sprintf("The master goes back to MySQL %s", mysqlversion.SeriesOf(f.version(target)))
}

// FallbackError describes the applier error of a replica that runs an older MySQL series than the master. It is empty while that replica
// replicates, and for any other server.
func (f *Fitness) FallbackError(name string) string {
	if !f.IsFallback(name) {
		return ""
	}
	e := f.byName(name)
	link := e.facts.Link
	if link == nil || link.SQLError == "" {
		return ""
	}
	return fmt.Sprintf("the way back ended at %s: its MySQL %s does not apply what the master's %s wrote: %s", name,
		mysqlversion.SeriesOf(e.lasting.version), mysqlversion.SeriesOf(e.masterVersion()), link.ApplierFault())
}
