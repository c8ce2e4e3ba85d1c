package load

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// splitGrant splits a line of SHOW GRANTS into one statement for each privilege, column and role, because the server may refuse only some.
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

// splitList splits at commas outside quoted names, strings and parentheses.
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

// successorGrants returns the grants that replace a grant of one privilege in newer MySQL versions, if there are any.
func successorGrants(statement string) (out []string) {
	name, rest, _ := strings.Cut(strings.TrimPrefix(statement, "GRANT "), " ")
	for _, later := range topology.PrivilegeSuccessors(name) {
		out = append(out, "GRANT "+later+" "+rest)
	}
	return slices.Clip(out)
}

// Grants returns the statements that create a restore account with root's privileges. They contain its password.
func Grants(a mysql.Account) []string {
	who := quoteAccount(a.User, "%")
	return []string{
		"CREATE USER IF NOT EXISTS " + who + " IDENTIFIED BY " + sqltext.String(a.Password),
		"GRANT ALL ON *.* TO " + who + " WITH GRANT OPTION",
		"GRANT PROXY ON ''@'' TO " + who + " WITH GRANT OPTION",
	}
}
