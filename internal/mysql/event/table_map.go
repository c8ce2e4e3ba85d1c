package event

import (
	"bytes"

	"github.com/go-mysql-org/go-mysql/replication"
)

// MappedTable returns the names in a table map event, which share its memory. is is false for other events. After the table's number and
// flags, each name has a length before it and a zero byte after it (MySQL source documentation, "Table_map_event").
func MappedTable(raw []byte) (database, table []byte, is bool) {
	const namesAt = replication.EventHeaderSize + 8
	if Type(raw) != replication.TABLE_MAP_EVENT || len(raw) < namesAt {
		return nil, nil, false
	}
	names := bytes.SplitN(raw[namesAt:], []byte{0}, 3)
	if len(names) < 3 || len(names[0]) == 0 || len(names[1]) == 0 {
		return nil, nil, false
	}
	return names[0][1:], names[1][1:], true
}
