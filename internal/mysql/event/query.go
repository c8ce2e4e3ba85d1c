package event

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// Query is a statement of the binary log.
type Query struct {
	Text     string
	Database string // the session's default database
	Mode     sqltext.Mode
}

// QueryOf returns the statement of a parsed query event.
func QueryOf(e *replication.QueryEvent) Query {
	return Query{Text: string(e.Query), Database: string(e.Schema), Mode: StatusVars(e.StatusVars).Mode()}
}

// Delimits reports whether the statement is the BEGIN, COMMIT or ROLLBACK that the server logs around a transaction.
func (q Query) Delimits() bool {
	return q.Text == "BEGIN" || q.Text == "COMMIT" || q.Text == "ROLLBACK"
}

// Head returns at most the first n tokens of the statement.
func (q Query) Head(n int) []sqltext.Token { return sqltext.Head(q.Text, q.Mode, n) }

// Tokens returns the statement's tokens, without comments. certain is false if the server may have tokenized it differently.
func (q Query) Tokens() (tokens []sqltext.Token, certain bool) { return sqltext.Tokens(q.Text, q.Mode) }

// The layout of a query event (MySQL source documentation, "Query_event"). Status variables, database and text follow its fixed part. The
// event of LOAD DATA has more fixed fields: a file's number, two offsets and a flag.
const (
	databaseLengthAt = replication.EventHeaderSize + 8
	statusLengthAt   = replication.EventHeaderSize + 11
	queryFixed       = replication.EventHeaderSize + 13
	loadFixed        = queryFixed + 13
)

// ParseQuery returns the statement of a raw query event. ok is false for another kind of event, or a truncated one.
func ParseQuery(raw []byte) (q Query, ok bool) {
	e, ok := splitQueryEvent(raw)
	return QueryOf(&e), ok
}

// splitQueryEvent returns the status variables, database and text of a raw query event, as slices of raw.
func splitQueryEvent(raw []byte) (e replication.QueryEvent, ok bool) {
	statusAt := queryFixed
	if t := Type(raw); t == replication.EXECUTE_LOAD_QUERY_EVENT {
		statusAt = loadFixed
	} else if t != replication.QUERY_EVENT {
		return e, false
	}
	if HasChecksum(raw) {
		raw = raw[:len(raw)-crc32.Size]
	}
	if len(raw) < statusAt {
		return e, false
	}
	from := statusAt + int(binary.LittleEndian.Uint16(raw[statusLengthAt:]))
	to := from + int(raw[databaseLengthAt])
	if to >= len(raw) {
		return e, false
	}
	return replication.QueryEvent{StatusVars: raw[statusAt:from], Schema: raw[from:to], Query: raw[to+1:]}, true
}

// EditQuery returns a copy of raw, a complete query event, after edit has overwritten bytes of its text or its variables.
func EditQuery(raw []byte, edit func(text []byte, vars StatusVars)) []byte {
	edited := slices.Clone(raw)
	e, _ := splitQueryEvent(edited)
	if edit(e.Query, e.StatusVars); HasChecksum(raw) {
		SetChecksum(edited)
	}
	return edited
}

// NewQueryEvent builds a query event for statement, with the timestamp and server ID of raw, and without a database or status variables.
func NewQueryEvent(raw []byte, statement string) []byte {
	like := slices.Concat(raw[:replication.EventHeaderSize], make([]byte, queryFixed-replication.EventHeaderSize+1), []byte(statement))
	binary.LittleEndian.PutUint16(like[FlagsAt:], replication.LOG_EVENT_SUPPRESS_USE_F)
	if !HasChecksum(raw) {
		binary.LittleEndian.PutUint32(like[sizeAt:], uint32(len(like)))
		return like
	}
	binary.LittleEndian.PutUint32(like[sizeAt:], uint32(len(like)+crc32.Size))
	return binary.LittleEndian.AppendUint32(like, crc32.ChecksumIEEE(like))
}

// DropExplicitDefaults makes a query event say nothing of explicit_defaults_for_timestamp, in place. An empty catalog has the same length,
// and MySQL uses no catalog.
func DropExplicitDefaults(raw []byte) {
	e, _ := splitQueryEvent(raw)
	if value := StatusVars(e.StatusVars).lookup(explicitDefaults); value != nil {
		copy(e.StatusVars[cap(e.StatusVars)-cap(value)-1:], []byte{catalog, 0})
	}
}

// SetsExplicitDefaults reports whether raw is a query event that has explicit_defaults_for_timestamp.
func SetsExplicitDefaults(raw []byte) bool {
	e, _ := splitQueryEvent(raw)
	return StatusVars(e.StatusVars).lookup(explicitDefaults) != nil
}
