package restore

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// explainingScope returns the objects that a logged statement could name to explain a schema difference: the object itself, and those
// whose DDL changes it indirectly.
func explainingScope(d Difference, older, newer snapshot.Schema) binlog.Scope {
	var others []snapshot.TableID
	switch d.kind {
	case kindDatabase:
		return binlog.Scope{Databases: []string{d.id.Database}}
	case kindAccount: // CREATE and DROP of a routine grant and revoke its privileges
		return binlog.Scope{Users: []string{d.id.Name}, Tables: regrantedRoutines(grantsOf(d, older), grantsOf(d, newer))}
	case kindTable: // a foreign key follows the names of its parent and of the parent's columns
		if was, is := foreignKeysOf(d.id, older), foreignKeysOf(d.id, newer); len(was) == len(is) && !reflect.DeepEqual(was, is) {
			for _, key := range slices.Concat(was, is) {
				others = append(others, key.Parent)
			}
		}
	case "trigger": // it is dropped and renamed with its table
		if was, is := triggerTable(findObject(d, older)), triggerTable(findObject(d, newer)); was != "" && was != is {
			others = append(others, snapshot.TableID{Database: d.id.Database, Name: was})
		}
	case "view": // the server prints it differently once it is invalid
		others = viewDependencies(findObject(d, older), older)
	}
	return binlog.Scope{Tables: append(others, d.id)}
}

// findObject returns the view, routine, trigger or event of a difference. It is the zero value if the schema lacks it.
func findObject(d Difference, s snapshot.Schema) snapshot.Object {
	for _, o := range s.Objects {
		if o.Kind == d.kind && o.Database == d.id.Database && o.Name == d.id.Name {
			return o
		}
	}
	return snapshot.Object{}
}

// findTable returns a table of the schema, or the zero value if there is none.
func findTable(id snapshot.TableID, s snapshot.Schema) snapshot.Table {
	for _, t := range s.Tables {
		if t.ID() == id {
			return t
		}
	}
	return snapshot.Table{}
}

// foreignKeysOf returns the foreign keys that table id declares in schema s.
func foreignKeysOf(id snapshot.TableID, s snapshot.Schema) []cascade.Key {
	return cascade.KeysOf(id, findTable(id, s).Create)
}

// grantsOf returns the GRANT statements of the account that d is about.
func grantsOf(d Difference, s snapshot.Schema) []string {
	for _, a := range s.Accounts {
		if accountDifference(a).Of == d.Of {
			return a.Grants
		}
	}
	return nil
}

// regrantedRoutines returns the stored routines named in GRANT statements that are in only one of the two lists.
func regrantedRoutines(was, is []string) (routines []snapshot.TableID) {
	for _, grant := range slices.Concat(was, is) {
		if slices.Contains(was, grant) && slices.Contains(is, grant) {
			continue
		}
		tokens, _ := sqltext.Tokens(grant, sqltext.Mode{ANSIQuotes: true})
		for ; len(tokens) > 4; tokens = tokens[1:] {
			if tokens[0].Is("ON") && tokens[1].Is("PROCEDURE", "FUNCTION") {
				routines = append(routines, snapshot.TableID{Database: tokens[2].Name(), Name: tokens[4].Name()})
			}
		}
	}
	return routines
}

// viewDependencies returns the tables, views and functions that a view refers to, directly or through other views.
func viewDependencies(view snapshot.Object, s snapshot.Schema) (used []snapshot.TableID) {
	for texts := []string{view.Create}; len(texts) > 0; texts = texts[1:] {
		add := func(id snapshot.TableID) bool {
			found := strings.Contains(texts[0], "`"+strings.ReplaceAll(id.Name, "`", "``")+"`") && !slices.Contains(used, id)
			if found {
				used = append(used, id)
			}
			return found
		}
		for _, t := range s.Tables {
			add(t.ID())
		}
		for _, o := range s.Objects {
			if (o.Kind == "view" || o.Kind == "function") && add(snapshot.TableID{Database: o.Database, Name: o.Name}) && o.Kind == "view" {
				texts = append(texts, o.Create)
			}
		}
	}
	return used
}

// isExpiredEvent reports whether d is about a scheduled event that may have expired by the given time. MySQL then drops it, and does not
// always log that.
func isExpiredEvent(d Difference, older snapshot.Schema, then time.Time) bool {
	const eastmost = 14 * time.Hour // the schedule is in the event's time zone
	if d.kind != "event" || !d.Extra {
		return false
	}
	end, err := time.Parse(time.DateTime, sqltext.EventExpiry(findObject(d, older).Create))
	return err == nil && end.Before(then.Add(eastmost))
}
