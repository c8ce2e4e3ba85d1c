package journal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Verification is one comparison of the replicas' data with the master's.
type Verification struct {
	Epoch  uint64 `json:"epoch"`
	Master string `json:"master"`
	// Began also identifies this comparison within the product. Began and Ended are by the leader's clock.
	Began time.Time `json:"began"`
	Ended time.Time `json:"ended"`
	// Tables and Rows count what was read at the master.
	Tables int   `json:"tables"`
	Rows   int64 `json:"rows"`
	// Stopped is the reason why the comparison ended early, or empty if it finished.
	Stopped  string            `json:"stopped,omitempty"`
	Replicas []ComparedReplica `json:"replicas"`
	// Only is the part that was compared, or nil for everything.
	Only *Part `json:"only,omitempty"`
}

// Equality is the result of comparing a replica's data with the master's. Its values are stored: append, never rename.
type Equality string

// The results of a comparison. DataEqual requires that all data was compared. DataDiffers applies even if some data was not.
const (
	DataEqual   Equality = "equal"
	DataDiffers Equality = "differs"
	DataUnknown Equality = "unknown"
	// DataDiffersAlike means that all replicas differ from the master in the same way. No version of failoverd changes a server because of
	// it. The API shows it as DataDiffers.
	DataDiffersAlike Equality = "differs-alike"
)

// ComparedReplica is the result of comparing one replica's data with the master's.
type ComparedReplica struct {
	Server string   `json:"server"`
	Result Equality `json:"result"`
	// Why is the reason why the server could not be compared in full, if that reason is not about one table.
	Why      string         `json:"why,omitempty"`
	Findings []TableFinding `json:"findings,omitempty"`
	// Omitted is the number of further findings that were left out.
	Omitted int `json:"omitted,omitempty"`
	// Surplus is true if a table that differs has rows that the master lacks, or may have some. A former master that differs may, if
	// its successor was not known to have its data.
	Surplus bool `json:"surplus,omitempty"`
	// Away is true if it awaited a comparison, but was down or did not replicate when this one began.
	Away bool `json:"away,omitempty"`
	// Refilled is true if a clone has given it the master's rows since.
	Refilled bool `json:"refilled,omitempty"`
}

// TableFinding describes one way in which a replica's table or object differs from the master's, or why it could not be compared.
type TableFinding struct {
	// Table is quoted as in SQL. For an Object, it is the kind and the name.
	Table string      `json:"table"`
	Kind  FindingKind `json:"kind"`
	// Key names the key columns. First and Last are the key values at the two ends of a range of rows. Those two rows differ, and rows between
	// them may differ. All three are empty if the finding is about the whole table.
	Key    string `json:"key,omitempty"`
	First  string `json:"first,omitempty"`
	Last   string `json:"last,omitempty"`
	Detail string `json:"detail,omitempty"`
	// Object is true if the finding is about no table, but about a routine or an account for example. Of is the name by which a Part
	// includes it: its table's, or its own.
	Object bool   `json:"object,omitempty"`
	Of     string `json:"of,omitempty"`
	// Matters is true for an Unproved object with which the application may get other answers, such as a password.
	Matters bool `json:"matters,omitempty"`
	// RepairAtMaster and then Repair, at the replica and without its binary log, end the difference. They are input for the mysql client.
	Repair         string `json:"repairAtReplica,omitempty"`
	RepairAtMaster string `json:"repairAtMaster,omitempty"`
}

// FindingKind says how a replica's table differs from the master's. Its values are stored: append, never rename.
type FindingKind string

// The kinds of finding.
const (
	RowsDiffer        FindingKind = "rows-differ"
	RowsMissing       FindingKind = "rows-missing"
	RowsExtra         FindingKind = "rows-extra"
	TableMissing      FindingKind = "table-missing"
	TableExtra        FindingKind = "table-extra"
	DefinitionDiffers FindingKind = "definition-differs"
	IndexesDiffer     FindingKind = "indexes-differ" // indexes that are not unique, which hold no data of their own
	NotCompared       FindingKind = "not-compared"
	ObjectMissing     FindingKind = "missing"
	ObjectExtra       FindingKind = "extra"
	Harmless          FindingKind = "harmless"  // a difference that no application would notice after a promotion
	Recreated         FindingKind = "recreated" // an equal object that the repair of another one must make again
	Unproved          FindingKind = "unproved"  // an object that cannot be compared, and that no further comparison would settle
)

// Proves returns what a finding of this kind means for the replica's data: equal, different or unknown.
func (k FindingKind) Proves() Equality {
	switch k {
	case IndexesDiffer, Harmless, Recreated:
		return DataEqual
	case NotCompared, Unproved:
		return DataUnknown
	}
	return DataDiffers
}

// CompareFindings orders findings by their weight, for only the first are kept. It leaves the repairs of objects in their order.
func CompareFindings(a, b TableFinding) int { return cmp.Compare(a.rank(), b.rank()) }

func (f TableFinding) rank() int {
	switch {
	case f.Kind == NotCompared:
		return 1
	case f.Kind == Unproved:
		return 3
	case f.Kind == Harmless || f.Kind == IndexesDiffer:
		return 4
	case f.Object:
		return 2
	}
	return 0
}

// keepsDoubt reports whether the finding keeps a doubt from being lifted. What is only unproved does not: the account of an upgraded site
// may not read triggers, and its servers would stay barred.
func (f TableFinding) keepsDoubt() bool { return f.Kind.Proves() != DataEqual && f.Kind != Unproved }

