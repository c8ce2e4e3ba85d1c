package sqltext

import (
	"slices"
	"strings"
)

// GrantLevel is the kind of object that a grant is on.
type GrantLevel uint8

// The levels of grants.
const (
	OnServer   GrantLevel = iota + 1 // *.*
	OnDatabase                       // its name may have the wildcards % and _
	OnTable                          // or on a view
	OnProcedure
	OnFunction
	OnLibrary
	OnAccount // GRANT PROXY
	OfRoles   // the Privileges are roles
)

// Grant is a GRANT in the output of SHOW GRANTS.
type Grant struct {
	Privileges []Privilege
	On         GrantLevel
	// Database and Name are the object's, without quotes, as far as its level has them.
	Database, Name string

	rest string // the statement after its privileges
}

// Privilege is a privilege such as SHOW VIEW, or a role with its quotes.
type Privilege struct {
	Name    string
	Columns []string // without quotes; none for a privilege on the whole object
}

// ParseGrant reads a line of SHOW GRANTS. ok is false for a REVOKE, which is how a partial revoke is shown, and for what it cannot read.
func ParseGrant(statement string) (g Grant, ok bool) {
	tokens, _ := Tokens(statement, Mode{})
	end := slices.IndexFunc(tokens, func(t Token) bool { return t.Is("ON", "TO") })
	if end < 2 || !tokens[0].Is("GRANT") {
		return Grant{}, false
	}
	g.rest = statement[tokens[end-1].End():]
	for _, text := range SplitList(statement[tokens[1].At:tokens[end].At]) {
		p := Privilege{Name: text}
		if at := IndexUnquoted(text, " ("); at >= 0 {
			list, _ := Tokens(text[at:], Mode{})
			p = Privilege{text[:at], (*tokenCursor)(&list).parseNameList()}
			if p.Columns == nil {
				return Grant{}, false
			}
		}
		g.Privileges = append(g.Privileges, p)
	}
	switch c := tokenCursor(tokens[end:]); {
	case !c.accept("ON"):
		g.On = OfRoles
	case tokens[1].Is("PROXY"):
		g.On = OnAccount
	case c.accept("* . *"):
		g.On = OnServer
	default:
		g.On = OnTable
		for word, level := range map[string]GrantLevel{"PROCEDURE": OnProcedure, "FUNCTION": OnFunction, "LIBRARY": OnLibrary} {
			if c.accept(word) {
				g.On = level
			}
		}
		if g.Database = c.parseName(); c.accept(". *") {
			g.On = OnDatabase
		} else if c.accept(".") {
			g.Name = c.parseName()
		}
		if !c.accept("TO") {
			return Grant{}, false
		}
	}
	return g, true
}

// Columns returns the columns of all privileges. One may occur more than once.
func (g Grant) Columns() (columns []string) {
	for _, p := range g.Privileges {
		columns = append(columns, p.Columns...)
	}
	return columns
}

// String returns the statement with the Privileges that g has now.
func (g Grant) String() string {
	list := make([]string, len(g.Privileges))
	for i, p := range g.Privileges {
		if list[i] = p.Name; len(p.Columns) > 0 {
			list[i] += " (" + Identifiers(p.Columns, ", ") + ")"
		}
	}
	return "GRANT " + strings.Join(list, ", ") + g.rest
}

// SplitGrant splits a line of SHOW GRANTS into one statement for each privilege, column and role, because a server may refuse only some.
func SplitGrant(statement string) (parts []string) {
	g, ok := ParseGrant(statement)
	if !ok {
		return []string{statement}
	}
	add := func(name string, columns ...string) {
		parts = append(parts, Grant{Privileges: []Privilege{{name, columns}}, rest: g.rest}.String())
	}
	for _, p := range g.Privileges {
		if len(p.Columns) == 0 {
			add(p.Name)
		}
		for _, column := range p.Columns {
			add(p.Name, column)
		}
	}
	return parts
}
