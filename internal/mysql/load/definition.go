package load

import (
	"errors"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// definition is the output of SHOW CREATE TABLE in three parts: the head before the opening parenthesis, one item for each column, index
// and constraint, and the tail with the table options.
type definition struct {
	head  string
	items []string
	tail  string
}

// The text that SHOW CREATE TABLE prints before, between and after a table's columns, indexes and constraints.
const (
	definitionOpens  = " (\n  "
	definitionJoins  = ",\n  "
	definitionCloses = "\n)"
)

var errDefinition = errors.New("statement is not laid out as SHOW CREATE TABLE does")

// parseDefinition splits the output of SHOW CREATE TABLE. It fails unless the parts join to the same text, byte for byte.
func parseDefinition(create string) (definition, error) {
	var d definition
	start, depth := 0, 0
	for t := range sqltext.Scan(create, sqltext.Mode{}) {
		switch i := t.At; t.Text {
		case "(":
			if depth++; depth == 1 && d.head == "" {
				if i == 0 {
					return d, errDefinition
				}
				d.head, start = create[:i-1], i+1
			}
		case ",":
			if depth == 1 {
				d.items = append(d.items, strings.TrimPrefix(create[start:i], "\n  "))
				start = i + 1
			}
		case ")":
			if depth--; depth == 0 {
				d.items = append(d.items, strings.TrimSuffix(strings.TrimPrefix(create[start:i], "\n  "), "\n"))
				d.tail = create[i+1:]
				if d.String() != create {
					return d, errDefinition
				}
				return d, nil
			}
		}
	}
	return d, errDefinition
}

// firstToken returns the first SQL token of text, with its quotes.
func firstToken(text string) string {
	for t := range sqltext.Scan(text, sqltext.Mode{}) {
		if t.Kind != sqltext.Unclear {
			return t.Text
		}
	}
	return ""
}

func (d definition) String() string {
	return d.head + definitionOpens + strings.Join(d.items, definitionJoins) + definitionCloses + d.tail
}

// without returns the definition without the items (column, index and constraint lines) for which drop is true.
func (d definition) without(drop func(item string) bool) definition {
	kept := make([]string, 0, len(d.items))
	for _, item := range d.items {
		if !drop(item) {
			kept = append(kept, item)
		}
	}
	d.items = kept
	return d
}

// missing returns the column, index and constraint lines that other has and d lacks, in order.
func (d definition) missing(other definition) []string {
	have := map[string]bool{}
	for _, item := range d.items {
		have[item] = true
	}
	return other.without(func(item string) bool { return have[item] }).items
}

// withInheritedCollation removes the COLLATE clause from columns that only inherit the table's collation. SHOW CREATE TABLE prints those
// with COLLATE alone, and explicit ones with CHARACTER SET too. Sending COLLATE back would make the collation explicit.
func (d definition) withInheritedCollation() definition {
	at := indexUnquoted(d.tail, " COLLATE=")
	if at < 0 {
		return d
	}
	collation, _, _ := strings.Cut(d.tail[at+len(" COLLATE="):], " ")
	collation, _, _ = strings.Cut(collation, "\n")
	clause := " COLLATE " + collation
	items := make([]string, len(d.items))
	for i, item := range d.items {
		items[i] = item
		if !strings.HasPrefix(item, "`") || indexUnquoted(item, " CHARACTER SET ") >= 0 {
			continue
		}
		at := indexUnquoted(item, clause)
		if at < 0 {
			continue
		}
		if rest := item[at+len(clause):]; rest == "" || rest[0] == ' ' {
			items[i] = item[:at] + rest
		}
	}
	d.items = items
	return d
}

// keyName returns the quoted name of the index that a line of SHOW CREATE TABLE defines, or "" for the primary key and other lines.
func keyName(item string) string {
	for _, kind := range []string{"KEY ", "UNIQUE KEY ", "FULLTEXT KEY ", "SPATIAL KEY "} {
		if rest, ok := strings.CutPrefix(item, kind); ok && strings.HasPrefix(rest, "`") {
			return firstToken(rest)
		}
	}
	return ""
}

// isFulltext reports whether a line of SHOW CREATE TABLE defines a FULLTEXT index.
func isFulltext(item string) bool { return strings.HasPrefix(item, "FULLTEXT KEY ") }

// isForeignKey says whether a line of SHOW CREATE TABLE is CONSTRAINT `name` FOREIGN KEY ….
func isForeignKey(item string) bool {
	head := sqltext.Head(item, sqltext.Mode{}, 4)
	return len(head) == 4 && head[0].Is("CONSTRAINT") && sqltext.Begins(head[2:], "FOREIGN KEY")
}

// deferrableKeys returns the indexes that can be built after the load. It excludes the key that identifies rows, indexes on an
// AUTO_INCREMENT column (which needs one), and InnoDB's FTS_DOC_ID_INDEX.
func (d definition) deferrableKeys(t snapshot.Table) []string {
	counted := ""
	for _, item := range d.items {
		if strings.HasPrefix(item, "`") && indexUnquoted(item, " AUTO_INCREMENT") >= 0 {
			counted = firstToken(item)
		}
	}
	var keys []string
	for _, item := range d.items {
		name := keyName(item)
		if name == "" || name == sqltext.Identifier(t.KeyName) || name == "`FTS_DOC_ID_INDEX`" {
			continue
		}
		if counted != "" && strings.Contains(item[len(name):], counted) {
			continue
		}
		keys = append(keys, item)
	}
	return keys
}

// indexUnquoted is strings.Index that skips quoted names and string literals.
func indexUnquoted(text, sought string) int {
	at := strings.Index(text, sought)
	for t := range sqltext.Scan(text, sqltext.Mode{}) {
		if at <= t.At {
			break
		}
		if at < t.End() && (t.Kind == sqltext.QuotedName || t.Kind == sqltext.Literal) {
			if at = strings.Index(text[t.End():], sought); at >= 0 {
				at += t.End()
			}
		}
	}
	return at
}

func quoteID(t snapshot.TableID) string { return sqltext.Identifier(t.Database, t.Name) }
