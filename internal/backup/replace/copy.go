package replace

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// This file keeps a copy under another name from writing to the original, or to anything else that is in use.

// checkCopy refuses to copy a FEDERATED or MERGE table, because the copy would write to the original's rows. A MERGE table is allowed if
// its whole database is copied and holds all its underlying tables.
func (p *planner) checkCopy() error {
	for _, t := range p.job.Schema.Tables {
		merges := strings.EqualFold(t.Engine, "MRG_MyISAM")
		if p.Part.Renames() && (strings.EqualFold(t.Engine, "FEDERATED") ||
			merges && (p.Part.As.Name != "" || sqltext.IndexUnquoted(p.restored[t.ID()].Tail, ".") >= 0)) {
			return fmt.Errorf("%s has the engine %s, so a copy of it would write to the original's rows: "+
				"restore copies of the tables that hold rows, one by one", t.ID(), t.Engine)
		}
	}
	return nil
}

// databaseCopy rewrites and checks the views, routines, triggers and events of a database that is restored under another name.
type databaseCopy struct {
	from, to string
	// members are the names of the database's tables and objects, and columns those of its columns, in lower case.
	members, columns map[string]bool
	live             catalog // the server's existing schema
	// folds is true if the server compares database names case-insensitively.
	folds bool
}

// copyObjects rewrites the job's views and stored programs for a database that is restored under another name. It leaves out those that
// could write outside the copy.
func (p *planner) copyObjects() {
	c := databaseCopy{from: p.Part.Databases[0], to: p.Part.As.Database, members: map[string]bool{}, columns: map[string]bool{}, live: p.live,
		folds: !slices.Contains([]string{"", "0"}, p.job.Schema.Settings["lower_case_table_names"])}
	for id, d := range p.restored {
		c.members[strings.ToLower(id.Name)] = true
		for _, item := range d.Items {
			c.columns[strings.ToLower(sqltext.ColumnName(item))] = true
		}
	}
	for _, o := range p.objects {
		c.members[strings.ToLower(o.Name)] = c.members[strings.ToLower(o.Name)] || o.Kind != "trigger" && o.Kind != "event"
	}
	for i, o := range p.objects {
		p.objects[i].Database, p.objects[i].Create = c.to, c.requalify(o)
	}
	var left []snapshot.Object
	for before := -1; before < len(left); { // what uses one that is left out would not work
		before = len(left)
		p.objects = slices.DeleteFunc(p.objects, func(o snapshot.Object) bool {
			why := c.whyUnsafe(o, left)
			if why != "" {
				left = append(left, o)
				p.note(fmt.Sprintf("the copy has no %s %s.%s, so that it cannot write outside itself: %s", o.Kind, o.Database, o.Name, why),
					createWithUse(o))
			}
			return why != ""
		})
	}
	for i, o := range p.objects {
		if o.Kind != "view" {
			continue
		}
		// A view reads with its user's privileges, for its definer may have none on the copy.
		p.objects[i].Create = strings.Replace(o.Create, " SQL SECURITY DEFINER VIEW ", " SQL SECURITY INVOKER VIEW ", 1)
		if tokens, _ := tokensOf(o); len(c.externalNames(tokens)) > 0 {
			p.objects[i].Create = readOnlyView(p.objects[i].Create)
			p.note(fmt.Sprintf("view %s.%s of the copy is read-only, for it reads %s", o.Database, o.Name, c.externalNames(tokens)[0].id), "")
		}
	}
}

// tokensOf tokenizes an object's CREATE statement under the sql_mode and character set that it was created with. certain is false if the
// tokens may be wrong.
func tokensOf(o snapshot.Object) (tokens []sqltext.Token, certain bool) {
	modes := strings.Split(o.SQLMode, ",")
	return sqltext.Tokens(o.Create, sqltext.Mode{ANSIQuotes: slices.Contains(modes, "ANSI_QUOTES"),
		NoBackslashEscapes: slices.Contains(modes, "NO_BACKSLASH_ESCAPES"),
		OtherCharset:       o.Charset != "" && !strings.HasPrefix(o.Charset, "utf8")})
}

// dottedName is a name of the form a.b: a database and an object in it, or a table and its column.
type dottedName struct {
	id    snapshot.TableID
	first sqltext.Token // the token of a
	// called is true if CALL precedes the name, and bracket if "(" follows it.
	called, bracket bool
	// member is true if the context proves that the first name is a database.
	member bool
	// column is true for the first two names of a.b.c. The second may then be an alias.
	column bool
}

// dottedNames returns the names of the form a.b in a statement. For a.b.c it returns a.b.
func (c databaseCopy) dottedNames(tokens []sqltext.Token) (all []dottedName) {
	// In these functions a value follows FROM.
	fromValue := slices.ContainsFunc(tokens, func(t sqltext.Token) bool { return t.Is("EXTRACT", "TRIM", "SUBSTRING", "SUBSTR", "MID") })
	for i := 1; i+2 < len(tokens); i++ {
		id := snapshot.TableID{Database: tokens[i].Name(), Name: tokens[i+2].Name()}
		if !tokens[i+1].Is(".") || tokens[i-1].Is(".") || id.Database == "" || id.Name == "" {
			continue
		}
		if c.folds {
			id = id.Lower()
		}
		before, called, bracket := tokens[i-1], tokens[i-1].Is("CALL"), sqltext.Begins(tokens[i+3:], "(")
		column := sqltext.Begins(tokens[i+3:], ".")
		member := called || bracket || column || before.Is("JOIN", "INTO") || before.Is("FROM") && !fromValue
		all = append(all, dottedName{id, tokens[i], called, bracket, member, column})
	}
	return all
}

