package restore

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// Part returns the contents with only these tables and their triggers, and these databases with all that is in them. It
// fails if the snapshot lacks one.
func (c Contents) Part(tables []snapshot.TableID, databases []string) (Contents, error) {
	all := c.Job.Schema
	for _, id := range tables {
		if !slices.ContainsFunc(all.Tables, func(t snapshot.Table) bool { return t.ID() == id }) {
			return c, fmt.Errorf("snapshot %s holds no table %q", c.Job.ID, id)
		}
	}
	for _, name := range databases {
		if !slices.ContainsFunc(all.Databases, func(d snapshot.Database) bool { return d.Name == name }) {
			return c, fmt.Errorf("snapshot %s holds no database %q", c.Job.ID, name)
		}
	}
	wanted := func(id snapshot.TableID) bool {
		return slices.Contains(databases, id.Database) || slices.Contains(tables, id)
	}
	c.Job.Single, c.Job.Schema = true, snapshot.Schema{Settings: all.Settings,
		Databases: slices.DeleteFunc(slices.Clone(all.Databases), func(d snapshot.Database) bool {
			return !slices.Contains(databases, d.Name) &&
				!slices.ContainsFunc(tables, func(id snapshot.TableID) bool { return id.Database == d.Name })
		}),
		Tables: slices.DeleteFunc(slices.Clone(all.Tables), func(t snapshot.Table) bool { return !wanted(t.ID()) }),
		Objects: slices.DeleteFunc(slices.Clone(all.Objects), func(o snapshot.Object) bool {
			return !wanted(snapshot.TableID{Database: o.Database, Name: triggeredBy(o)})
		}),
	}
	return c, nil
}

// onTable finds the table in a trigger's statement, whose head the server writes itself.
var onTable = regexp.MustCompile("(?s) (?:BEFORE|AFTER) (?:INSERT|UPDATE|DELETE) ON (`(?:[^`]|``)+`|\"(?:[^\"]|\"\")+\") FOR EACH ROW")

// triggeredBy is the name of a trigger's table, and empty for other objects.
func triggeredBy(o snapshot.Object) string {
	m := onTable.FindStringSubmatch(o.Create)
	if o.Kind != "trigger" || m == nil {
		return ""
	}
	quote := m[1][:1]
	return strings.ReplaceAll(m[1][1:len(m[1])-1], quote+quote, quote)
}
