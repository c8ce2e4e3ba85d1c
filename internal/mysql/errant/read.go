package errant

import (
	"bytes"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
)

// extractor copies the wanted transactions out of a binary log, as raw events and as SQL.
type extractor struct {
	event.Selection
	binlog  *partWriter
	sql     *sqlWriter
	written []byte // the format description event that was written last
}

// handleEvent processes one raw event, and reports whether more are needed.
func (r *extractor) handleEvent(raw []byte) (more bool, err error) {
	taken, err := r.Next(raw, r.render)
	if taken && err == nil {
		err = r.binlog.write(raw)
	}
	return err == nil && r.More(), err
}

// beginTransaction starts a wanted transaction in both outputs. It first writes the file header and format description if needed.
func (r *extractor) beginTransaction(serverID uint32) (err error) {
	if r.written == nil {
		err = r.binlog.write(replication.BinLogFileHeader)
	}
	if err == nil && !bytes.Equal(r.written, r.Format) {
		err, r.written = r.binlog.write(r.Format), r.Format
	}
	if err != nil {
		return err
	}
	return r.sql.writeTransactionHeader(r.Current.GTID, r.Current.Committed, serverID)
}

// render writes an event as SQL.
func (r *extractor) render(e event.Event) error {
	switch parsed := e.Parsed.(type) {
	case *replication.GTIDEvent, *replication.GtidTaggedLogEvent:
		return r.beginTransaction(e.ServerID)
	case *replication.QueryEvent:
		return r.sql.writeQuery(&e.EventHeader, parsed)
	case *replication.RowsEvent:
		if err := e.DecodeRows(); err != nil {
			return err
		}
		return r.sql.writeRows(parsed)
	}
	switch e.EventType {
	case replication.TABLE_MAP_EVENT, replication.ROWS_QUERY_EVENT:
		return nil
	case replication.XID_EVENT:
		return r.sql.writeLine("COMMIT;")
	case replication.XA_PREPARE_LOG_EVENT:
		return r.sql.writeComment("prepared here: XA PREPARE")
	}
	return r.sql.writeComment("an event of type %s, in the binary log only", e.EventType)
}
