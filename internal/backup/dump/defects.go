package dump

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// A snapshot records what was broken at its source, so that a restore need not guess why the new server refuses something.

const (
	invalidView snapshot.Defect = "it refers to a table, column or function that is gone, has changed, or that its definer may not use"
	// invalidViewWarning is the code of ER_VIEW_INVALID.
	invalidViewWarning = "1356"
)

// deniedErrors say that the backup account may not see an object, which may well work.
var deniedErrors = []uint16{1044, 1142, 1143, 1227}

// leaveOut returns the record of an object whose definition could not be read because of cause. It returns an error instead if the
// cause is not that object's, so that another try may read it.
func leaveOut(ctx context.Context, s *session, o snapshot.Object, cause error) (snapshot.Object, error) {
	number := errorNumber(cause)
	if number == 0 && !errors.Is(cause, errNotShown) || conn.IsTransient(number) {
		return snapshot.Object{}, fmt.Errorf("%s: %w", o.Subject(), cause)
	}
	u := snapshot.Object{Kind: o.Kind, Database: o.Database, Name: o.Name}
	if number == 0 || slices.Contains(deniedErrors, number) {
		return u, nil
	}
	if u.Defect = snapshot.Defect(cause.Error()); o.Kind != "view" {
		return u, nil
	}
	text, err := s.rows(ctx, fmt.Sprintf(viewTextSQL, sqltext.String(o.Database), sqltext.String(o.Name)))
	if len(text) == 1 && text[0][0] != "" {
		defineView(&u, text[0])
	}
	return u, err
}

// defineView fills in v from a row of viewTextSQL. The query there is in UTF-8, whatever its client wrote.
func defineView(v *snapshot.Object, row []string) {
	query, definer, security, check, charset := row[0], row[1], row[2], row[3], row[4]
	at := strings.LastIndexByte(definer, '@')
	v.Create = fmt.Sprintf("CREATE DEFINER=%s@%s SQL SECURITY %s VIEW %s AS %s", sqltext.Identifier(definer[:max(at, 0)]),
		sqltext.Identifier(definer[at+1:]), security, sqltext.Identifier(v.Database, v.Name), query)
	if check != "NONE" {
		v.Create += " WITH " + check + " CHECK OPTION"
	}
	if v.Collation = row[5]; utf8.RuneCountInString(v.Create) == len(v.Create) {
		v.Charset = charset
	}
}

// unreadWarnings returns the warning of a snapshot that lacks these objects, if there are any.
func unreadWarnings(unread []snapshot.Object) []string {
	var names []string
	for _, u := range unread {
		names = append(names, u.Subject()+" ("+cmp.Or(string(u.Defect), "the backup account may not read it")+")")
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"left out, for the server does not show their definitions: " + printable.List(names, maxWarningNames)}
}

// usable has what keys, triggers and grants can refer to. Names are in lower case.
type usable struct {
	columns  map[snapshot.TableID][]string // of tables and valid views
	routines map[string]bool               // by kind and name
}

// recordDefects records which foreign keys, triggers and grants of the schema refer to something that it lacks. columns are the rows of
// columnsSQL.
func recordDefects(schema *snapshot.Schema, columns [][]string) {
	u := usable{columns: map[snapshot.TableID][]string{}, routines: map[string]bool{}}
	for _, row := range columns {
		id := snapshot.TableID{Database: row[0], Name: row[1]}.Lower()
		u.columns[id] = append(u.columns[id], strings.ToLower(row[2]))
	}
	for _, id := range schema.LeftOut {
		delete(u.columns, id.Lower())
	}
	for i, o := range schema.Objects {
		switch {
		case o.Kind == "view" && o.Defect != "":
			delete(u.columns, snapshot.TableID{Database: o.Database, Name: o.Name}.Lower())
		case o.Kind == "trigger":
			if _, table, found := sqltext.TriggerNames(o.Create); found {
				schema.Objects[i].Defect = cmp.Or(o.Defect, u.triggerDefect(o, table.Name()))
			}
		case o.Defect == "":
			u.routines[strings.ToLower(o.Subject())] = true
		}
	}
	for i, t := range schema.Tables {
		keys, _ := sqltext.ForeignKeys(t.Create)
		for _, k := range keys {
			addDefect(&schema.Tables[i].BrokenKeys, k.Name, u.lacks(cmp.Or(k.ParentDatabase, t.Database), k.Parent, k.ParentColumns))
		}
	}
	for i, a := range schema.Accounts {
		for _, statement := range a.Grants {
			addDefect(&schema.Accounts[i].BrokenGrants, statement, u.grantDefect(statement))
		}
	}
	schema.Examined = true
}

func addDefect(to *map[string]snapshot.Defect, name string, defect snapshot.Defect) {
	if defect == "" {
		return
	}
	if *to == nil {
		*to = map[string]snapshot.Defect{}
	}
	(*to)[name] = defect
}

// lacks says that a table or one of these columns is missing, or is empty.
func (u usable) lacks(database, table string, columns []string) snapshot.Defect {
	id := snapshot.TableID{Database: database, Name: table}
	have, there := u.columns[id.Lower()]
	if !there {
		return snapshot.Defect("the backup has no table " + id.String())
	}
	for _, column := range columns {
		if !slices.Contains(have, strings.ToLower(column)) {
			return snapshot.Defect(id.String() + " has no column " + column)
		}
	}
	return ""
}

// triggerDefect says which column a trigger names that its table lacks. It is empty in doubt, for an export leaves a broken trigger out.
func (u usable) triggerDefect(o snapshot.Object, table string) snapshot.Defect {
	has := func(database, name string) bool {
		return u.columns[snapshot.TableID{Database: database, Name: name}.Lower()] != nil
	}
	if !has(o.Database, table) { // its name is in the client's character set
		return ""
	}
	return u.lacks(o.Database, table, slices.DeleteFunc(sqltext.TriggerColumns(o.Create, o.SQLMode),
		func(name string) bool { return has("old", name) || has("new", name) }))
}

// markViewsOn records a defect for each view that uses one of the objects which the snapshot lacks, directly or through other views.
func markViewsOn(objects []snapshot.Object, lacking []snapshot.TableID) {
	for lacking = slices.Clone(lacking); len(lacking) > 0; lacking = lacking[1:] {
		name := sqltext.Identifier(lacking[0].Database, lacking[0].Name)
		for i, o := range objects {
			if o.Kind == "view" && o.Defect == "" && strings.Contains(o.Create, name) {
				objects[i].Defect = snapshot.Defect("it uses " + lacking[0].String() + ", which the backup lacks")
				lacking = append(lacking, snapshot.TableID{Database: o.Database, Name: o.Name})
			}
		}
	}
}

// grantDefect says what a line of SHOW GRANTS refers to that is missing. MySQL keeps grants when their object is dropped.
func (u usable) grantDefect(statement string) snapshot.Defect {
	g, _ := sqltext.ParseGrant(statement)
	routine := snapshot.Object{Kind: "procedure", Database: g.Database, Name: g.Name}
	switch g.On {
	case sqltext.OnTable:
		return u.lacks(g.Database, g.Name, g.Columns())
	case sqltext.OnFunction:
		routine.Kind = "function"
	case sqltext.OnProcedure:
	default:
		return ""
	}
	if u.routines[strings.ToLower(routine.Subject())] {
		return ""
	}
	return snapshot.Defect("the backup has no working " + routine.Subject())
}
