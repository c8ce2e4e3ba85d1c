package journal

import (
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
)

// lacksRows reports whether the replica was found without rows that the master has, and was not given them since. Other definitions,
// accounts or more rows are not worth an outage.
func (r ComparedReplica) lacksRows() bool {
	return !r.Refilled && slices.ContainsFunc(r.Findings, func(f TableFinding) bool {
		return f.Kind == RowsMissing || f.Kind == RowsDiffer || f.Kind == TableMissing
	})
}

// afterClone returns the comparison as it holds once the named server was cloned from the one at the address donor. v may be nil.
func (v *Verification) afterClone(chain topology.Chain, name, donor string) *Verification {
	d := v.Difference(chain)
	if d == nil || d.FormerMaster {
		return v
	}
	from := slices.IndexFunc(chain.Servers, func(s topology.Server) bool { return s.Addr() == donor })
	after := *v
	after.Replicas = slices.Clone(v.Replicas)
	if from >= 0 && after.inherit(name, chain.Servers[from].Name) {
		return &after
	}
	for i, r := range after.Replicas {
		if r.Server == name {
			after.Replicas[i].Refilled = from >= 0 && !chain.Servers[from].Uncompared
		}
	}
	return &after
}

// inherit gives a clone the result of its donor, if that still differs as all replicas did. It reports whether it has.
func (v *Verification) inherit(clone, donor string) bool {
	i := slices.IndexFunc(v.Replicas, func(r ComparedReplica) bool { return r.Server == donor })
	if i < 0 || v.Replicas[i].Result != DataDiffersAlike || v.Replicas[i].Refilled {
		return false
	}
	inherited := v.Replicas[i]
	inherited.Server = clone
	if at := slices.IndexFunc(v.Replicas, func(r ComparedReplica) bool { return r.Server == clone }); at >= 0 {
		v.Replicas[at] = inherited
	} else {
		v.Replicas = append(v.Replicas, inherited)
	}
	return true
}

// recordRestore records that the named server was filled from a backup. While the replicas are known to differ from the master, a backup
// may be of their data. So the server counts as a clone of the dump slave, and awaits a comparison.
func (p *Product) recordRestore(name string) {
	if p.Verification.Difference(p.Chain) == nil {
		return
	}
	if dump, ok := p.Chain.At(topology.Dump); ok {
		p.Verification = p.Verification.afterClone(p.Chain, name, dump.Addr())
	}
	p.Chain.UpdateServers(func(s *topology.Server) { s.Uncompared = s.Uncompared || s.Name == name })
}
