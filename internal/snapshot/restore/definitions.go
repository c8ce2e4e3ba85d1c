package restore

import (
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// ignoredOptions may differ for the same table or database. A restore adds a note if it cannot keep the location or the encryption.
var ignoredOptions = []sqltext.OptionName{sqltext.AutoIncrement, sqltext.Encryption, sqltext.Tablespace, sqltext.Directory}

// compareDefinitions compares the definitions of two servers, or of one at two times. Different series of MySQL print them
// differently: unless exact is set, it compares only the columns of tables and the names of everything else. Broken objects are not
// compared.
func compareDefinitions(want, have snapshot.Schema, exact bool) []Difference {
	broken := brokenIn(want, have)
	return slices.DeleteFunc(CompareSchemas(normalizeSchema(want, exact), normalizeSchema(have, exact)),
		func(d Difference) bool { return broken[d.Of] })
}

// normalizeSchema strips a schema down to what can be compared between servers. Unless exact is set, only the columns of tables and the
// names of other objects remain.
func normalizeSchema(s snapshot.Schema, exact bool) (e snapshot.Schema) {
	text := func(create string) string {
		if !exact {
			return ""
		}
		return create
	}
	for _, d := range s.Databases {
		e.Databases = append(e.Databases, snapshot.Database{Name: d.Name, Create: text(sqltext.Without(d.Create, ignoredOptions...))})
	}
	for _, t := range s.Tables {
		e.Tables = append(e.Tables, snapshot.Table{Database: t.Database, Name: t.Name, Columns: t.Columns, Key: t.Key,
			Create: text(sqltext.Comparable(t.Create, ignoredOptions...))})
	}
	for _, o := range s.Objects {
		if !exact {
			o = snapshot.Object{Kind: o.Kind, Database: o.Database, Name: o.Name}
		}
		o.Create, o.Asleep, o.Proof, o.DatabaseCollation = text(sqltext.WithoutEventStatus(o.Create)), false, "", ""
		e.Objects = append(e.Objects, o)
	}
	for _, a := range s.Accounts {
		if !exact {
			a = snapshot.Account{User: a.User, Host: a.Host}
		}
		e.Accounts = append(e.Accounts, a)
	}
	return e
}

// brokenIn returns the subjects of the objects that did not work in one of the schemas, or could not be read. The server prints an invalid
// view differently or not at all, and DDL on other objects makes it so.
func brokenIn(schemas ...snapshot.Schema) map[string]bool {
	broken := map[string]bool{}
	for _, s := range schemas {
		for _, o := range s.Objects {
			if o.Defect != "" {
				broken[o.Subject()] = true
			}
		}
		for _, u := range s.Unread {
			broken[u.Subject()] = true
		}
	}
	return broken
}

// namesOf returns the kind and name of each differing object.
func namesOf(differences []Difference) (names []string) {
	for _, d := range differences {
		names = append(names, d.Of)
	}
	return names
}