// requalify replaces the original database's name by the copy's in qualified names. It does not change strings, comments, or what may be a
// column of a table that is named like the database.
func (c databaseCopy) requalify(o snapshot.Object) string {
	tokens, _ := tokensOf(o)
	var out strings.Builder
	done := 0
	// MySQL stores a view with three names for a table's column.
	shadowed := o.Kind != "view" && c.isShadowedIn(tokens)
	for _, d := range c.dottedNames(tokens) {
		if ambiguous := shadowed && !d.member && c.columns[strings.ToLower(d.id.Name)]; c.namesOriginal(d) && !ambiguous {
			out.WriteString(o.Create[done:d.first.At] + sqltext.Identifier(c.to))
			done = d.first.End()
		}
	}
	return out.String() + o.Create[done:]
}

// namesOriginal reports whether a dotted name may refer to a table or object of the original database.
func (c databaseCopy) namesOriginal(d dottedName) bool {
	return d.id.Database == c.from && (d.column || c.members[strings.ToLower(d.id.Name)])
}

// isShadowedIn reports whether a statement may have a table or an alias that is named like the database.
func (c databaseCopy) isShadowedIn(tokens []sqltext.Token) bool {
	for i, t := range tokens {
		if strings.EqualFold(t.Name(), c.from) && !sqltext.Begins(tokens[i+1:], ".") {
			return true
		}
	}
	return false
}

// externalNames returns a statement's references to other databases. In system databases only procedure calls count, because a procedure
// there can run any SQL.
func (c databaseCopy) externalNames(tokens []sqltext.Token) []dottedName {
	return slices.DeleteFunc(c.dottedNames(tokens), func(d dottedName) bool {
		switch database := d.id.Database; {
		case database == c.to:
			return true
		case d.called:
			return false
		case slices.Contains([]string{"information_schema", "performance_schema", "mysql", "sys"}, strings.ToLower(database)):
			return true
		case d.bracket || hasKey(c.live.isView, d.id):
			return false
		default:
			return c.columns[strings.ToLower(d.id.Name)] || database != c.from && !slices.Contains(c.live.databases, database)
		}
	})
}

// whyUnsafe returns how a rewritten object could write outside the copied database, or which of left, the objects that are not copied, it
// uses. It returns "" only for an object that is certainly safe.
func (c databaseCopy) whyUnsafe(o snapshot.Object, left []snapshot.Object) string {
	tokens, certain := tokensOf(o)
	if !certain {
		return "its text cannot be read for certain"
	}
	for _, d := range c.dottedNames(tokens) {
		if c.namesOriginal(d) {
			return d.id.String() + " may be a column, or a table of the original"
		}
	}
	writes := false
	for i := 1; i < len(tokens); i++ {
		t, before, bracket := tokens[i], tokens[i-1], sqltext.Begins(tokens[i+1:], "(")
		switch {
		case t.Is("PREPARE") && !before.Is("."), t.Is("JAVASCRIPT") && before.Is("LANGUAGE"):
			return "it runs statements from strings"
		case t.Is("DATABASE", "SCHEMA") && before.Is("DROP", "ALTER"):
			return "it changes a database"
		case t.Is("INSERT", "REPLACE", "TRUNCATE") && !bracket, t.Is("UPDATE", "DELETE", "CALL", "CREATE", "ALTER", "DROP", "RENAME"):
			writes = writes || !before.Is("BEFORE", "AFTER", ".")
		}
		called := bracket || before.Is("CALL") || i >= 3 && before.Is(".") && tokens[i-3].Is("CALL")
		for _, l := range left {
			if strings.EqualFold(t.Name(), l.Name) && (l.Kind == "view" || called && isRoutine(l)) {
				return "it uses " + l.Kind + " " + l.Name
			}
		}
	}
	for _, d := range c.externalNames(tokens) {
		if writes || d.bracket || d.id.Database == c.from {
			return "it names " + d.id.String()
		}
	}
	return ""
}

// readOnlyView rewrites a CREATE VIEW to ALGORITHM=TEMPTABLE, which makes the view not updatable.
func readOnlyView(create string) string {
	for _, algorithm := range []string{"UNDEFINED", "MERGE"} {
		if rest, found := strings.CutPrefix(create, "CREATE ALGORITHM="+algorithm); found {
			create = "CREATE ALGORITHM=TEMPTABLE" + rest
		}
	}
	return strings.TrimSuffix(strings.TrimSuffix(create, " WITH CASCADED CHECK OPTION"), " WITH LOCAL CHECK OPTION")
}
