package proxy

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// lockChange is a statement's effect on its session's table locks, which the server's status flags do not show.
type lockChange int

const (
	keepsLocks lockChange = iota
	takesLocks
	releasesLocks
)

// noAttributes precedes the text of a COM_QUERY if the client supports query attributes and sends none.
const noAttributes = "\x00\x01"

// mayCallProcedure reports whether a query may begin with a procedure call, which can commit a part of its work and then fail.
func mayCallProcedure(query []byte) bool {
	head := sqltext.Head(strings.TrimPrefix(string(query), noAttributes), sqltext.Mode{}, 1)
	return len(head) == 0 || head[0].Kind == sqltext.Unclear || head[0].Is("CALL", "EXECUTE")
}

// lockChangeOf reports whether a query takes or releases table locks, judging by its first words.
func lockChangeOf(query []byte) lockChange {
	text := strings.TrimPrefix(string(query), noAttributes)
	switch head := sqltext.Head(text, sqltext.Mode{}, 2); {
	case sqltext.Begins(head, "LOCK TABLES"), sqltext.Begins(head, "LOCK TABLE"):
		return takesLocks
	case sqltext.Begins(head, "UNLOCK TABLES"), sqltext.Begins(head, "UNLOCK TABLE"), sqltext.Begins(head, "BEGIN"),
		sqltext.Begins(head, "START TRANSACTION"):
		return releasesLocks
	case sqltext.Begins(head, "FLUSH"): // WITH READ LOCK, FOR EXPORT
		all, _ := sqltext.Tokens(text, sqltext.Mode{})
		if slices.ContainsFunc(all, func(t sqltext.Token) bool { return t.Is("LOCK", "EXPORT") }) {
			return takesLocks
		}
	}
	return keepsLocks
}
