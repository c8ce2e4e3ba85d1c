package changes

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// FileWriter writes events as binary log files that mysqlbinlog reads. It begins a new file at the first transaction after the format
// description changes, or after the file reaches MaxBytes, as with max_binlog_size.
type FileWriter struct {
	// Next opens the next file. The previous file is complete by then.
	Next     func() (io.Writer, error)
	MaxBytes int64

	out             *bufio.Writer
	format, written []byte // the format description of incoming events, and of the current file
	size            int64
	inTransaction   bool               // the present one has had its BEGIN or XA START
	event           []byte             // buffer for the event being written
	payloads        event.PayloadCodec // edits events inside compressed transactions
}

const checksumBytes = replication.BinlogChecksumLength

// Event writes the next event, and begins a new file where one is due. It turns foreign key checks off in a delete event whose cascaded
// changes are in the log already, so that a replay does not cascade a second time.
func (w *FileWriter) Event(e binlog.Event) error {
	if len(e.Raw) < replication.EventHeaderSize+checksumBytes+1 && e.Format || len(e.Raw) < replication.EventHeaderSize {
		return fmt.Errorf("binary log: an event of %d bytes", len(e.Raw))
	}
	if e.Format {
		w.format = withoutCreationTime(e.Raw)
		w.format[event.FlagsAt] &^= byte(replication.LOG_EVENT_BINLOG_IN_USE_F) // or mysqlbinlog warns of a crash
		return nil
	}
	if e.Begins && w.format != nil && (w.out == nil || w.size >= w.MaxBytes || !sameFormat(w.format, w.written)) {
		if err := w.nextFile(); err != nil {
			return err
		}
	}
	if w.out == nil {
		return errors.New("binary log: it does not begin with a format description and a transaction")
	}
	raw, err := withoutSecondCascade(&w.payloads, e.Raw)
	if w.inTransaction = w.inTransaction && !e.Begins; err == nil {
		raw, err = w.payloads.Edit(raw, w.setsTooLate, event.DropExplicitDefaults)
	}
	if err != nil {
		return err
	}
	return w.write(raw, event.AnnouncesChecksums(w.written))
}

// setsTooLate reports whether mysqlbinlog would set explicit_defaults_for_timestamp for this event within a transaction, which the server
// refuses (error 1766). No statement there depends on it: a logged CREATE TABLE … SELECT has its columns spelled out.
func (w *FileWriter) setsTooLate(raw []byte) bool {
	if w.inTransaction {
		return event.SetsExplicitDefaults(raw)
	}
	q, _ := event.ParseQuery(raw)
	w.inTransaction = q.Text == "BEGIN" || strings.HasPrefix(q.Text, "XA START ")
	return false
}

// sameFormat compares two format descriptions without their headers and checksums, which differ from file to file.
func sameFormat(a, b []byte) bool {
	return bytes.Equal(a[replication.EventHeaderSize:len(a)-checksumBytes], b[replication.EventHeaderSize:len(b)-checksumBytes])
}

func (w *FileWriter) nextFile() error {
	if err := w.Flush(); err != nil {
		return err
	}
	file, err := w.Next()
	if err != nil {
		return err
	}
	w.out, w.written, w.size = bufio.NewWriterSize(file, 256<<10), w.format, int64(len(replication.BinLogFileHeader))
	if _, err := w.out.Write(replication.BinLogFileHeader); err != nil {
		return err
	}
	return w.write(w.written, true) // this one has a checksum even if the others have none
}

// write writes an event with its position in this file, and recomputes its checksum if it has one.
func (w *FileWriter) write(raw []byte, checksum bool) error {
	w.size += int64(len(raw))
	w.event = append(w.event[:0], raw...)
	binary.LittleEndian.PutUint32(w.event[event.PositionAt:], uint32(w.size))
	if checksum {
		event.SetChecksum(w.event)
	}
	_, err := w.out.Write(w.event)
	return err
}

// Flush writes the buffered events to the current file.
func (w *FileWriter) Flush() error {
	if w.out == nil {
		return nil
	}
	return w.out.Flush()
}
