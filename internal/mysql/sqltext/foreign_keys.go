package sqltext

import "strings"

// Action is the referential action of a foreign key, such as CASCADE. It is empty where the definition names none.
type Action string

// The actions of ON DELETE and ON UPDATE.
const (
	Cascade    Action = "CASCADE"
	SetNull    Action = "SET NULL"
	SetDefault Action = "SET DEFAULT"
	Restrict   Action = "RESTRICT"
	NoAction   Action = "NO ACTION"
)

// ChangesRows reports whether the action deletes or updates child rows.
func (a Action) ChangesRows() bool { return a == Cascade || a == SetNull || a == SetDefault }

// ForeignKey is a foreign key of a table. No name in it is quoted.
type ForeignKey struct {
	Name    string
	Columns []string
	// ParentDatabase is empty for a parent in the child's database.
	ParentDatabase, Parent string
	ParentColumns          []string
	OnDelete, OnUpdate     Action
}

// ForeignKeys returns the foreign keys in the result of SHOW CREATE TABLE. If certain is false, the table may have others.
func ForeignKeys(create string) (keys []ForeignKey, certain bool) {
	if !strings.Contains(strings.ToUpper(create), "FOREIGN") {
		return nil, true
	}
	tokens, certain := Tokens(create, Mode{ANSIQuotes: true}) // the server writes no string in double quotes
	for i := range tokens {
		if !Begins(tokens[i:], "FOREIGN KEY") {
			continue
		}
		rest := tokenCursor(tokens[i+2:])
		key, ok := rest.parseForeignKey()
		if i >= 2 && tokens[i-2].Is("CONSTRAINT") {
			key.Name = tokens[i-1].Name()
		}
		if certain = certain && ok; ok {
			keys = append(keys, key)
		}
	}
	return keys, certain
}

// tokenCursor holds the tokens that a parser has not read yet.
type tokenCursor []Token

// parseForeignKey reads what follows FOREIGN KEY, up to the end of the table's item.
func (c *tokenCursor) parseForeignKey() (key ForeignKey, ok bool) {
	if !Begins(*c, "(") {
		c.parseName() // a person may name its index here
	}
	if key.Columns = c.parseNameList(); key.Columns == nil || !c.accept("REFERENCES") {
		return key, false
	}
	if key.Parent = c.parseName(); c.accept(".") {
		key.ParentDatabase, key.Parent = key.Parent, c.parseName()
	}
	if key.ParentColumns = c.parseNameList(); c.accept("MATCH") {
		c.parseName()
	}
	for range 2 { // a person may write them in either order
		if c.accept("ON DELETE") {
			key.OnDelete = c.parseAction()
		} else if c.accept("ON UPDATE") {
			key.OnUpdate = c.parseAction()
		}
	}
	return key, len(key.ParentColumns) == len(key.Columns) && (c.accept(",") || c.accept(")"))
}

// accept consumes phrase if the tokens begin with it, and reports whether they did.
func (c *tokenCursor) accept(phrase string) bool {
	found := Begins(*c, phrase)
	if found {
		*c = (*c)[1+strings.Count(phrase, " "):]
	}
	return found
}

func (c *tokenCursor) parseName() (name string) {
	if len(*c) > 0 {
		name, *c = (*c)[0].Name(), (*c)[1:]
	}
	return name
}

// parseNameList consumes a list of names in parentheses. It returns nil if there is none.
func (c *tokenCursor) parseNameList() (names []string) {
	for more := c.accept("("); more; more = c.accept(",") {
		names = append(names, c.parseName())
	}
	if !c.accept(")") {
		return nil
	}
	return names
}

// parseAction consumes the action after ON DELETE or ON UPDATE, such as CASCADE. It returns "" if there is none.
func (c *tokenCursor) parseAction() Action {
	for _, a := range []Action{Cascade, SetNull, SetDefault, Restrict, NoAction} {
		if c.accept(string(a)) {
			return a
		}
	}
	return ""
}