// liftsDoubt reports whether all rows of the replica were compared, and nothing differs.
func (r ComparedReplica) liftsDoubt() bool {
	unproved := r.Result == DataUnknown && r.Why == "" && len(r.Findings) > 0 && !slices.ContainsFunc(r.Findings, TableFinding.keepsDoubt)
	return r.Result == DataEqual || unproved
}

// And combines two comparison results: a difference outranks unknown, and unknown outranks equal.
func (e Equality) And(other Equality) Equality {
	if e == DataEqual || other == DataDiffers {
		return other
	}
	return e
}

func (f TableFinding) String() string {
	text := f.Table + ": " + strings.ReplaceAll(string(f.Kind), "-", " ")
	switch {
	case f.First != f.Last:
		text += fmt.Sprintf(", %s from %s to %s", f.Key, f.First, f.Last)
	case f.Key != "":
		text += fmt.Sprintf(", %s = %s", f.Key, f.First)
	}
	if f.Detail != "" {
		text += ": " + f.Detail
	}
	return text
}

// Result returns the combined result of the data comparison over all replicas.
func (v Verification) Result() Equality {
	result := DataEqual
	if v.Stopped != "" || len(v.Replicas) == 0 {
		result = DataUnknown
	}
	for _, r := range v.Replicas {
		result = result.And(r.Result)
	}
	return result
}

// Reported returns a copy for the API, in which "all replicas differ in the same way" is shown as plain DataDiffers. It is nil for nil.
func (v *Verification) Reported() *Verification {
	if v == nil {
		return nil
	}
	out := *v
	out.Replicas = slices.Clone(v.Replicas)
	for i, r := range out.Replicas {
		if r.Result == DataDiffersAlike {
			out.Replicas[i].Result = DataDiffers
		}
	}
	return &out
}

// Difference describes the case that all replicas differ from the master in the same way, and is nil otherwise. After a promotion, the
// result names the former master as the server that differs. It is nil once that server has left the chain.
func (v *Verification) Difference(chain topology.Chain) (d *topology.Difference) {
	if v == nil {
		return nil
	}
	if _, member := chain.Server(v.Master); !member {
		return nil
	}
	for _, r := range v.Replicas {
		if r.Result != DataDiffersAlike {
			continue
		}
		if d == nil {
			d = &topology.Difference{Where: r.differingTables()}
		}
		d.Replicas, d.Surplus = append(d.Replicas, r.Server), d.Surplus || r.hasSurplus()
		if r.lacksRows() && v.Master == chain.Master() {
			d.Lacking = append(d.Lacking, r.Server)
		}
	}
	if d != nil && v.Master != chain.Master() {
		d.Replicas, d.FormerMaster = []string{v.Master}, true
	}
	return d
}

// Keeping returns a copy of v. For each replica that v has not compared in full, the copy also has what an earlier comparison found only at
// the same master.
func (v Verification) Keeping(earlier *Verification) *Verification {
	if earlier == nil || earlier.Master != v.Master {
		return &v
	}
	v.Replicas = slices.Clone(v.Replicas)
	for i, now := range v.Replicas {
		for _, was := range earlier.Replicas {
			unsettled := v.Stopped != "" || (now.Why != "" && !was.Refilled)
			if unsettled && was.Server == now.Server && was.Result == DataDiffersAlike && now.Result != DataDiffers {
				v.Replicas[i].Refilled = was.Refilled && now.Result != DataDiffersAlike
				further := slices.DeleteFunc(slices.Clone(now.Findings), func(f TableFinding) bool { return slices.Contains(was.Findings, f) })
				v.Replicas[i].Result, v.Replicas[i].Findings = DataDiffersAlike, slices.Concat(was.Findings, further)
			}
		}
	}
	return &v
}

// Summary describes the data comparison in one line, without key values.
func (v Verification) Summary() string {
	var parts []string
	for _, r := range v.Replicas {
		parts = append(parts, r.Server+" "+string(r.Result)+r.differingTables())
	}
	if v.Only != nil {
		parts = append(parts, "compared only "+v.Only.String())
	}
	if v.Stopped != "" {
		parts = append(parts, "stopped early: "+v.Stopped)
	}
	return strings.Join(parts, "; ")
}

// differingTables returns " in " and the first tables that differ, for use in a sentence, or "" if none does.
func (r ComparedReplica) differingTables() string { return r.tablesThatProve(DataDiffers) }

// hasSurplus reports whether the replica was found with rows or tables that the master lacks, or has findings that were left out.
func (r ComparedReplica) hasSurplus() bool {
	extra := func(f TableFinding) bool { return f.Kind == RowsExtra || f.Kind == TableExtra } // 0.7.0 has not set Surplus
	return r.Surplus || r.Omitted > 0 || slices.ContainsFunc(r.Findings, extra)
}

// uncheckedTables is the same for the tables that could not be compared.
func (r ComparedReplica) uncheckedTables() string { return r.tablesThatProve(DataUnknown) }

func (r ComparedReplica) tablesThatProve(result Equality) string {
	const named = 3
	var tables []string
	for _, f := range r.Findings {
		if f.Kind.Proves() == result && f.keepsDoubt() && !slices.Contains(tables, f.Table) {
			tables = append(tables, f.Table)
		}
	}
	switch {
	case len(tables) == 0:
		return ""
	case len(tables) > named:
		return " in " + strings.Join(tables[:named], ", ") + " and more"
	}
	return " in " + strings.Join(tables, ", ")
}
