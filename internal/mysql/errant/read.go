package errant

import (
	"bytes"
	"fmt"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// extractor copies the wanted transactions out of a binary log, as raw events and as SQL.
type extractor struct {
	stream event.BoundaryTracker
	parser *replication.BinlogParser
	wanted gtidset.Set
	found  gtidset.Set
	binlog *partWriter
	sql    *sqlWriter

	format  []byte // the format description event that applies to the next events
	written []byte // the format description event that was written last
	open    bool   // the present transaction is wanted and has not ended
}

// newExtractor returns an extractor that copies the wanted transactions out of a binary log: as events to binlog, and as text to sql.
func newExtractor(wanted gtidset.Set, binlog *partWriter, sql *sqlWriter) *extractor {
	return &extractor{parser: newParser(), wanted: wanted, binlog: binlog, sql: sql}
}

// newParser returns a parser whose values rowFormatter can write as SQL.
func newParser() *replication.BinlogParser {
	parser := replication.NewBinlogParser()
	parser.SetTimestampStringLocation(time.UTC)
	parser.SetRenderJSONAsMySQLText(true)
	return parser
}

// handleEvent processes one raw event, and reports whether more are needed.
func (r *extractor) handleEvent(raw []byte) (more bool, err error) {
	step, err := r.stream.Next(raw)
	if err != nil {
		return false, err
	}
	if step.Begins {
		r.open = r.wanted.Contains(step.GTID) && !r.found.Contains(step.GTID)
	}
	if !step.Format && (step.Artificial || !r.open) {
		return true, nil
	}
	e, err := r.parser.Parse(raw)
	switch {
	case err != nil:
		return false, fmt.Errorf("binary log: %w", err)
	case step.Format:
		r.format = raw
		return true, nil
	case step.Begins:
		err = r.beginTransaction(step, e.Header)
	default:
		err = r.render(e)
	}
	if err == nil {
		err = r.binlog.write(raw)
	}
	r.open = !step.Ends
	return err == nil && (r.open || !r.found.Contains(r.wanted)), err
}

// beginTransaction starts a wanted transaction in both outputs. It first writes the file header and format description if needed. step and
// header are those of the transaction's GTID event.
func (r *extractor) beginTransaction(step event.Step, header *replication.EventHeader) (err error) {
	r.found = r.found.Union(step.GTID)
	if r.written == nil {
		err = r.binlog.write(replication.BinLogFileHeader)
	}
	if err == nil && !bytes.Equal(r.written, r.format) {
		err = r.binlog.write(r.format)
		r.written = r.format
	}
	if err != nil {
		return err
	}
	return r.sql.writeTransactionHeader(step.GTID, step.Committed, header.ServerID)
}

// render writes an event as SQL.
func (r *extractor) render(e *replication.BinlogEvent) error {
	switch parsed := e.Event.(type) {
	case *replication.TransactionPayloadEvent:
		for _, inner := range parsed.Events {
			if err := r.render(inner); err != nil {
				return err
			}
		}
		return nil
	case *replication.QueryEvent:
		return r.sql.writeQuery(e.Header, parsed)
	case *replication.XIDEvent:
		return r.sql.writeLine("COMMIT;")
	case *replication.RowsEvent:
		return r.sql.writeRows(parsed)
	case *replication.TableMapEvent, *replication.RowsQueryEvent:
		return nil
	}
	if e.Header.EventType == replication.XA_PREPARE_LOG_EVENT {
		return r.sql.writeComment("prepared here: XA PREPARE")
	}
	return r.sql.writeComment("an event of type %s, in the binary log only", e.Header.EventType)
}
