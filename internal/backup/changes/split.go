package changes

import (
	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
)

// A split image has these very slices for NULL, and for a JSON document of which only a part is logged.
var nullMark, partMark = []byte("\x00null"), []byte("\x00part")

func isMark(value, mark []byte) bool { return len(value) > 0 && &value[0] == &mark[0] }

// newImageSplitter returns a decoder that only finds the values of images: no column has a place, so none is decoded.
func newImageSplitter(m *replication.TableMapEvent) *rowDecoder {
	l := &rowDecoder{columns: make([]logColumn, m.ColumnCount)}
	for i := range l.columns {
		l.columns[i] = logColumnOf(m, i)
	}
	return l
}

// split appends the values of the first image to values, one for each column of the log, and returns the other images. A column that is
// not in the bitmap present gets nil.
func (l *rowDecoder) split(values [][]byte, images, present []byte) (_ [][]byte, rest []byte, err error) {
	logged := 0
	for i := range l.columns {
		if event.HasBit(present, i) {
			logged++
		}
	}
	if len(images) < (logged+7)/8 {
		return nil, nil, errRowImage
	}
	nulls, rest, at := images[:(logged+7)/8], images[(logged+7)/8:], 0
	for i := range l.columns {
		var value []byte
		if event.HasBit(present, i) {
			if value, at = nullMark, at+1; !event.HasBit(nulls, at-1) {
				prefix, size := l.columns[i].valueSize(rest)
				if size < 0 || prefix+size > len(rest) {
					return nil, nil, errRowImage
				}
				value, rest = rest[prefix:prefix+size], rest[prefix+size:]
			}
		}
		values = append(values, value)
	}
	return values, rest, nil
}

// eachChange calls yield with the split images of each row of a rows event. before is nil for an insert, and after for a delete.
// Both are valid only during the call.
func (l *rowDecoder) eachChange(e event.Event, yield func(before, after [][]byte) error) (err error) {
	rows := e.Parsed.(*replication.RowsEvent)
	var first, second [][]byte
	var rest []byte
	for images := e.Images; len(images) > 0 && err == nil; images = rest {
		if first, rest, err = l.split(first[:0], images, rows.ColumnBitmap1); err != nil {
			return err
		}
		var parts []byte
		if e.EventType == replication.PARTIAL_UPDATE_ROWS_EVENT {
			// An option byte says whether a bit for each JSON column follows. A part of a document has a length like a whole one.
			size := 1
			if event.HasBit(rest, 0) {
				size += (int(rows.Table.JsonColumnCount()) + 7) / 8
			}
			if len(rest) < size {
				return errRowImage
			}
			parts, rest = rest[1:size], rest[size:]
		}
		if rows.ColumnBitmap2 != nil {
			second, rest, err = l.split(second[:0], rest, rows.ColumnBitmap2)
		}
		switch {
		case err != nil || len(rest) == len(images):
			return errRowImage
		case rows.Type() == replication.EnumRowsEventTypeInsert:
			err = yield(nil, first)
		default:
			l.markParts(first, second, parts)
			err = yield(first, second)
		}
	}
	return err
}

// markParts replaces the JSON values that the bitmap parts names. One without differences is the document as it was before.
func (l *rowDecoder) markParts(before, after [][]byte, parts []byte) {
	for i, document := 0, 0; i < len(after) && len(parts) > 0; i++ {
		if l.columns[i].storage != gomysql.MYSQL_TYPE_JSON {
			continue
		}
		switch document++; {
		case !event.HasBit(parts, document-1):
		case len(after[i]) == 0:
			after[i] = before[i]
		default:
			after[i] = partMark
		}
	}
}
