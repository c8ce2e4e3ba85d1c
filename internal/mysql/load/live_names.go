package load

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// foreignKey is a foreign key as SHOW CREATE TABLE has it.
type foreignKey struct {
	name             string
	child, parent    snapshot.TableID
	columns, targets []string // quoted
	actions          string   // ON DELETE and ON UPDATE, with a space before
}

var foreignKeyItem = regexp.MustCompile(fmt.Sprintf(
	`(?s)^CONSTRAINT (%[1]s) FOREIGN KEY \(((?:%[1]s|, )+)\) REFERENCES (?:(%[1]s)\.)?(%[1]s) \(((?:%[1]s|, )+)\)(.*)$`, quotedName))

// foreignKeys returns the foreign keys in the definition of a table.
func foreignKeys(table snapshot.TableID, d definition) (keys []foreignKey) {
	for _, item := range d.items {
		if m := foreignKeyItem.FindStringSubmatch(item); m != nil {
			parent := snapshot.TableID{Database: table.Database, Name: sqltext.Name(m[4])}
			if m[3] != "" {
				parent.Database = sqltext.Name(m[3])
			}
			keys = append(keys, foreignKey{name: sqltext.Name(m[1]), child: table, parent: parent, columns: splitList(m[2]),
				targets: splitList(m[5]), actions: m[6]})
		}
	}
	return keys
}

// add is the statement that makes the key. With foreign_key_checks off it changes the definition alone.
func (k foreignKey) add() string {
	return fmt.Sprintf("ALTER TABLE %s %s", quoteID(k.child), k.clause())
}

func (k foreignKey) clause() string {
	return fmt.Sprintf("ADD CONSTRAINT %s FOREIGN KEY (%s) REFERENCES %s (%s)%s", sqltext.Identifier(k.name), strings.Join(k.columns, ", "),
		quoteID(k.parent), strings.Join(k.targets, ", "), k.actions)
}

// orphans is the query that counts the child's rows whose parent is missing.
func (k foreignKey) orphans() string {
	var given, equal []string
	for i, column := range k.columns {
		given, equal = append(given, "c."+column+" IS NOT NULL"), append(equal, "p."+k.targets[i]+" = c."+column)
	}
	return fmt.Sprintf(orphansSQL, quoteID(k.child), strings.Join(given, " AND "), quoteID(k.parent), strings.Join(equal, " AND "))
}

var checkItem = regexp.MustCompile("^CONSTRAINT (" + quotedName + ") CHECK ")

// triggerHead matches the beginning of a trigger, which the server writes in one form however it was created.
var triggerHead = regexp.MustCompile(fmt.Sprintf("(?s)^(CREATE .*?TRIGGER )(%[1]s)( (?:BEFORE|AFTER) [A-Z]+ ON )(%[1]s)( FOR EACH ROW.*)$",
	quotedName))

// tableOfTrigger returns the table that a trigger is on.
func tableOfTrigger(o snapshot.Object) (snapshot.TableID, error) {
	m := triggerHead.FindStringSubmatch(o.Create)
	if m == nil {
		return snapshot.TableID{}, fmt.Errorf("trigger %s.%s is not laid out as SHOW CREATE TRIGGER does", o.Database, o.Name)
	}
	return snapshot.TableID{Database: o.Database, Name: sqltext.Name(m[4])}, nil
}

// triggerAs returns a trigger with another name, on another table. tableOfTrigger must accept it.
func triggerAs(o snapshot.Object, name string, table snapshot.TableID) snapshot.Object {
	m := triggerHead.FindStringSubmatch(o.Create)
	o.Database, o.Name, o.Create = table.Database, name, m[1]+sqltext.Identifier(name)+m[3]+sqltext.Identifier(table.Name)+m[5]
	return o
}

// requalify replaces the database from by to wherever a statement names one of its members, which are given in lower case. It leaves
// strings and comments alone, and columns of a table that is named like the database.
func requalify(statement, from, to string, members map[string]bool) string {
	var out strings.Builder
	for i := 0; i < len(statement); {
		end := tokenEnd(statement, i)
		token := statement[i:end]
		if next := end + 1; next < len(statement) && statement[end] == '.' && (i == 0 || statement[i-1] != '.') &&
			nameOf(token) == from && members[strings.ToLower(nameOf(statement[next:tokenEnd(statement, next)]))] {
			token = sqltext.Identifier(to)
		}
		out.WriteString(token)
		i = end
	}
	return out.String()
}

// nameOf is sqltext.Name for a token that may be a lone quote.
func nameOf(token string) string {
	if len(token) < 2 {
		return token
	}
	return sqltext.Name(token)
}

// tokenEnd is where the word, quoted text, comment or sign ends that begins at start.
func tokenEnd(text string, start int) int {
	rest := text[start:]
	until := func(closing string) int {
		if at := strings.Index(rest[1:], closing); at >= 0 {
			return start + 1 + at + len(closing)
		}
		return len(text)
	}
	switch c := rest[0]; {
	case c == '`' || c == '\'' || c == '"':
		return max(start+1, quotedEnd(text, start))
	case c == '#' || strings.HasPrefix(rest, "-- "):
		return until("\n")
	case strings.HasPrefix(rest, "/*") && !strings.HasPrefix(rest, "/*!"):
		return until("*/")
	}
	end := start
	for end < len(text) && isWordByte(text[end]) {
		end++
	}
	return max(start+1, end)
}

func isWordByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '_' || c == '$' || c >= 0x80
}

// shortened returns the first characters of a name, so many at most.
func shortened(name string, most int) string {
	runes := []rune(name)
	return string(runes[:min(len(runes), most)])
}
