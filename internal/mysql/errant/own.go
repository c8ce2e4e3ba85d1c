package errant

import (
	"regexp"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
)

// OwnMark is the comment in the ALTER EVENT with which failoverd switches a scheduled event on or off at a new master. The next master
// does the same, and that reaches this server by replication.
const OwnMark = "/* failoverd: status only */"

// maxOwnPayload is more bytes than a compressed write probe has. A longer transaction is not unpacked.
const maxOwnPayload = 4096

// probeSQL matches a write probe that is logged as a statement.
var probeSQL = regexp.MustCompile(`^INSERT INTO failoverd \. heartbeat \( watcher , written \) VALUES \( ' , UTC_TIMESTAMP \( 6 \) \) ` +
	`ON DUPLICATE KEY UPDATE written = UTC_TIMESTAMP \( 6 \)$`)

// isOwnStatement reports whether failoverd wrote the statement by itself, and will overwrite what it changed.
func isOwnStatement(q event.Query) bool {
	const probeTokens = 30
	return strings.HasPrefix(q.Text, "ALTER "+OwnMark) || probeSQL.MatchString(normalizeTokens(q.Head(probeTokens+1)))
}

// isHeartbeatTable reports whether the table is that of the write probes.
func isHeartbeatTable(t *replication.TableMapEvent) bool {
	return string(t.Schema) == "failoverd" && string(t.Table) == "heartbeat"
}

// isWriteProbe reports whether an event of the write probes' table only changes the time in rows. The applier finds a row by its key,
// whatever its time is. A row that only one server has would stop the applier when the master inserts it too.
func isWriteProbe(e *replication.RowsEvent) bool {
	if e.Type() != replication.EnumRowsEventTypeUpdate {
		return false
	}
	for images := range slices.Chunk(e.Rows, 2) {
		before, _ := images[0][0].(string)
		if after := images[1][0]; after != nil && after != any(before) { // a minimal image leaves the key out
			return false
		}
	}
	return true
}
