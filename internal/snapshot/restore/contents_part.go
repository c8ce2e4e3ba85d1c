package restore

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Part returns the contents limited to the given tables, with their triggers, and the given whole databases. It fails if the snapshot lacks
// one of them.
func (c Contents) Part(tables []snapshot.TableID, databases []string) (Contents, error) {
	part := Selection{Tables: tables, Databases: databases}.Folded(c.Job.Schema.Settings)
	if h := c.choice.History; h != nil && !h.GTIDs.Empty() {
		return c, fmt.Errorf("snapshot %s is damaged, and a part is exported without the binary log: export everything, or the older "+
			"state with --snapshot %s", c.choice.skippedID, c.choice.Manifest.ID)
	}
	c.part = part
	if err := part.filterJob(&c.Job); err != nil {
		return c, err
	}
	c.Job.Schema.Objects = slices.DeleteFunc(c.Job.Schema.Objects, func(o snapshot.Object) bool {
		return !part.Has(snapshot.TableID{Database: o.Database, Name: triggerTable(o)})
	})
	return c, nil
}

// triggerTable returns the name of a trigger's table, or "" for other objects.
func triggerTable(o snapshot.Object) string {
	if _, table, found := sqltext.TriggerNames(o.Create); found && o.Kind == "trigger" {
		return table.Name()
	}
	return ""
}
