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
	whole := slices.ContainsFunc(chain.Servers, func(s topology.Server) bool {
		return s.Addr() == donor && !s.Uncompared && !slices.Contains(d.Lacking, s.Name)
	})
	after := *v
	after.Replicas = slices.Clone(v.Replicas)
	for i, r := range after.Replicas {
		if r.Server == name {
			after.Replicas[i].Refilled = whole
		}
	}
	return &after
}
