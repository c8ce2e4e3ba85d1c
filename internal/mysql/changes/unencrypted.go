package changes

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"regexp"

	"github.com/go-mysql-org/go-mysql/replication"
)

var (
	mayEncrypt = regexp.MustCompile(`(?i)^(?:CREATE|ALTER)\s+(?:TABLE|DATABASE|SCHEMA|TABLESPACE)\b`)
	// clauses finds the option, and what may hide one that is none: quoted text, comments and brackets.
	clauses = regexp.MustCompile(`(?is)\b(ENCRYPTION)\s*=?\s*['"]Y['"]|'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|/\*[^!].*?\*/|[()]|` + "`[^`]*`")
)

// The layout of a query event (MySQL source documentation, "Query_event"). The status variables follow its fixed part,
// and default_table_encryption is the last of them.
const (
	queryFixed             = replication.EventHeaderSize + 13
	queryDatabaseLengthAt  = replication.EventHeaderSize + 8
	queryStatusLengthAt    = replication.EventHeaderSize + 11
	defaultTableEncryption = 20
)

// withoutEncryption returns a copy of an event whose statement asks for encryption, changed so that it does not. It
// returns nil for all other events.
func withoutEncryption(raw []byte) []byte {
	if len(raw) < queryFixed || replication.EventType(raw[4]) != replication.QUERY_EVENT {
		return nil
	}
	statusEnd := queryFixed + int(binary.LittleEndian.Uint16(raw[queryStatusLengthAt:]))
	start := statusEnd + int(raw[queryDatabaseLengthAt]) + 1
	if start >= len(raw) || bytes.HasPrefix(raw[start:], []byte("BEGIN")) || !mayEncrypt.MatchString(withoutComments(string(raw[start:]))) {
		return nil
	}
	plain := bytes.Clone(raw)
	depth := 0
	for _, match := range clauses.FindAllSubmatchIndex(raw[start:], -1) {
		switch first := raw[start+match[0]]; {
		case first == '(':
			depth++
		case first == ')':
			depth--
		case match[2] >= 0 && depth == 0:
			plain[start+match[1]-2] = 'N'
		}
	}
	if bytes.HasSuffix(raw[queryFixed:statusEnd], []byte{defaultTableEncryption, 1}) {
		plain[statusEnd-1] = 0
	}
	if bytes.Equal(plain, raw) {
		return nil
	}
	if end := len(raw) - crc32.Size; crc32.ChecksumIEEE(raw[:end]) == binary.LittleEndian.Uint32(raw[end:]) {
		binary.LittleEndian.PutUint32(plain[end:], crc32.ChecksumIEEE(plain[:end]))
	}
	return plain
}
