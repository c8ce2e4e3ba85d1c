package load

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// successorGrants returns the grants that replace a grant of one privilege in newer MySQL versions, if there are any.
func successorGrants(statement string) (out []string) {
	name, rest, _ := strings.Cut(strings.TrimPrefix(statement, "GRANT "), " ")
	for _, later := range mysqlversion.PrivilegeSuccessors(name) {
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
