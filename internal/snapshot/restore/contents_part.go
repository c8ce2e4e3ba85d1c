package restore

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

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

// triggerTablePattern finds the table in a trigger's statement, whose head the server writes itself.
var triggerTablePattern = regexp.MustCompile(
	"(?s) (?:BEFORE|AFTER) (?:INSERT|UPDATE|DELETE) ON (`(?:[^`]|``)+`|\"(?:[^\"]|\"\")+\") FOR EACH ROW")

// triggerTable returns the name of a trigger's table, or "" for other objects.
func triggerTable(o snapshot.Object) string {
	m := triggerTablePattern.FindStringSubmatch(o.Create)
	if o.Kind != "trigger" || m == nil {
		return ""
	}
	quote := m[1][:1]
	return strings.ReplaceAll(m[1][1:len(m[1])-1], quote+quote, quote)
}
