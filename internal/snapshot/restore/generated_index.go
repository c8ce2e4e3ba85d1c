package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// keptGeneratedIndex returns a note and true if the table of d differs between the restored schema (have) and the source's (want) only by
// indexes that MySQL generated for foreign keys. The source drops such an index when a later one covers it. A restored table keeps it,
// because no definition shows that it was generated, and the later index may get another name.
func keptGeneratedIndex(d Difference, want, have snapshot.Schema) (note snapshot.Note, only bool) {
	source, restored := findTable(d.id, want), findTable(d.id, have)
	if d.kind != kindTable || source.Create == "" || restored.Create == "" {
		return note, false
	}
	var columns []string // of each foreign key, as an index lists them
	for _, key := range cascade.KeysOf(d.id, source.Create) {
		columns = append(columns, "("+sqltext.Identifiers(key.Columns, ","))
	}
	source, wanted := cutIndexes(source, columns)
	restored, had := cutIndexes(restored, columns)
	kept := len(had) - len(wanted)
	for _, list := range columns {
		if at := slices.Index(had, list+")"); at >= 0 && len(had) > len(wanted) && !slices.Contains(wanted, list+")") {
			had = slices.Delete(had, at, at+1)
		}
	}
	alone := func(t snapshot.Table) snapshot.Schema { return snapshot.Schema{Tables: []snapshot.Table{t}} }
	if kept < 0 || !slices.Equal(had, wanted) || len(compareDefinitions(alone(source), alone(restored), true)) > 0 {
		return note, false
	}
	return snapshot.Note{Text: fmt.Sprintf("table %s keeps an index that MySQL made for a foreign key, and that a later index has replaced "+
		"at the source. The later one may have another name here", d.id)}, true
}

// cutIndexes removes from a table's definition the plain indexes that begin with one of the given column lists. It returns the remaining
// table, and the removed indexes, sorted and without their names.
func cutIndexes(t snapshot.Table, columns []string) (rest snapshot.Table, indexes []string) {
	lines := slices.DeleteFunc(strings.Split(t.Create, "\n"), func(line string) bool {
		head := sqltext.Head(line, sqltext.Mode{}, 3)
		if len(head) < 3 || !head[0].Is("KEY") {
			return false
		}
		index := strings.TrimSuffix(line[head[2].At:], ",")
		begins := slices.ContainsFunc(columns, func(list string) bool { return strings.HasPrefix(index, list) })
		if begins {
			indexes = append(indexes, index)
		}
		return begins
	})
	t.Create = strings.Join(lines, "\n")
	slices.Sort(indexes)
	return t, indexes
}
