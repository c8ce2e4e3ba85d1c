package restore

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// Selection is a part of a backup: single tables and whole databases, and where they go. The zero value selects nothing.
type Selection struct {
	Tables    []snapshot.TableID `json:"tables,omitempty"`
	Databases []string           `json:"databases,omitempty"`
	// As is the new name of the single selected table. For a single selected database, only As.Database is set.
	As snapshot.TableID `json:"as,omitzero"`
	// Replace lets a restored table replace an existing table, which is kept under another name.
	Replace bool `json:"replace,omitempty"`
}

// Empty reports whether nothing is selected.
func (s Selection) Empty() bool { return len(s.Tables)+len(s.Databases) == 0 }

// Renames reports whether the selection is restored as a copy under another name.
func (s Selection) Renames() bool { return s.As.Database != "" }

// Has reports whether a table of the backup is selected.
func (s Selection) Has(id snapshot.TableID) bool {
	return slices.Contains(s.Tables, id) || slices.Contains(s.Databases, id.Database)
}

// Destination returns the name under which a selected table, or an object of a selected database, is restored.
func (s Selection) Destination(id snapshot.TableID) snapshot.TableID {
	if s.As.Database != "" {
		id.Database = s.As.Database
	}
	if s.As.Name != "" {
		id.Name = s.As.Name
	}
	return id
}

// Folded returns the selection with its names as a server with these settings keeps them: in lower case under
// lower_case_table_names=1, however people and statements spell them.
func (s Selection) Folded(settings map[string]string) Selection {
	if settings["lower_case_table_names"] != "1" {
		return s
	}
	folded := Selection{As: s.As.Lower(), Replace: s.Replace}
	for _, id := range s.Tables {
		folded.Tables = append(folded.Tables, id.Lower())
	}
	for _, name := range s.Databases {
		folded.Databases = append(folded.Databases, strings.ToLower(name))
	}
	return folded
}

// IsOwnCopy reports whether a copy would get the name of its original: the new name (As) equals that of a selected table or database.
func (s Selection) IsOwnCopy() bool {
	return s.Renames() && (slices.Contains(s.Tables, s.As) || slices.Contains(s.Databases, s.As.Database))
}

// ErrOwnCopy means that the requested name of a copy differs from the original's only in case, which the server ignores.
var ErrOwnCopy = errors.New("the copy's name is that of the original, for lower_case_table_names is 1")

// MissingError means that a selected table or database is not in the backup at the wanted point.
type MissingError struct{ Kind, Name string }

func (e *MissingError) Error() string {
	return fmt.Sprintf("at that point the backup holds no %s %s", e.Kind, e.Name)
}

// filterJob limits a job to the selection. All triggers of its databases stay, because only the target knows their tables.
func (s Selection) filterJob(job *Job) error {
	all := job.Schema
	part := snapshot.Schema{Settings: all.Settings, Examined: all.Examined}
	for _, id := range s.Tables {
		if !slices.ContainsFunc(all.Tables, func(t snapshot.Table) bool { return t.ID() == id }) {
			return &MissingError{"table", id.String()}
		}
	}
	for _, name := range s.Databases {
		if !slices.ContainsFunc(all.Databases, func(d snapshot.Database) bool { return d.Name == name }) {
			return &MissingError{"database", name}
		}
	}
	for _, t := range all.Tables {
		if s.Has(t.ID()) {
			part.Tables = append(part.Tables, t)
		} else {
			job.Others = append(job.Others, t)
		}
	}
	for _, d := range all.Databases {
		if s.touchesDatabase(d.Name) {
			part.Databases = append(part.Databases, d)
		}
	}
	for _, o := range all.Objects {
		if slices.Contains(s.Databases, o.Database) || o.Kind == "trigger" && s.touchesDatabase(o.Database) {
			part.Objects = append(part.Objects, o)
		}
	}
	for _, a := range all.Accounts {
		job.Grants = append(job.Grants, a.Grants...)
	}
	job.Partial, job.Schema = true, part
	return nil
}

// touchesDatabase reports whether a database is selected, or one of its tables.
func (s Selection) touchesDatabase(database string) bool {
	return slices.Contains(s.Databases, database) ||
		slices.ContainsFunc(s.Tables, func(id snapshot.TableID) bool { return id.Database == database })
}

// withAncestors returns the selected tables and all their foreign key parents, direct or indirect. A replay of the selected tables needs
// the parents: it checks rows against them, and before MySQL 9.6 their changes cascade without being logged.
func (s Selection) withAncestors(tables []snapshot.Table) []snapshot.Table {
	left := map[snapshot.TableID]snapshot.Table{}
	var found []snapshot.Table
	for _, t := range tables {
		if s.Has(t.ID()) {
			found = append(found, t)
		} else {
			left[t.ID()] = t
		}
	}
	for i := 0; i < len(found); i++ {
		for _, k := range cascade.KeysOf(found[i].ID(), found[i].Create) {
			if parent, there := left[k.Parent]; there {
				found = append(found, parent)
				delete(left, k.Parent)
			}
		}
	}
	return found
}

// withDependencies returns a test for the names of the tables whose rows may affect the selected ones, by the foreign keys of tables or by
// the logged statements.
func (s Selection) withDependencies(tables []snapshot.Table, logged []binlog.Dependency) func(snapshot.TableID) bool {
	all, found := slices.Clone(logged), map[snapshot.TableID]bool{}
	for _, t := range tables {
		for _, k := range cascade.KeysOf(t.ID(), t.Create) {
			all = append(all, binlog.Dependency{Tables: []snapshot.TableID{t.ID()}, On: []snapshot.TableID{k.Parent}})
		}
	}
	for _, id := range s.Tables {
		found[id.Lower()] = true
	}
	for _, name := range append([]string{"mysql"}, s.Databases...) { // its tables are never empty
		found[snapshot.TableID{Database: name}.Lower()] = true
	}
	isNeeded := func(id snapshot.TableID) bool {
		return found[id.Lower()] || found[snapshot.TableID{Database: id.Database}.Lower()]
	}
	for before := 0; before < len(found); {
		before = len(found)
		for _, d := range all {
			if slices.ContainsFunc(d.Tables, isNeeded) {
				for _, id := range d.On {
					found[id.Lower()] = true
				}
			}
		}
	}
	return isNeeded
}

// Without names what a restore leaves out (accounts, scheduled events), as for a staging server.
type Without struct{ Accounts, Events bool }

// filterJob removes the excluded accounts or events from a job. It adds that to the job's ID, because an interrupted restore must be
// resumed with the same options.
func (w Without) filterJob(job *Job) {
	if w.Accounts {
		job.ID += " without accounts"
		job.Schema.Accounts, job.WithoutAccounts = nil, true
		job.Schema.Unread = slices.DeleteFunc(job.Schema.Unread, func(u snapshot.Object) bool { return u.Kind == kindAccount })
		delete(job.Schema.Settings, "mandatory_roles")
	}
	if w.Events {
		job.ID += " without events"
		job.Schema.Objects = slices.DeleteFunc(job.Schema.Objects, func(o snapshot.Object) bool { return o.Kind == "event" })
		job.Schema.Unread = slices.DeleteFunc(job.Schema.Unread, func(u snapshot.Object) bool { return u.Kind == "event" })
	}
}
