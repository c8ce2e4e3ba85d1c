package changes

import "github.com/go-mysql-org/go-mysql/replication"

// CountRows counts the rows in images, the raw row data of a rows event, without decoding their values. It needs only the event's table
// map. partial says that the event is a PARTIAL_UPDATE_ROWS_EVENT.
func CountRows(e *replication.RowsEvent, images []byte, partial bool) (rows int64, err error) {
	l := newImageSplitter(e.Table)
	var empty []byte
	for ; len(images) > 0; rows++ {
		before := len(images)
		if empty, images, err = l.next(empty[:0], images, e.ColumnBitmap1); err != nil {
			return rows, err
		}
		if partial {
			// An option byte says whether a bit for each JSON column follows. A part of a document has a length like a whole one.
			size := 1
			if len(images) > 0 && images[0]&1 != 0 {
				size += (int(e.Table.JsonColumnCount()) + 7) / 8
			}
			if len(images) < size {
				return rows, errRowImage
			}
			images = images[size:]
		}
		if e.ColumnBitmap2 != nil {
			if empty, images, err = l.next(empty[:0], images, e.ColumnBitmap2); err != nil {
				return rows, err
			}
		}
		if len(images) == before {
			return rows, errRowImage
		}
	}
	return max(rows, 1), nil // with binlog_row_image=MINIMAL, a row of defaults has no bytes
}

// newImageSplitter returns a decoder that only finds where each row image ends: no column has a place, so none is decoded.
func newImageSplitter(m *replication.TableMapEvent) *rowDecoder {
	l := &rowDecoder{columns: make([]logColumn, m.ColumnCount)}
	for i := range l.columns {
		l.columns[i] = logColumnOf(m, i)
	}
	return l
}
