package load

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// columnOf returns the name of the column that a line of SHOW CREATE TABLE defines, or "" for other lines.
func columnOf(item string) string {
	if !strings.HasPrefix(item, "`") {
		return ""
	}
	return sqltext.Unquote(firstToken(item))
}

// cutCheck splits a CHECK constraint's line of SHOW CREATE TABLE into its name and the text from CHECK on. Both are empty for other lines.
func cutCheck(item string) (name, rest string) {
	if head := sqltext.Head(item, sqltext.Mode{}, 3); len(head) == 3 && head[0].Is("CONSTRAINT") && head[2].Is("CHECK") {
		return head[1].Name(), item[head[2].At:]
	}
	return "", ""
}

// wordAfter returns the token after clause in text, or "" if text has no such clause.
func wordAfter(text, clause string) string {
	if at := indexUnquoted(text, clause); at >= 0 {
		return firstToken(text[at+len(clause):])
	}
	return ""
}

// tableCollation returns the COLLATE option of a table, or "" if it has none.
func tableCollation(d definition) string { return wordAfter(d.tail, " COLLATE=") }

// triggerNames finds the trigger's name and table in its CREATE TRIGGER, whose beginning the server always prints in the same form.
func triggerNames(o snapshot.Object) (name, table sqltext.Token, found bool) {
	tokens, _ := tokensOf(o)
	head := tokens[1+slices.IndexFunc(tokens, func(t sqltext.Token) bool { return t.Is("TRIGGER") }):]
	if len(head) < 5 || !head[3].Is("ON") || !sqltext.Begins(head[5:], "FOR EACH ROW") {
		return name, table, false
	}
	return head[0], head[4], true
}

// tableOfTrigger returns the table that a trigger is on.
func tableOfTrigger(o snapshot.Object) (snapshot.TableID, error) {
	_, table, found := triggerNames(o)
	if !found {
		return snapshot.TableID{}, fmt.Errorf("trigger %s.%s is not laid out as SHOW CREATE TRIGGER does", o.Database, o.Name)
	}
	return snapshot.TableID{Database: o.Database, Name: table.Name()}, nil
}

// triggerAs returns a trigger with another name, on another table. o must be a trigger whose name and table can be parsed.
func triggerAs(o snapshot.Object, name string, table snapshot.TableID) snapshot.Object {
	was, on, _ := triggerNames(o)
	o.Database, o.Name = table.Database, name
	o.Create = o.Create[:was.At] + sqltext.Identifier(name) + o.Create[was.End():on.At] + sqltext.Identifier(table.Name) + o.Create[on.End():]
	return o
}

// truncate shortens name to at most the given number of characters.
func truncate(name string, most int) string {
	runes := []rune(name)
	return string(runes[:min(len(runes), most)])
}
