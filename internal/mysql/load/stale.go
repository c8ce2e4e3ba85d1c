package load

import (
	"regexp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// missingObjectName finds the table or function that errors 1146 and 1305 name.
var missingObjectName = regexp.MustCompile(`: (?:Table '|FUNCTION )([^.']+)\.([^']+?)'? does(?:n't| not) exist$`)

// isStale reports whether the server refused a view or trigger for lack of something that the snapshot lacks too. It was then
// broken at the source.
func isStale(job restore.Job, o snapshot.Object, err error) bool {
	number := conn.ErrorNumber(err)
	if o.Kind == "trigger" {
		return number == errNoSuchColumn // of its own table
	}
	if o.Kind != "view" || slices.ContainsFunc(job.Others, func(t snapshot.Table) bool {
		return t.Database != o.Database && strings.Contains(o.Create, sqltext.Identifier(t.Database)+".")
	}) {
		return false // what is not restored may have changed since
	}
	if number != errNoSuchTable && number != errNoRoutine {
		return number == errNoSuchColumn
	}
	m := missingObjectName.FindStringSubmatch(err.Error())
	if m == nil || job.Single && m[1] != o.Database {
		return false
	}
	// A function without quotes is one of the source's own, not a stored one.
	return strings.Contains(o.Create, sqltext.Identifier(m[2])) && !snapshotHas(job, snapshot.TableID{Database: m[1], Name: m[2]})
}

// snapshotHas reports whether the snapshot has a table, view or function of that name. It allows for a partial restore into another
// database.
func snapshotHas(job restore.Job, id snapshot.TableID) bool {
	is := func(database, name string) bool {
		return (job.Single || strings.EqualFold(database, id.Database)) && strings.EqualFold(name, id.Name)
	}
	return slices.ContainsFunc(job.Schema.Tables, func(t snapshot.Table) bool { return is(t.Database, t.Name) }) ||
		slices.ContainsFunc(job.Others, func(t snapshot.Table) bool { return t.ID() == id }) ||
		slices.ContainsFunc(job.Schema.Objects, func(o snapshot.Object) bool {
			return (o.Kind == "view" || o.Kind == "function") && is(o.Database, o.Name)
		})
}

// staleViews reports, for each refused view, whether it was broken at the source or depends on a view that was. reasons[i] is the server's
// error for views[i].
func staleViews(job restore.Job, views []snapshot.Object, reasons []error) []bool {
	stale := make([]bool, len(views))
	var mark func(at int)
	mark = func(at int) {
		stale[at] = true
		for i, v := range views {
			if n := conn.ErrorNumber(reasons[i]); !stale[i] && (n == errNoSuchTable || n == errInvalidView) &&
				strings.Contains(v.Create, sqltext.Identifier(views[at].Database, views[at].Name)) {
				mark(i)
			}
		}
	}
	for i, v := range views {
		if isStale(job, v, reasons[i]) {
			mark(i)
		}
	}
	return stale
}
