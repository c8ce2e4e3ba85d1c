package changes

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// omitter takes out of a history what a replay is to leave out.
type omitter struct {
	omit binlog.Omit
	// second says that the next event is the second of its transaction.
	second bool
	// grantTables are the numbers under which this transaction has mapped tables of accounts.
	grantTables []string
}

// send gives an event of a transaction to send, or what stands for it.
func (o *omitter) send(e binlog.Event, send func(raw []byte) error) error {
	alone := o.second && e.Ends
	if o.second = e.Begins; e.Begins {
		o.grantTables = nil
	}
	if alone && replication.EventType(e.Raw[4]) == replication.QUERY_EVENT {
		if _, statement, ok := cutQuery(e.Raw); ok && o.omits(statement) {
			if err := send(queryLike(e.Raw, "BEGIN")); err != nil {
				return err
			}
			return send(queryLike(e.Raw, "COMMIT"))
		}
	}
	if o.omit.Accounts && o.ofGrantTable(e.Raw) {
		return nil
	}
	return send(e.Raw)
}

var (
	// comments also matches the marks around a comment that is executed, and not what is between them.
	comments         = regexp.MustCompile(`(?s)/\*!\d*|/\*.*?\*/|\*/`)
	accountStatement = regexp.MustCompile(`(?i)^\s*(?:(?:CREATE|ALTER|DROP|RENAME)\s+(?:USER|ROLE)|SET\s+(?:PASSWORD|DEFAULT\s+ROLE)|` +
		`GRANT|REVOKE)\b`)
	eventStatement = regexp.MustCompile(`(?i)^\s*(?:CREATE|ALTER|DROP)\s+(?:DEFINER\s*=\s*(?:` + "`[^`]*`" + `|'[^']*'|"[^"]*"|\s*@\s*|` +
		`[\w.%$()-])+\s+)?EVENT\b`)
	grantTable = regexp.MustCompile(`^\x05mysql\x00(?s:.)(?:user|db|global_grants|tables_priv|columns_priv|procs_priv|proxies_priv|` +
		`default_roles|role_edges|password_history)\x00`)
)

func (o *omitter) omits(statement string) bool {
	if len(o.omit.AllButRowsOf) > 0 || !o.omit.Accounts && !o.omit.Events {
		return len(o.omit.AllButRowsOf) > 0
	}
	statement = comments.ReplaceAllString(withoutComments(statement), " ")
	return o.omit.Accounts && accountStatement.MatchString(statement) || o.omit.Events && eventStatement.MatchString(statement)
}

// ofGrantTable reports whether an event maps or changes a table of accounts, as after UPDATE mysql.user. Both kinds begin with the
// table's number in six bytes and two of flags (MySQL source documentation, "Table_map_event").
func (o *omitter) ofGrantTable(raw []byte) bool {
	body := raw[replication.EventHeaderSize:]
	switch replication.EventType(raw[4]) {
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

// startStatements start a replay. The server leaves out the rows of other tables itself, also within compressed transactions.
func startStatements(omit binlog.Omit) []string {
	if len(omit.AllButRowsOf) == 0 {
		return []string{noFiltersSQL, startReplicaSQL}
	}
	names := make([]string, len(omit.AllButRowsOf))
	for i, id := range omit.AllButRowsOf {
		names[i] = sqltext.Identifier(id.Database, id.Name)
	}
	return []string{noFiltersSQL, fmt.Sprintf(onlyTablesSQL, strings.Join(names, ", ")), startReplicaSQL}
}

// queryLike returns a query event with the time and the origin of another one, and without a database or variables.
func queryLike(raw []byte, statement string) []byte {
	event := slices.Concat(raw[:replication.EventHeaderSize], make([]byte, 13+1), []byte(statement))
	binary.LittleEndian.PutUint16(event[flagsAt:], replication.LOG_EVENT_SUPPRESS_USE_F)
	const sizeAt = 9
	if hasChecksum(raw) {
		binary.LittleEndian.PutUint32(event[sizeAt:], uint32(len(event)+crc32.Size))
		return binary.LittleEndian.AppendUint32(event, crc32.ChecksumIEEE(event))
	}
	binary.LittleEndian.PutUint32(event[sizeAt:], uint32(len(event)))
	return event
}
