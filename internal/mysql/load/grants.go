package load

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// splitGrant cuts a statement of SHOW GRANTS into one for each privilege, column and
// role: of those the server may refuse one and take the others.
func splitGrant(statement string) []string {
	list, isGrant := strings.CutPrefix(statement, "GRANT ")
	end := indexUnquoted(list, " ON ")
	if end < 0 {
		end = indexUnquoted(list, " TO ")
	}
	if !isGrant || end < 0 || strings.HasPrefix(list, "PROXY ") {
		return []string{statement}
	}
	var out []string
	for _, privilege := range splitList(list[:end]) {
		name, columns, limited := strings.Cut(privilege, " (")
		each := []string{name}
		if strings.HasPrefix(privilege, "`") { // a role
			each = []string{privilege}
		} else if limited {
			each = splitList(strings.TrimSuffix(columns, ")"))
			for i, column := range each {
				each[i] = name + " (" + column + ")"
			}
		}
		for _, one := range each {
			out = append(out, "GRANT "+one+list[end:])
		}
	}
	return out
}

// splitList cuts at commas that are in no name, no string and no brackets.
func splitList(list string) []string {
	var out []string
	start, depth := 0, 0
	for t := range sqltext.Scan(list, sqltext.Mode{}) {
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case t.Is(",") && depth == 0:
			out, start = append(out, strings.TrimSpace(list[start:t.At])), t.End()
		}
	}
	return append(out, strings.TrimSpace(list[start:]))
}

// renamed is a grant of one privilege under its later names, empty if it has none.
func renamed(statement string) (out []string) {
	name, rest, _ := strings.Cut(strings.TrimPrefix(statement, "GRANT "), " ")
	for _, later := range topology.PrivilegeSuccessors(name) {
		out = append(out, "GRANT "+later+" "+rest)
	}
	return slices.Clip(out)
}

// Grants are the statements that make an account that can fill a server: it has what root has, and they hold its
// password.
func Grants(a mysql.Account) []string {
	who := quoteAccount(a.User, "%")
	return []string{
		"CREATE USER IF NOT EXISTS " + who + " IDENTIFIED BY " + sqltext.String(a.Password),
		"GRANT ALL ON *.* TO " + who + " WITH GRANT OPTION",
		"GRANT PROXY ON ''@'' TO " + who + " WITH GRANT OPTION",
	}
}
