package changes

import (
	"bytes"
	"fmt"
	"strings"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
)

// RowsSummary is what a rows event did, without its values.
type RowsSummary struct {
	Rows int64
	// Columns are those that an update changed. Stamps are further ones that only got the time of the event. A column without a logged
	// name is "@1" or the like, as for mysqlbinlog.
	Columns, Stamps []string
}

// Summarize reads a rows event without decoding its values. It needs only the event's table map.
func Summarize(e event.Event) (s RowsSummary, err error) {
	const stamped, changed = 1, 2
	m := e.Parsed.(*replication.RowsEvent).Table
	splitter, states := newImageSplitter(m), make([]byte, m.ColumnCount)
	err = splitter.eachChange(e, func(before, after [][]byte) error {
		for i := range min(len(before), len(after)) {
			if states[i] == changed || after[i] == nil || before[i] != nil && bytes.Equal(before[i], after[i]) {
				continue
			}
			if states[i] = changed; splitter.columns[i].holdsTime(after[i], e.Timestamp) {
				states[i] = stamped
			}
		}
		s.Rows++
		return nil
	})
	for i, state := range states {
		if state == 0 {
			continue
		}
		name := fmt.Sprint("@", i+1)
		if i < len(m.ColumnName) {
			name = string(m.ColumnName[i])
		}
		if state == changed {
			s.Columns = append(s.Columns, name)
		} else {
			s.Stamps = append(s.Stamps, name)
		}
	}
	s.Rows = max(s.Rows, 1) // with binlog_row_image=MINIMAL, a row of defaults has no bytes
	return s, err
}

// holdsTime reports whether a value is within two seconds of a Unix time, in any time zone.
func (c *logColumn) holdsTime(value []byte, at uint32) bool {
	const zoneStep, furthestZone, slack = 15 * 60, 14 * 3600, 2
	var t temporal
	switch {
	case isMark(value, nullMark):
		return false
	case c.storage == gomysql.MYSQL_TYPE_TIMESTAMP2:
		t = decodeTimestamp2(value)
	case c.storage == gomysql.MYSQL_TYPE_DATETIME2:
		t = decodeDatetime2(value)
	}
	ahead := t.unix() - int64(at) + furthestZone + slack
	return ahead >= 0 && ahead <= 2*(furthestZone+slack) && ahead%zoneStep <= 2*slack
}

// HoldsTime reports whether a value is the time of its own write, as an application's "updated_at" is.
func (l *Layout) HoldsTime(column int, v Value, written uint32) bool {
	value, is := strings.CutPrefix(string(v), string(known))
	return is && l.all[column].holdsTime([]byte(value), written)
}
