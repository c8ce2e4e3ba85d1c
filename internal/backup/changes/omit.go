package changes

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// omitter removes from a binary log replay what the restore must not apply: accounts, scheduled events, or all DDL.
type omitter struct {
	omit binlog.Omit
	// second is true if the next event is the second of its transaction.
	second bool
	// grantTables are the table IDs under which this transaction has mapped grant tables, such as mysql.user.
	grantTables []string
}

// send passes an event to send unless it is omitted. An omitted statement becomes an empty transaction.
func (o *omitter) send(e binlog.Event, send func(raw []byte) error) error {
	alone := o.second && e.Ends
	if o.second = e.Begins; e.Begins {
		o.grantTables = nil
	}
	if alone {
		if q, ok := event.ParseQuery(e.Raw); ok && o.omits(q) {
			if err := send(event.NewQueryEvent(e.Raw, "BEGIN")); err != nil {
				return err
			}
			return send(event.NewQueryEvent(e.Raw, "COMMIT"))
		}
	}
	if o.omit.Accounts && o.isGrantTableEvent(e.Raw) {
		return nil
	}
	return send(e.Raw)
}

// omits reports whether the replay leaves out this statement.
func (o *omitter) omits(q event.Query) bool {
	return len(o.omit.AllButRowsOf) > 0 || o.omit.Accounts && startsWith(q, accountPrefixes...) || o.omit.Events && objectKind(q) == "EVENT"
}

// objectKind returns VIEW, FUNCTION, PROCEDURE, TRIGGER or EVENT for a statement that creates, alters or drops one, and otherwise "".
func objectKind(q event.Query) string {
	isKind := func(t sqltext.Token) bool { return t.Is("EVENT", "VIEW", "TRIGGER", "FUNCTION", "PROCEDURE") }
	if head := q.Head(2); len(head) < 2 || !head[0].Is("CREATE", "ALTER", "DROP") ||
		!isKind(head[1]) && !head[1].Is("DEFINER", "OR", "ALGORITHM", "SQL") {
		return ""
	}
	tokens, _ := q.Tokens()
	for i := 1; i < len(tokens); i++ {
		if isKind(tokens[i]) && !tokens[i-1].Is("=", "@", ".") { // or it is of the definer
			return strings.ToUpper(tokens[i].Text)
		}
	}
	return ""
}

// grantTable matches the database and table name of a grant table in a table map event.
var grantTable = regexp.MustCompile(`^\x05mysql\x00(?s:.)(?:user|db|global_grants|tables_priv|columns_priv|procs_priv|proxies_priv|` +
	`default_roles|role_edges|password_history)\x00`)

// isGrantTableEvent reports whether an event maps or changes a table of accounts, as after UPDATE mysql.user. Both kinds begin with the
// table's number in six bytes and two of flags (MySQL source documentation, "Table_map_event").
func (o *omitter) isGrantTableEvent(raw []byte) bool {
	body := raw[replication.EventHeaderSize:]
	switch event.Type(raw) {
	case replication.TABLE_MAP_EVENT:
		if len(body) > 8 && grantTable.Match(body[8:]) {
			o.grantTables = append(o.grantTables, string(body[:6]))
			return true
		}
	case replication.WRITE_ROWS_EVENTv2, replication.UPDATE_ROWS_EVENTv2, replication.DELETE_ROWS_EVENTv2,
		replication.PARTIAL_UPDATE_ROWS_EVENT:
		return len(body) > 8 && slices.Contains(o.grantTables, string(body[:6]))
	}
	return false
}

// plainFilters returns the statement that removes all replication filters but the one for divertRows.
func plainFilters(omit binlog.Omit) string {
	if omit.Filled == nil {
		return fmt.Sprintf(noFiltersSQL, "")
	}
	return fmt.Sprintf(noFiltersSQL, "'"+divertedLetter+"%.%'")
}

// startStatements returns the statements that start replication for a binary log replay. If omit selects tables, a replication filter drops
// the rows of all others, also inside compressed transactions.
func startStatements(omit binlog.Omit) []string {
	if len(omit.AllButRowsOf) == 0 {
		return []string{plainFilters(omit), startReplicaSQL}
	}
	names := make([]string, len(omit.AllButRowsOf))
	for i, id := range omit.AllButRowsOf {
		names[i] = sqltext.Identifier(id.Database, id.Name)
	}
	return []string{plainFilters(omit), fmt.Sprintf(onlyTablesSQL, strings.Join(names, ", ")), startReplicaSQL}
}
