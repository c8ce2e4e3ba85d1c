package topology

import (
	"slices"
	"strings"
)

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
