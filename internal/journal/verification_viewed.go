package journal

import "slices"

// WithoutContents returns a copy for people who may not read the data. Its findings only name a table or object, and how that differs: all
// else may hold rows' keys, or the text of a program or a definition. It is nil for nil.
func (v *Verification) WithoutContents() *Verification {
	if v == nil {
		return nil
	}
	out := *v
	out.Replicas = slices.Clone(v.Replicas)
	for i, r := range v.Replicas {
		out.Replicas[i].Findings = nil
		for _, f := range r.Findings {
			named := TableFinding{Table: f.Table, Kind: f.Kind, Object: f.Object, Of: f.Of, Matters: f.Matters}
			if !slices.Contains(out.Replicas[i].Findings, named) {
				out.Replicas[i].Findings = append(out.Replicas[i].Findings, named)
			}
		}
	}
	return &out
}
