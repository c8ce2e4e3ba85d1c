// Package describe says what the transactions of a binary log did: to which tables, to how many rows, by which statements.
// It needs no server and no schema, and holds one event at a time.
package describe

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/backup/changes"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/search"
)

// Reader turns the events of a binary log into one summary for each transaction.
type Reader struct {
	yield func(search.Transaction) error

	format []byte // the current format description event
	// outer reads the log's events, and inner those within a compressed transaction, which never have checksums.
	outer, inner *replication.BinlogParser
	checksum     int    // the number of checksum bytes at the end of each outer event
	images       []byte // the row images of the rows event that was parsed last
	payloads     event.PayloadCodec

	open search.Transaction // the transaction being read
}

// NewReader returns a Reader that gives each whole transaction to yield.
func NewReader(yield func(search.Transaction) error) *Reader { return &Reader{yield: yield} }

// Event consumes the next binary log event. An unfinished transaction is dropped when another one begins.
func (r *Reader) Event(e binlog.Event) error {
	switch {
	case e.Format:
		return r.setFormat(e.Raw)
	case r.outer == nil:
		return errors.New("the binary log does not begin with a format description")
	case e.Begins:
		r.open = search.Transaction{GTID: e.GTID.String(), Committed: e.Committed.UTC()}
	default:
		if err := r.take(r.outer, e.Raw, r.checksum); err != nil {
			return fmt.Errorf("transaction %s: %w", r.open.GTID, err)
		}
	}
	if !e.Ends {
		return nil
	}
	if len(r.open.Changes) == 0 {
		r.add(search.Change{Kind: search.Other})
	}
	return r.yield(r.open)
}

// setFormat passes a format description event to the parsers. It reuses them, because a transaction's table maps may be in an earlier
// segment of the log.
func (r *Reader) setFormat(raw []byte) error {
	if bytes.Equal(raw, r.format) {
		return nil
	}
	const fromEnd = 1 + replication.BinlogChecksumLength // the place of the checksum's algorithm
	if len(raw) < replication.EventHeaderSize+57+fromEnd {
		return fmt.Errorf("a format description of %d bytes", len(raw))
	}
	r.format, r.checksum = bytes.Clone(raw), 0
	if replication.BinlogChecksum(raw[len(raw)-fromEnd]) == replication.BINLOG_CHECKSUM_ALG_CRC32 {
		r.checksum = replication.BinlogChecksumLength
	}
	if r.outer == nil {
		r.outer, r.inner = r.newParser(), r.newParser()
	}
	unchecked := bytes.Clone(raw)
	unchecked[len(raw)-fromEnd] = byte(replication.BINLOG_CHECKSUM_ALG_OFF)
	_, outerErr := r.outer.Parse(r.format)
	_, innerErr := r.inner.Parse(unchecked)
	return errors.Join(outerErr, innerErr)
}

// newParser returns a parser that does not decode rows, but leaves the raw row images in r.images.
func (r *Reader) newParser() *replication.BinlogParser {
	p := replication.NewBinlogParser()
	p.SetTableMapOptionalMetaDecodeFunc(func([]byte) error { return nil })
	p.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, data []byte) error {
		at, err := e.DecodeHeader(data)
		r.images = data[at:]
		return err
	})
	return p
}

// take adds the changes of one event to the current transaction. checksum is the number of checksum bytes at the end of raw.
func (r *Reader) take(p *replication.BinlogParser, raw []byte, checksum int) error {
	if len(raw) < replication.EventHeaderSize+checksum {
		return fmt.Errorf("an event of %d bytes", len(raw))
	}
	switch event.Type(raw) {
	case replication.TABLE_MAP_EVENT:
		_, err := parse(p, bytes.Clone(raw)) // the parser keeps it
		return err
	case replication.WRITE_ROWS_EVENTv1, replication.WRITE_ROWS_EVENTv2:
		return r.rows(p, raw, search.Insert)
	case replication.UPDATE_ROWS_EVENTv1, replication.UPDATE_ROWS_EVENTv2, replication.PARTIAL_UPDATE_ROWS_EVENT:
		return r.rows(p, raw, search.Update)
	case replication.DELETE_ROWS_EVENTv1, replication.DELETE_ROWS_EVENTv2:
		return r.rows(p, raw, search.Delete)
	case replication.QUERY_EVENT, replication.EXECUTE_LOAD_QUERY_EVENT:
		return r.query(raw)
	case replication.TRANSACTION_PAYLOAD_EVENT:
		return r.payloads.Each(raw[replication.EventHeaderSize:len(raw)-checksum], func(raw []byte) error { return r.take(r.inner, raw, 0) })
	case replication.INCIDENT_EVENT:
		r.add(search.Change{Kind: search.Other, Statement: "incident: the server could not log some changes"})
	}
	return nil
}

// parse parses a raw event. Its error omits the event's bytes, which the library would quote.
func parse(p *replication.BinlogParser, raw []byte) (replication.Event, error) {
	e, err := p.Parse(raw)
	if bad, ok := errors.AsType[*replication.EventError](err); ok {
		return nil, fmt.Errorf("%s: %s", bad.Header.EventType, bad.Err)
	} else if err != nil {
		return nil, err
	}
	return e.Event, nil
}

// rows adds the table and row count of a rows event to the current transaction.
func (r *Reader) rows(p *replication.BinlogParser, raw []byte, kind search.Kind) error {
	parsed, err := parse(p, raw)
	if err != nil {
		return err
	}
	e := parsed.(*replication.RowsEvent)
	c := search.Change{Kind: kind, Database: string(e.Table.Schema), Table: string(e.Table.Table), Destroys: kind != search.Insert}
	if c.Rows, err = changes.CountRows(e, r.images, event.Type(raw) == replication.PARTIAL_UPDATE_ROWS_EVENT); err != nil {
		c.Rows, c.Statement = 0, "(its rows could not be counted)" // the table is known, and the mistake may come later
	}
	r.add(c)
	return nil
}

// query adds the changes of a query event to the current transaction.
func (r *Reader) query(raw []byte) error {
	q, ok := event.ParseQuery(raw)
	if !ok {
		return errors.New("a statement's event is cut off")
	}
	if q.Delimits() { // nearly all of them
		return nil
	}
	for _, c := range describe(q) {
		r.add(c)
	}
	return nil
}

// add adds c to the current transaction, and merges it with an earlier change of the same table and kind.
func (r *Reader) add(c search.Change) {
	at := slices.IndexFunc(r.open.Changes, func(o search.Change) bool {
		return o.Kind == c.Kind && o.Table == c.Table && o.Database == c.Database
	})
	if at < 0 {
		r.open.Changes = append(r.open.Changes, c)
		return
	}
	earlier := &r.open.Changes[at]
	earlier.Rows += c.Rows
	earlier.Destroys = earlier.Destroys || c.Destroys
	if earlier.Statement == "" {
		earlier.Statement = c.Statement
	}
}
