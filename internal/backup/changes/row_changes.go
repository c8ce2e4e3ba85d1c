package changes

import (
	"errors"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// ErrPartialImage means that a rows event lacks columns.
var ErrPartialImage = errors.New("the binary log has only parts of the rows (binlog_row_image = FULL helps)")

// EachWholeRow calls yield with each image of a rows event, and the canonical row of table t that it stands for. An update has two for
// each row. names are all columns of the table, the generated ones too: they are for a log without names.
func EachWholeRow(t snapshot.Table, names []string, e *replication.RowsEvent, images []byte, yield func(image, row []byte)) error {
	for i := range int(e.ColumnCount) {
		if !event.HasBit(e.ColumnBitmap1, i) || e.ColumnBitmap2 != nil && !event.HasBit(e.ColumnBitmap2, i) {
			return ErrPartialImage
		}
	}
	if len(e.Table.ColumnName) == 0 {
		for _, name := range names {
			e.Table.ColumnName = append(e.Table.ColumnName, []byte(name))
		}
	}
	// MySQL applies an image by position. Only the hidden columns of functional indexes may follow the table's own.
	if logged := e.Table.ColumnNameString(); int(e.ColumnCount) < len(names) || len(logged) < len(names) ||
		!slices.Equal(logged[:len(names)], names) {
		return errors.New("its columns have changed since")
	}
	decoder, err := newRowDecoder(t, e.Table)
	for err == nil && len(images) > 0 {
		var row, rest []byte
		if row, rest, err = decoder.next(nil, images, e.ColumnBitmap1); err == nil {
			yield(images[:len(images)-len(rest)], row)
			images = rest
		}
	}
	return err
}
