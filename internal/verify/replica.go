package verify

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
)

// Replica is one server that is compared with the master, and what was found there.
type Replica struct {
	name     string
	server   Server
	failed   error                           // why it is not compared any further
	findings map[Name][]journal.TableFinding // the differences from the master, by table
	// void returns why everything read from it has become invalid, or nil.
	void func() error
	// objects are the findings about all that is not a table, and look is the work towards them.
	objects []journal.TableFinding
	look    objectLook
	// wasMaster is true for the former master, if its successor was not known to have its data.
	wasMaster bool
	// applierFailed is true if its applier had an error at the start.
	applierFailed bool
	waited        time.Duration // for it to catch up, beyond the timeout

	// These fields are about the table being compared.
	skips       bool                // the table's remaining rows are not compared
	lastRowDiff journal.FindingKind // how the last row of the previous chunk differs, empty when it does not
}

// Limits on the differences that a comparison reports, because its result is kept in the journal, failoverd's replicated log.
const (
	findingsPerTable  = 20
	findingsPerServer = 100
)

// NewReplica returns a replica for one Comparison.
func NewReplica(name string, server Server) *Replica {
	return &Replica{name: name, server: server, findings: map[Name][]journal.TableFinding{}, void: func() error { return nil }}
}

// Result returns the comparison's result for this replica. If incomplete is not nil, it is why the replica cannot be reported as equal.
func (r *Replica) Result(incomplete error) journal.ComparedReplica {
	out := journal.ComparedReplica{Server: r.name, Result: journal.DataEqual}
	for _, err := range []error{incomplete, r.failed} {
		if err != nil {
			out.Result, out.Why = journal.DataUnknown, err.Error()
		}
	}
	for _, name := range sortedNames(r.findings) {
		out.Findings = append(out.Findings, r.findings[name]...)
		out.Surplus = out.Surplus || mayHaveSurplus(r.findings[name])
	}
	out.Findings = append(out.Findings, r.objects...)
	slices.SortStableFunc(out.Findings, journal.CompareFindings)
	for _, f := range out.Findings {
		out.Result = out.Result.And(f.Kind.Proves())
	}
	out.Surplus = out.Surplus || r.wasMaster && out.Result == journal.DataDiffers
	out.Omitted = max(0, len(out.Findings)-findingsPerServer)
	out.Findings = out.Findings[:len(out.Findings)-out.Omitted]
	return out
}

// mayHaveSurplus reports whether the findings of a table show rows that the master lacks, or a difference that may hide some.
func mayHaveSurplus(found []journal.TableFinding) bool {
	differs := slices.ContainsFunc(found, func(f journal.TableFinding) bool { return f.Kind.Proves() == journal.DataDiffers })
	return differs && slices.ContainsFunc(found, func(f journal.TableFinding) bool {
		byKey := f.Kind == journal.RowsMissing || f.Kind == journal.RowsDiffer && f.Key != ""
		return !byKey && f.Kind != journal.TableMissing && f.Kind != journal.IndexesDiffer
	})
}

// beginTable forgets the earlier findings for a table, before it is compared.
func (r *Replica) beginTable(name Name) {
	delete(r.findings, name)
	r.skips, r.lastRowDiff = false, ""
}

// comparesRows reports whether the rows of the current table are still being compared.
func (r *Replica) comparesRows() bool { return r.failed == nil && !r.skips }

// skip marks the rest of the current table as not compared, unless err is nil.
func (r *Replica) skip(name Name, err error) {
	if err != nil && r.comparesRows() {
		r.findings[name], r.skips = append(r.findings[name], notCompared(name, err)), true
	}
}

// addDifference records a range of differing rows. It extends the latest range of that kind if joins is true (the two are adjacent) or the
// table has too many findings.
func (r *Replica) addDifference(t Table, kind journal.FindingKind, first, last Key, joins bool) {
	found := r.findings[t.Name]
	for i, f := range slices.Backward(found) {
		if f.Kind == kind && (joins || len(found) >= findingsPerTable) {
			found[i].Last = last.String()
			return
		}
	}
	r.findings[t.Name] = append(found,
		journal.TableFinding{Table: t.Name.String(), Kind: kind, Key: t.keyNames(), First: first.String(), Last: last.String()})
}

// notCompared returns the report entry for a table that could not be compared because of err.
func notCompared(name Name, err error) journal.TableFinding {
	return journal.TableFinding{Table: name.String(), Kind: journal.NotCompared, Detail: err.Error()}
}
