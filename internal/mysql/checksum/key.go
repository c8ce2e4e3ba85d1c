package checksum

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/keyset"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/verify"
)

// rangeClauses returns the FROM, WHERE, ORDER BY and LIMIT clauses that select the first rows of a key range.
func rangeClauses(t verify.Table, r verify.Range, limit int) string {
	where := "TRUE"
	if r.After != nil {
		where += " AND (" + keyset.Beyond(t.Key, r.After, true) + ")"
	}
	if r.UpTo != nil {
		where += " AND (" + keyset.Beyond(t.Key, r.UpTo, false) + " OR " + keyset.Equals(t.Key, r.UpTo) + ")"
	}
	return fmt.Sprintf("%s WHERE %s ORDER BY %s LIMIT %d", fromClause(t), where, keyset.Order(t.Key), limit)
}

// rowClauses returns the FROM and WHERE clauses that select the row with this key.
func rowClauses(t verify.Table, key verify.Key) string {
	return fromClause(t) + " WHERE " + keyset.Equals(t.Key, key)
}

func fromClause(t verify.Table) string {
	return fmt.Sprintf("FROM %s AS t FORCE INDEX (%s)", t.Name, sqltext.Identifier(t.Index))
}
