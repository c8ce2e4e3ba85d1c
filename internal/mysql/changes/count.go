package changes

import (
	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// CountRows counts the rows in the images of a rows event, without decoding their values. It needs only the event's table
// map. partial says that the event is a PARTIAL_UPDATE_ROWS_EVENT.
func CountRows(e *replication.RowsEvent, images []byte, partial bool) (rows int64, err error) {
	columns := make([]logColumn, e.Table.ColumnCount)
	for i := range columns {
		columns[i] = logColumn{storage: e.Table.ColumnType[i], meta: int(e.Table.ColumnMeta[i])}
		if columns[i].storage == gomysql.MYSQL_TYPE_STRING {
			columns[i].unfold()
		}
	}
	for ; len(images) > 0; rows++ {
		before := len(images)
		if images, err = skipImage(images, columns, e.ColumnBitmap1); err != nil {
			return rows, err
		}
		if partial {
			// An option byte says whether a bit for each JSON column follows. A part of a document has a length like a whole one.
			size := 1
			if len(images) > 0 && images[0]&1 != 0 {
				size += (int(e.Table.JsonColumnCount()) + 7) / 8
			}
			if len(images) < size {
				return rows, errImage
			}
			images = images[size:]
		}
		if e.ColumnBitmap2 != nil {
			if images, err = skipImage(images, columns, e.ColumnBitmap2); err != nil {
				return rows, err
			}
		}
		if len(images) == before {
			return rows, errImage
		}
	}
	return max(rows, 1), nil // with binlog_row_image=MINIMAL, a row of defaults has no bytes
}

// skipImage returns what follows the first image. present is the bitmap of the columns that it has.
func skipImage(image []byte, columns []logColumn, present []byte) ([]byte, error) {
	logged := 0
	for i := range columns {
		if bit(present, i) {
			logged++
		}
	}
	if len(image) < (logged+7)/8 {
		return nil, errImage
	}
	nulls, rest := image[:(logged+7)/8], image[(logged+7)/8:]
	at := 0
	for i := range columns {
		if !bit(present, i) {
			continue
		}
		if at++; bit(nulls, at-1) {
			continue
		}
		prefix, size := columns[i].size(rest)
		if size < 0 || prefix+size > len(rest) {
			return nil, errImage
		}
		rest = rest[prefix+size:]
	}
	return rest, nil
}
