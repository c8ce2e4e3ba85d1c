package snapshot

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// IndexWork returns how many bytes of rows can be loaded in the time that the table's secondary indexes take to build.
func IndexWork(t Table, rows TableSummary) (bytes int64) {
	const perEntry, perFulltextByte = 100, 4
	d, _ := sqltext.ParseDefinition(t.Create) // else its indexes are not deferred
	for _, item := range d.Items {
		if sqltext.IsFulltext(item) {
			bytes += perFulltextByte * rows.Bytes
		} else if sqltext.KeyName(item) != "" {
			bytes += perEntry * rows.Rows
		}
	}
	return bytes
}

// FileExtents returns the parts of a chunk of a data file that take room on disk, each with its offset. The zeros after a page with
// InnoDB's page compression are a hole.
func FileExtents(chunk []byte) iter.Seq2[int, []byte] {
	// FIL_PAGE_TYPE and FIL_PAGE_COMPRESSED in MySQL's source, storage/innobase/include/fil0types.h and fil0fil.h.
	const block, typeAt, compressedPage = 4096, 24, 14
	return func(yield func(int, []byte) bool) {
		from, compressed := 0, false
		for at := 0; at+block <= len(chunk); at += block {
			switch b := chunk[at : at+block]; {
			case binary.BigEndian.Uint16(b[typeAt:]) == compressedPage:
				compressed = true
			case compressed && !slices.ContainsFunc(b, func(c byte) bool { return c != 0 }):
				if from < at && !yield(from, chunk[from:at]) {
					return
				}
				from = at + block
			}
		}
		if from < len(chunk) {
			yield(from, chunk[from:])
		}
	}
}
