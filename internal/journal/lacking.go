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
	var from topology.Server
	if i := slices.IndexFunc(chain.Servers, func(s topology.Server) bool { return s.Addr() == donor }); i >= 0 {
		from = chain.Servers[i]
	}
	if inherited := v.rowOf(from.Name); inherited.stillDiffersAlike() {
		inherited.Server = name
		return v.withRow(inherited)
	}
	own := v.rowOf(name)
	own.Refilled = v.hasMastersData(from)
	return v.withRow(own)
}

// rowOf returns the result of the named server. That of one which was not there is unknown.
func (v *Verification) rowOf(name string) ComparedReplica {
	if i := slices.IndexFunc(v.Replicas, func(r ComparedReplica) bool { return r.Server == name }); i >= 0 {
		return v.Replicas[i]
	}
	return ComparedReplica{Server: name, Result: DataUnknown, Why: "it has come since", Away: true}
}

// withRow returns a copy in which a server has this result.
func (v *Verification) withRow(row ComparedReplica) *Verification {
	after := *v
	after.Replicas = slices.Clone(v.Replicas)
	if i := slices.IndexFunc(v.Replicas, func(r ComparedReplica) bool { return r.Server == row.Server }); i >= 0 {
		after.Replicas[i] = row
	} else {
		after.Replicas = append(after.Replicas, row)
	}
	return &after
}

func (r ComparedReplica) stillDiffersAlike() bool { return r.Result == DataDiffersAlike && !r.Refilled }

// hasMastersData reports whether a server is known to have the data of the master that was compared.
func (v *Verification) hasMastersData(s topology.Server) bool {
	if s.Name == v.Master {
		return true
	}
	row := v.rowOf(s.Name)
	found := row.Refilled || row.Result == DataEqual
	return found && s.Doubt == nil && !s.Uncompared
}

// carryDifferenceOver runs after the promotion of heir, which begins an epoch. If the heir has the data of former, the master before it,
// then the replicas that differed from that one differ from it too. If it is not known whose data the heir has, they are compared again.
func (p *Product) carryDifferenceOver(former string, heir topology.Server) {
	v := p.Verification
	if v.Difference(p.Chain) == nil || v.Master != former {
		return
	}
	switch {
	case v.hasMastersData(heir):
		after := v.withRow(ComparedReplica{Server: former, Result: DataEqual})
		after.Replicas = slices.DeleteFunc(after.Replicas, func(r ComparedReplica) bool { return r.Server == heir.Name })
		after.Master, after.Epoch = heir.Name, p.Chain.Epoch
		p.Verification = after
	case !v.rowOf(heir.Name).stillDiffersAlike():
		p.Chain.UpdateServers(func(s *topology.Server) { s.Uncompared = s.Uncompared || v.rowOf(s.Name).stillDiffersAlike() })
	}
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
