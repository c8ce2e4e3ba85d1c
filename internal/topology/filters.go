package topology

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// FilteredLogError reports that a binary log may hide a data change. A replica applies the rows that binlog_do_db or
// binlog_ignore_db leaves out, and logs an empty transaction in their place.
type FilteredLogError struct {
	// Set holds the replicated transactions that are empty in the log. If the log shows a change, it holds all that were asked for.
	Set     gtidset.Set
	Filters []string
}

// Error names the transactions and the filters.
func (e *FilteredLogError) Error() string {
	return fmt.Sprintf("%s, which may have rows that the binary log leaves out (%s)", e.Set, joinNames(e.Filters))
}

// filters returns the replication filters that can drop data, except binary log filters and settings, which other requirements cover.
func (f *Facts) filters() []string {
	return slices.DeleteFunc(without(f.Partial, f.Unlogged), func(entry string) bool {
		name, _, _ := strings.Cut(entry, " ")
		_, isSetting := f.Settings[name]
		return isSetting || IgnoresNoData(entry)
	})
}

// logFilters returns the filters of the binary log that can leave data out.
func (f *Facts) logFilters() []string {
	return slices.DeleteFunc(slices.Clone(f.Unlogged), IgnoresNoData)
}

// Savable returns the transactions of set that the server's binary log holds whole. A filter may have left rows out of any of them.
func (s Server) Savable(f Facts, set gtidset.Set) gtidset.Set {
	if len(f.logFilters()) > 0 {
		return gtidset.Set{}
	}
	return set.Minus(f.Purged).Minus(s.Errants().Filtered())
}

// whyUnsavable says why Savable leaves transactions out. The subject of the phrase is the binary log.
func (s Server) whyUnsavable(f Facts) string {
	if filters := f.logFilters(); len(filters) > 0 {
		return "may lack their rows (" + joinNames(filters) + ")"
	}
	if !s.Errants().Filtered().Empty() {
		return "had a filter, and may lack their rows"
	}
	return "lacks them"
}

// FilteredSurplus returns the surplus of a fenced site's master that has a binary log filter, unless it is in Server.Filtered already.
func (p *Assessment) FilteredSurplus() gtidset.Set {
	if !p.Chain.HasRole(SiteFenced) || !p.Fails(p.master.Name, ReqBinlogFilters) {
		return gtidset.Set{}
	}
	return p.Chain.Site.Errants().WithRows().Union(p.SurplusAt(p.master.Name)).Minus(p.master.Errants().Filtered())
}

// IgnoresNoData reports whether a filter, given as "name = rule,rule", ignores only performance_schema, sys or information_schema. The
// schema mysql is data: it holds the accounts.
func IgnoresNoData(filter string) bool {
	name, rules, _ := strings.Cut(filter, " = ")
	ofTables := name == "replicate_ignore_table" || name == "replicate_wild_ignore_table"
	if !ofTables && name != "binlog_ignore_db" && name != "replicate_ignore_db" {
		return false
	}
	for schema := range strings.SplitSeq(rules, ",") {
		if ofTables {
			schema, _, _ = strings.Cut(strings.ReplaceAll(schema, `\_`, "_"), ".")
		}
		if schema != "performance_schema" && schema != "sys" && !strings.EqualFold(schema, "information_schema") {
			return false
		}
	}
	return true
}
