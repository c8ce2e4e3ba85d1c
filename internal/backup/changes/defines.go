package changes

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// HasDDL reports whether h, a stored range of the binary log, may change the definition of a database, table or account in scope, or change
// rows without row events. In doubt it returns true. It need not open compressed transactions: the server compresses none that holds a
// statement.
func HasDDL(ctx context.Context, h *binlog.History, scope binlog.Scope) (bool, error) {
	errFound := errors.New("found")
	err := h.Play(ctx, gtidset.Set{}, func(e binlog.Event) error {
		switch event.Type(e.Raw) {
		case replication.EXECUTE_LOAD_QUERY_EVENT, replication.INCIDENT_EVENT:
			return errFound
		case replication.QUERY_EVENT:
			if q, ok := event.ParseQuery(e.Raw); !ok || mayChangeSchema(q, scope) {
				return errFound
			}
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

// ViewDefiners returns the definers of the views that the binary log history creates, as user@host.
func ViewDefiners(ctx context.Context, h *binlog.History) (names []string, err error) {
	err = h.Play(ctx, gtidset.Set{}, func(e binlog.Event) error {
		if q, ok := event.ParseQuery(e.Raw); ok && startsWith(q, "CREATE ALGORITHM", "CREATE OR REPLACE ALGORITHM", "ALTER ALGORITHM") {
			tokens, _ := q.Tokens() // the server writes the head itself, with DEFINER=user@host
			if at := slices.IndexFunc(tokens, func(t sqltext.Token) bool { return t.Is("DEFINER") }); at >= 0 && at+4 < len(tokens) {
				names = append(names, tokens[at+2].Name()+"@"+tokens[at+4].Name())
			}
		}
		return nil
	})
	slices.Sort(names)
	return slices.Compact(names), err
}

// mayChangeSchema reports whether one statement may change a definition in scope, or rows without row events.
func mayChangeSchema(q event.Query, scope binlog.Scope) bool {
	if q.Delimits() || startsWith(q, "SAVEPOINT", "ROLLBACK") {
		return false
	}
	r := reachOf(q)
	if r == reachUnknown || startsWith(q, "XA") {
		return true
	}
	if len(scope.Users) > 0 && startsWith(q, accountPrefixes...) { // an account loses a role that is dropped
		return startsWith(q, "DROP", "RENAME") || slices.ContainsFunc(scope.Users,
			func(user string) bool { return strings.Contains(q.Text, user) })
	}
	names := namesIn(q)
	return slices.ContainsFunc(scope.Databases, func(name string) bool { return strings.EqualFold(name, q.Database) || names.has(name) }) ||
		slices.ContainsFunc(scope.Tables, func(id snapshot.TableID) bool {
			return names.hasTable(id) || r == reachDatabases && names.has(id.Database)
		})
}
