package changes

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology"
)

// Defines reports whether a statement of a history may change a definition in scope, or rows without row events. It errs on
// the side of yes. It need not open compressed transactions: the server compresses none that holds a statement.
func Defines(ctx context.Context, h *binlog.History, scope binlog.Scope) (bool, error) {
	errFound := errors.New("found")
	err := h.Play(ctx, topology.GTIDSet{}, func(e binlog.Event) error {
		switch replication.EventType(e.Raw[4]) {
		case replication.EXECUTE_LOAD_QUERY_EVENT:
			return errFound
		case replication.QUERY_EVENT:
			if database, statement, ok := cutQuery(e.Raw); !ok || mayDefine(database, statement, scope) {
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

// viewDefiner finds the definer in the statement of a view, whose head the server writes itself.
var viewDefiner = regexp.MustCompile("^(?:CREATE|ALTER) (?:OR REPLACE )?ALGORITHM=\\w+ DEFINER=`((?:[^`]|``)*)`@`([^`]*)` ")

// ViewDefiners returns the definers of the views that a history makes, as user@host.
func ViewDefiners(ctx context.Context, h *binlog.History) (names []string, err error) {
	err = h.Play(ctx, topology.GTIDSet{}, func(e binlog.Event) error {
		if replication.EventType(e.Raw[4]) == replication.QUERY_EVENT {
			_, statement, _ := cutQuery(e.Raw)
			if m := viewDefiner.FindStringSubmatch(statement); m != nil {
				names = append(names, strings.ReplaceAll(m[1], "``", "`")+"@"+m[2])
			}
		}
		return nil
	})
	slices.Sort(names)
	return slices.Compact(names), err
}

// cutQuery returns the default database and the statement of a query event (MySQL source documentation, "Query_event").
func cutQuery(raw []byte) (database, statement string, ok bool) {
	if hasChecksum(raw) {
		raw = raw[:len(raw)-crc32.Size]
	}
	if len(raw) < queryFixed {
		return "", "", false
	}
	from := queryFixed + int(binary.LittleEndian.Uint16(raw[queryStatusLengthAt:]))
	to := from + int(raw[queryDatabaseLengthAt])
	if to >= len(raw) {
		return "", "", false
	}
	return string(raw[from:to]), string(raw[to+1:]), true
}

// hasChecksum reports whether an event ends with its CRC-32, as it does unless binlog_checksum is NONE.
func hasChecksum(raw []byte) bool {
	end := len(raw) - crc32.Size
	return crc32.ChecksumIEEE(raw[:end]) == binary.LittleEndian.Uint32(raw[end:])
}

// mayDefine judges one statement, which ran with that default database.
func mayDefine(database, statement string, scope binlog.Scope) bool {
	if statement == "BEGIN" || statement == "COMMIT" || strings.HasPrefix(statement, "SAVEPOINT ") ||
		strings.HasPrefix(statement, "ROLLBACK") {
		return false
	}
	r, text := reachOf(statement), strings.ToLower(statement)
	if r == anything || strings.HasPrefix(statement, "XA ") {
		return true
	}
	return slices.ContainsFunc(scope.Databases, func(name string) bool { return strings.EqualFold(name, database) || mentions(text, name) }) ||
		slices.ContainsFunc(scope.Tables, func(id snapshot.TableID) bool {
			return mentions(text, id.Name) || r == databases && mentions(text, id.Database)
		})
}
