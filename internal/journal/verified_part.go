package journal

import (
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Part is what a limited comparison covers.
type Part struct {
	// Tables are quoted as in SQL. Each brings its triggers and foreign keys, and a view, routine or event of that name.
	Tables []string `json:"tables,omitempty"`
	// Objects is true for all that is not a table.
	Objects bool `json:"objects,omitempty"`
}

// Covers reports whether a comparison of the part would make the finding again, if that still holds.
func (p Part) Covers(f TableFinding) bool {
	if f.Object {
		return p.Objects || slices.Contains(p.Tables, f.Of)
	}
	return slices.Contains(p.Tables, f.Table)
}

// Equal reports whether other, which may be nil, is the same part.
func (p Part) Equal(other *Part) bool {
	return other != nil && p.Objects == other.Objects && slices.Equal(p.Tables, other.Tables)
}

func (p Part) String() string {
	names := slices.Clone(p.Tables)
	if p.Objects {
		names = append(names, "the definitions and accounts")
	}
	return strings.Join(names, ", ")
}

// Named returns the names by which a Part covers the findings. v may be nil.
func (v *Verification) Named() (names []string) {
	if v == nil {
		return nil
	}
	for _, r := range v.Replicas {
		for _, f := range r.Findings {
			names = append(names, f.Table, f.Of)
		}
	}
	return names
}

// Repairable reports whether the replica has findings, and each difference has statements that end it.
func (r ComparedReplica) Repairable() bool {
	return len(r.Findings) > 0 && !slices.ContainsFunc(r.Findings, func(f TableFinding) bool {
		return f.Kind.Proves() == DataDiffers && f.Repair == "" && f.RepairAtMaster == ""
	})
}

// FurtherCause is the finding for a replica that differs, and that may have missed other rows too. No Part covers it, so only a comparison
// of everything lifts the doubt.
var FurtherCause = TableFinding{Table: "all tables", Kind: NotCompared, Detail: "the server may have missed rows since they were compared"}

// applyAmendment stores the comparison of a part, and amends the latest comparison of everything by it. It doubts a replica that differs.
// It lifts a doubt only if that came from a comparison, and the amended one proves all rows equal. A server that awaits its first
// comparison goes on waiting, and the schedule is not moved.
func (s *State) applyAmendment(p *Product, index uint64, c Command) error {
	part := c.Amended.Verification
	if p.VerifiedPart != nil && p.VerifiedPart.Began.Equal(part.Began) { // proposed again after a lost answer
		return nil
	}
	if c.Amended.Asked {
		p.VerifiedPart = &part
	}
	if part.Only != nil { // else it has only a FurtherCause
		s.appendHistory(part.entry(index, c, compared+" in part"))
	}
	if part.Epoch != p.Chain.Epoch {
		return nil
	}
	whole := p.verificationToAmend(part)
	p.Chain.UpdateServers(func(server *topology.Server) {
		i := slices.IndexFunc(part.Replicas, func(r ComparedReplica) bool { return r.Server == server.Name })
		if i < 0 {
			return
		}
		found := part.Replicas[i]
		found.recordUnproved(server, part.Only)
		if found.Result == DataDiffers && server.Doubt != nil && !server.Doubt.Differs { // the new doubt takes the place of that one
			found.Findings = append(slices.Clone(found.Findings), FurtherCause)
		}
		was, amended := whole.amend(found, part.Only)
		if server.Unchecked != "" && server.Unchecked == was.uncheckedTables() && was.Why == "" {
			server.Unchecked = amended.uncheckedTables()
		}
		disproved := was.Result == DataDiffers && found.liftsDoubt() && amended.liftsDoubt()
		switch {
		case found.Result == DataDiffers && !differs(*server):
			server.Doubt = part.doubt(found, c.At)
		case found.Result == DataDiffers:
			doubt := *server.Doubt
			doubt.Surplus = doubt.Surplus || found.Surplus
			server.Doubt = &doubt
		case disproved && differs(*server) && sameDoubt(server.Doubt, c.Amended.Doubts[server.Name]):
			server.Doubt = nil
		}
	})
	former := p.Verification.Difference(p.Chain)
	amends := p.Verification != nil && p.Verification.Epoch == part.Epoch
	if amends || part.Reported().Result() == DataDiffers && (former == nil || !former.FormerMaster) {
		p.Verification = &whole
	}
	return nil
}

// verificationToAmend returns a copy of the latest comparison with the present master, or one that has compared nothing.
func (p *Product) verificationToAmend(part Verification) Verification {
	if p.Verification != nil && p.Verification.Epoch == part.Epoch {
		whole := *p.Verification
		whole.Replicas = slices.Clone(whole.Replicas)
		return whole
	}
	// Began identifies a comparison, and the part may be the beginning of one that goes on.
	return Verification{Epoch: part.Epoch, Master: part.Master, Began: part.Began.Add(-time.Nanosecond), Ended: part.Ended, Only: part.Only}
}

// amend replaces a replica's findings about a part by those that were found now, and returns its old and its new result.
func (v *Verification) amend(found ComparedReplica, part *Part) (was, r ComparedReplica) {
	i := slices.IndexFunc(v.Replicas, func(r ComparedReplica) bool { return r.Server == found.Server })
	if i < 0 {
		i = len(v.Replicas)
		v.Replicas = append(v.Replicas, ComparedReplica{Server: found.Server, Why: "not all of its rows were compared yet"})
	}
	was, r = v.Replicas[i], v.Replicas[i]
	replaces := part != nil && found.isWhole() && was.lists(*part)
	r.Findings = slices.DeleteFunc(slices.Clone(r.Findings), func(f TableFinding) bool {
		return slices.Contains(found.Findings, f) || replaces && part.Covers(f)
	})
	// It differs as all replicas do, unless one of the two comparisons has found a difference that is its own.
	own := found.Result == DataDiffers || r.Result == DataDiffers && r.differingTables() != ""
	r.Findings = append(r.Findings, found.Findings...)
	r.Refilled = r.Refilled && !found.lacksRows()
	slices.SortStableFunc(r.Findings, CompareFindings)
	if replaces && part.Objects {
		r.Omitted = 0
	}
	r.Omitted = max(r.Omitted, found.Omitted)
	r.Result = DataEqual
	if r.Why != "" {
		r.Result = DataUnknown
	}
	for _, f := range r.Findings {
		r.Result = r.Result.And(f.Kind.Proves())
	}
	r.Surplus = r.Result == DataDiffers && (r.Surplus || found.Surplus)
	if r.Result == DataDiffers && !own {
		r.Result = DataDiffersAlike
	}
	v.Replicas[i] = r
	return was, r
}

// isWhole reports whether all was compared that was to be.
func (r ComparedReplica) isWhole() bool {
	return r.Why == "" && !slices.ContainsFunc(r.Findings, func(f TableFinding) bool { return f.Kind == NotCompared })
}

// lists reports whether the omitted findings, if any, keep no doubt or are all in the part. They come last by CompareFindings.
func (r ComparedReplica) lists(part Part) bool {
	if r.Omitted == 0 || len(r.Findings) == 0 {
		return r.Omitted == 0
	}
	last := r.Findings[len(r.Findings)-1]
	return part.Objects && last.Object && last.Kind != NotCompared || !last.keepsDoubt() && last.Kind != Recreated
}
