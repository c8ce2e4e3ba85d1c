package event

import (
	"bytes"
	"encoding/binary"
	"slices"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

const namesAt = replication.EventHeaderSize + 8

// MappedTable returns the names in a table map event, which share its memory. is is false for other events. After the table's number and
// flags, each name has a length before it and a zero byte after it (MySQL source documentation, "Table_map_event").
func MappedTable(raw []byte) (database, table []byte, is bool) {
	if Type(raw) != replication.TABLE_MAP_EVENT || len(raw) < namesAt {
		return nil, nil, false
	}
	names := bytes.SplitN(raw[namesAt:], []byte{0}, 3)
	if len(names) < 3 || len(names[0]) == 0 || len(names[1]) == 0 {
		return nil, nil, false
	}
	return names[0][1:], names[1][1:], true
}

// NewTableMap builds a table map event without a checksum for other columns. like gives it its header, flags and names.
func NewTableMap(like, types, meta, nullable []byte) []byte {
	database, table, _ := MappedTable(like)
	raw := slices.Clone(like[:namesAt+len(database)+len(table)+4])
	raw = slices.Concat(raw, gomysql.PutLengthEncodedString(types), gomysql.PutLengthEncodedString(meta), nullable)
	binary.LittleEndian.PutUint32(raw[sizeAt:], uint32(len(raw)))
	return raw
}

// passMembers reads over the members of each ENUM and SET in a table map, and panics if there are fewer than it claims. go-mysql would
// first allocate room for them.
func passMembers(tableMap []byte) {
	rest := fields(tableMap[namesAt:])
	rest.take(uint64(rest.take(1)[0]) + 1)
	rest.take(uint64(rest.take(1)[0]) + 1)
	columns := len(rest.take(rest.length()))
	rest.take(rest.length())
	for rest.take(uint64(columns+7) / 8); len(rest) > replication.BinlogChecksumLength; {
		kind, lists := rest.take(1)[0], rest.take(rest.length())
		for len(lists) > 0 && (kind == replication.TABLE_MAP_OPT_META_SET_STR_VALUE || kind == replication.TABLE_MAP_OPT_META_ENUM_STR_VALUE) {
			for range lists.length() {
				lists.take(lists.length())
			}
		}
	}
}

// fields are the unread bytes of an event.
type fields []byte

func (f *fields) take(n uint64) (taken fields) {
	taken, *f = (*f)[:n:n], (*f)[n:]
	return taken
}

func (f *fields) length() uint64 {
	n, _, size := gomysql.LengthEncodedInt(*f)
	f.take(uint64(max(1, size)))
	return n
}
