package errant

import (
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// VendorTables are the tables that RDS and Aurora, Cloud SQL and Azure write by themselves, as replicate_wild_ignore_table takes them.
var VendorTables = []string{`mysql.rds\_%`, `mysql.heartbeat`, `mysql.\_\_%`}

// IsVendorTable reports whether one of VendorTables matches.
func IsVendorTable(schema, table string) bool {
	return schema == "mysql" && slices.ContainsFunc(VendorTables, func(pattern string) bool {
		name, wild := strings.CutSuffix(strings.ReplaceAll(strings.TrimPrefix(pattern, "mysql."), `\`, ""), "%")
		return table == name || wild && strings.HasPrefix(table, name)
	})
}

// isVendorEvent reports whether the event changes only a vendor's table. With binlog_format = MIXED, which RDS has, it is a statement.
func isVendorEvent(e event.Event) bool {
	switch parsed := e.Parsed.(type) {
	case *replication.TableMapEvent:
		return IsVendorTable(string(parsed.Schema), string(parsed.Table))
	case *replication.RowsEvent:
		return IsVendorTable(string(parsed.Table.Schema), string(parsed.Table.Table))
	case *replication.QueryEvent:
		return IsVendorTable(writtenTable(string(parsed.Schema), event.QueryOf(parsed).Head(9)))
	}
	// These prepare a statement, which is judged itself.
	return slices.Contains([]replication.EventType{replication.INTVAR_EVENT, replication.USER_VAR_EVENT, replication.RAND_EVENT},
		e.EventType)
}

// beforeTable are the words between the beginning of a simple write and its table.
var beforeTable = strings.Fields("INSERT REPLACE UPDATE DELETE CREATE TRUNCATE IGNORE INTO FROM TABLE IF NOT EXISTS")

// writtenTable returns the first table of a statement that begins with these tokens, in the given default database.
func writtenTable(database string, head []sqltext.Token) (schema, table string) {
	switch i := slices.IndexFunc(head, func(t sqltext.Token) bool { return !slices.Contains(beforeTable, strings.ToUpper(t.Text)) }); {
	case i < 1:
		return "", ""
	case i+2 < len(head) && head[i+1].Text == ".":
		return head[i].Name(), head[i+2].Name()
	default:
		return database, head[i].Name()
	}
}
