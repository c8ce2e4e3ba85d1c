package changes

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// replaceDetector detects, in a replica's binary log, a REPLACE that cascaded there but not at its source: MySQL 9.7 logs REPLACE as a
// delete and an insert, and an applier cascades the delete. The pattern within one statement is a cascade, the parent's delete, and an
// insert with the same referenced values.
type replaceDetector struct {
	cascaded bool     // the previous event came from a foreign key cascade
	deleted  [][]byte // the encoded rows whose deletion cascaded, since the last insertion
}

// maxIndexes is MySQL's limit on indexes per table. REPLACE deletes at most one row for each before it inserts.
const maxIndexes = 64

// detectReplace checks a rows event for a REPLACE that cascaded. Only the event's first row can follow a cascade or a delete.
func (g *collector) detectReplace(e *replication.RowsEvent, images []byte) {
	r := &g.replacements
	follows := r.cascaded
	r.cascaded = e.Flags&cascadesAreLogged != 0 && e.Flags&noForeignKeyChecks != 0
	switch table := g.tables[tableIDOf(e.Table)]; {
	case r.cascaded || table == nil:
	case follows && e.Type() == replication.EnumRowsEventTypeDelete:
		r.deleted = append(r.deleted[max(0, len(r.deleted)-maxIndexes):], g.firstRow(table, e, images))
	case len(r.deleted) > 0 && e.Type() == replication.EnumRowsEventTypeInsert:
		g.warnOfCascadedReplace(table, g.firstRow(table, e, images))
		r.deleted = nil
	}
	if e.Flags&endsStatement != 0 {
		*r = replaceDetector{}
	}
}

// firstRow returns the first row of an event, or nil if the log does not have all its columns.
func (g *collector) firstRow(table *snapshot.Table, e *replication.RowsEvent, images []byte) []byte {
	l, err := g.decoderFor(table, e)
	if err != nil {
		return nil
	}
	row, _, err := l.next(nil, images, e.ColumnBitmap1)
	if err != nil {
		return nil
	}
	return row
}

// warnOfCascadedReplace warns of each child table that may differ from the master's, because a REPLACE of the inserted row cascaded to it.
func (g *collector) warnOfCascadedReplace(parent *snapshot.Table, inserted []byte) {
	for _, key := range g.cascades.graph[parent.ID().Lower()] {
		isAgain := func(deleted []byte) bool { return equalInColumns(key.ParentColumns, parent, deleted, inserted) }
		if !key.OnDelete.ChangesRows() || !slices.ContainsFunc(g.replacements.deleted, isAgain) {
			continue
		}
		warning := fmt.Sprintf("table %s may differ from the master's, in this snapshot and in later ones: a REPLACE in %s cascaded "+
			"to it at this server. MySQL 9.7 does that at replicas and not at their source. Compare the servers with "+
			"\"failoverd verify\". INSERT … ON DUPLICATE KEY UPDATE avoids it", g.cascades.tables[key.Child][0].ID(), parent.ID())
		if !slices.Contains(g.changed.Warnings, warning) {
			g.changed.Warnings = append(g.changed.Warnings, warning)
		}
	}
}

// equalInColumns reports whether two encoded rows of t have the same values in these columns. An unknown (nil) row counts as equal.
func equalInColumns(columns []string, t *snapshot.Table, a, b []byte) bool {
	if a == nil || b == nil {
		return true
	}
	ofA, errA := snapshot.SplitRow(a, t.Wires(), nil)
	ofB, errB := snapshot.SplitRow(b, t.Wires(), nil)
	for i, c := range t.Columns {
		named := slices.ContainsFunc(columns, func(name string) bool { return strings.EqualFold(name, c.Name) })
		if errA == nil && errB == nil && named && !bytes.Equal(ofA[i], ofB[i]) {
			return false
		}
	}
	return true
}
