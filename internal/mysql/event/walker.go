package event

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Event is one event of a binary log. Its bytes are valid only during the call that gets it, except those of a table map.
type Event struct {
	replication.EventHeader
	Raw []byte
	// Parsed is nil unless the event is a GTID, a query, a table map or rows.
	Parsed replication.Event
	// Images are the rows of a rows event, as they are logged.
	Images []byte
}

// DecodeRows fills in the Rows of a rows event, with times in UTC and JSON as MySQL's text.
func (e Event) DecodeRows() error {
	rows := e.Parsed.(*replication.RowsEvent)
	empty := true // go-mysql would decode rows without columns for ever
	for i := range rows.ColumnCount {
		empty = empty && !HasBit(rows.ColumnBitmap1, int(i)) && !HasBit(rows.ColumnBitmap2, int(i))
	}
	if len(e.Images) > 0 && empty || rows.DecodeData(0, e.Images) != nil { // go-mysql's error has the values
		return fmt.Errorf("binary log: rows of %s.%s do not fit their table map", rows.Table.Schema, rows.Table.Table)
	}
	return nil
}

// Walker parses a binary log, and holds one event at a time, also of a compressed transaction. The zero value is before the first event.
type Walker struct {
	// Format is the latest format description.
	Format []byte

	outer, inner *replication.BinlogParser // the events within a compressed transaction never have checksums
	images       []byte
	payloads     PayloadCodec
}

// Walk calls take with the raw event, or with each event of a compressed transaction. It keeps format descriptions to itself.
func (w *Walker) Walk(raw []byte, take func(Event) error) error {
	switch {
	case Type(raw) == replication.FORMAT_DESCRIPTION_EVENT:
		return w.setFormat(raw)
	case w.Format == nil:
		return errors.New("binary log: it does not begin with a format description")
	case Type(raw) == replication.TRANSACTION_PAYLOAD_EVENT:
		if AnnouncesChecksums(w.Format) {
			raw = raw[:max(replication.EventHeaderSize, len(raw)-crc32.Size)]
		}
		return w.payloads.Each(raw[replication.EventHeaderSize:], func(raw []byte) error { return w.visit(w.inner, raw, take) })
	}
	return w.visit(w.outer, raw, take)
}

// setFormat keeps the parsers, because a transaction's table maps may be in an earlier segment of the stored log.
func (w *Walker) setFormat(raw []byte) error {
	if bytes.Equal(raw, w.Format) {
		return nil
	} else if w.Format == nil {
		w.outer, w.inner = w.newParser(), w.newParser()
	}
	if _, err := parse(w.outer, bytes.Clone(raw)); err != nil {
		return err
	}
	w.Format = bytes.Clone(raw)
	_, err := parse(w.inner, WithoutChecksum(raw))
	return err
}

func (w *Walker) newParser() *replication.BinlogParser {
	p := replication.NewBinlogParser()
	p.SetTimestampStringLocation(time.UTC)
	p.SetRenderJSONAsMySQLText(true)
	p.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, data []byte) error {
		at, err := e.DecodeHeader(data)
		w.images = data[at:]
		return err
	})
	return p
}

func (w *Walker) visit(p *replication.BinlogParser, raw []byte, take func(Event) error) (err error) {
	e := Event{Raw: raw}
	if e.EventHeader.Decode(raw) != nil {
		return fmt.Errorf("binary log: an event of %d bytes has no sound header", len(raw))
	}
	switch w.images = nil; e.EventType {
	case replication.TABLE_MAP_EVENT:
		e.Raw = bytes.Clone(raw) // the parser keeps it
		fallthrough
	case replication.GTID_EVENT, replication.GTID_TAGGED_LOG_EVENT, replication.QUERY_EVENT, replication.PARTIAL_UPDATE_ROWS_EVENT,
		replication.WRITE_ROWS_EVENTv1, replication.UPDATE_ROWS_EVENTv1, replication.DELETE_ROWS_EVENTv1,
		replication.WRITE_ROWS_EVENTv2, replication.UPDATE_ROWS_EVENTv2, replication.DELETE_ROWS_EVENTv2:
		if e.Parsed, err = parse(p, e.Raw); err != nil {
			return err
		}
	}
	e.Images = w.images
	return take(e)
}

// parse guards go-mysql, which trusts the lengths in an event, and quotes the event's bytes in its errors.
func parse(p *replication.BinlogParser, raw []byte) (parsed replication.Event, err error) {
	defer func() {
		if recover() != nil || err != nil {
			parsed, err = nil, fmt.Errorf("binary log: a %s of %d bytes cannot be read", Type(raw), len(raw))
		}
	}()
	if raw = slices.Clip(raw); Type(raw) == replication.TABLE_MAP_EVENT {
		passMembers(raw)
	}
	e, err := p.Parse(raw)
	if err != nil {
		return nil, err
	}
	return e.Event, nil
}

// Selection walks through the wanted transactions of a server's binary log, and leaves the others unparsed.
type Selection struct {
	Walker
	Wanted gtidset.Set
	// Found are the wanted transactions that have begun, and Current is the last of them. Open is true until that has ended.
	Found   gtidset.Set
	Current Step
	Open    bool

	stream BoundaryTracker
}

// Next consumes a raw event, and walks through it if its transaction is wanted. taken says that.
func (s *Selection) Next(raw []byte, take func(Event) error) (taken bool, err error) {
	step, err := s.stream.Next(raw)
	if step.Begins && s.Wanted.Contains(step.GTID) && !s.Found.Contains(step.GTID) {
		s.Found, s.Current, s.Open = s.Found.Union(step.GTID), step, true
	}
	if taken = s.Open && !step.Artificial; err == nil && (taken || step.Format) {
		s.Open = s.Open && !step.Ends
		err = s.Walk(raw, take)
	}
	return taken, err
}

// More reports whether a wanted event is still to come.
func (s *Selection) More() bool { return s.Open || !s.Found.Contains(s.Wanted) }
