package topology

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// olderSeries reports whether version a is of an earlier MySQL series than b; both are results of VERSION(). It runs at every tick, so it
// is quick for the usual case of equal versions.
func olderSeries(a, b string) bool {
	return a != b && mysqlversion.Parse(a).OlderSeries(mysqlversion.Parse(b))
}

// version returns what the named server ran when it was last seen, empty if it never was.
func (f *Fitness) version(name string) string {
	if e := f.byName(name); e != nil {
		return e.lasting.version
	}
	return ""
}

// newestVersion returns a version of the newest MySQL series that any server of the chain runs.
func (f *Fitness) newestVersion() (newest string) {
	for i := range f.servers {
		if version := f.servers[i].lasting.version; newest == "" || olderSeries(newest, version) {
			newest = version
		}
	}
	return newest
}

// Older reports whether the named server runs an older series of MySQL than source: its applier may stop at a statement that it does not
// know.
func (f *Fitness) Older(name, source string) bool {
	return olderSeries(f.version(name), f.version(source))
}

// wouldStrand reports whether promoting the server heir would put replicas under a master of a newer MySQL series, which they are not under
// now.
func (p *Assessment) wouldStrand(heir string) bool {
	return slices.ContainsFunc(p.Chain.Servers, func(s Server) bool {
		return p.Older(s.Name, heir) && !p.IsFallback(s.Name)
	})
}

// Stranded names, in a sentence, the servers that run an older MySQL than master, the server to be promoted; empty when there are none.
func (p *Assessment) Stranded(master string) string {
	var old []string
	for _, s := range p.Chain.Servers {
		if p.Older(s.Name, master) {
			old = append(old, fmt.Sprintf("%s (MySQL %s)", s.Name, p.version(s.Name)))
		}
	}
	if len(old) == 0 {
		return ""
	}
	return fmt.Sprintf("%s cannot rely on replicating from %s (MySQL %s), which is newer. Such a server is a fallback: "+
		"it is a way back until a statement stops its applier", joinNames(old), master, p.version(master))
}

// VersionMix describes which MySQL series runs on which servers. It is empty if all run the same.
func (f *Fitness) VersionMix() string {
	newest, groups := "", []string{}
	servers := slices.Clone(f.chain.Servers)
	if !slices.ContainsFunc(servers, func(s Server) bool { return f.AwaitsUpgrade(s.Name) }) {
		return ""
	}
	slices.SortStableFunc(servers, func(a, b Server) int {
		return mysqlversion.SeriesOf(f.version(a.Name)).Compare(mysqlversion.SeriesOf(f.version(b.Name)))
	})
	for _, s := range servers {
		switch version := f.version(s.Name); {
		case version == "":
		case newest == "" || olderSeries(newest, version):
			groups, newest = append(groups, fmt.Sprintf("MySQL %s at %s", mysqlversion.SeriesOf(version), s.Name)), version
		default:
			groups[len(groups)-1] += ", " + s.Name
		}
	}
	return strings.Join(groups, "; ")
}

// AwaitsUpgrade reports whether some server of the chain runs a newer series than the named one.
func (f *Fitness) AwaitsUpgrade(name string) bool {
	return olderSeries(f.version(name), f.newestVersion())
}

// NoDonorOfItsVersion returns a sentence if the named server cannot be rebuilt because no clone donor has a compatible MySQL version, and
// "" otherwise.
func (f *Fitness) NoDonorOfItsVersion(name string) string {
	ours, master := f.version(name), f.master.version
	if ours == "" || master == "" || ours == master || slices.ContainsFunc(f.chain.Servers, func(s Server) bool {
		return s.Name != name && s.Standing == In && mysqlversion.Parse(f.version(s.Name)).ClonesWith(mysqlversion.Parse(ours))
	}) {
		return ""
	}
	return fmt.Sprintf("%s runs MySQL %s, which CLONE can fill from no server in rotation: install the master's %s there first", name, ours,
		master)
}
