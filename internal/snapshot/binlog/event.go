package binlog

import (
	"encoding/binary"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Event is one event of a binary log.
type Event struct {
	// Raw is the event as the server logged it. It is valid only during the callback.
	Raw []byte
	// Format is true for a format description event, which belongs to no transaction.
	Format bool
	// Begins is true for the first event of a transaction. GTID and Committed are then its GTID and its original commit time, by the clock of
	// the server that first committed it.
	Begins    bool
	GTID      gtidset.Set
	Committed time.Time
	// Ends is true for the last event of a transaction.
	Ends bool
	// Work is what its replay costs, if the log that is shipped tells that. It is not stored with the event.
	Work Work
}

// Each calls yield with each event of a segment: first the format description, then the events of its transactions.
func (s Segment) Each(yield func(Event) error) error {
	first := true
	return snapshot.EachRow(s.Events, func(stored []byte) error {
		if first {
			first = false
			return yield(Event{Raw: stored, Format: true})
		}
		e, err := decodeEvent(stored)
		if err != nil {
			return err
		}
		return yield(e)
	})
}

// These flags, in a byte before each stored event, mark the first and last event of a transaction, because this package does not parse
// events. The first event is also stored with the transaction's GTID and commit time.
const (
	eventBegins = 1
	eventEnds   = 2
)

// encodeEvent appends the stored form of e to dst: a flag byte, the GTID and commit time if e begins a transaction, and the raw event.
func encodeEvent(dst []byte, e Event) []byte {
	flags := byte(0)
	if e.Begins {
		flags |= eventBegins
	}
	if e.Ends {
		flags |= eventEnds
	}
	dst = append(dst, flags)
	if e.Begins {
		dst = snapshot.AppendRow(dst, []byte(e.GTID.String()))
		dst = binary.AppendVarint(dst, e.Committed.UnixMicro())
	}
	return append(dst, e.Raw...)
}

// decodeEvent parses a binary log event as a segment stores it: flags, the GTID and commit time if it begins a transaction, raw bytes.
func decodeEvent(stored []byte) (e Event, err error) {
	if len(stored) == 0 {
		return e, snapshot.ErrDamaged
	}
	e.Begins, e.Ends = stored[0]&eventBegins != 0, stored[0]&eventEnds != 0
	e.Raw = stored[1:]
	if !e.Begins {
		return e, nil
	}
	size, used := binary.Uvarint(e.Raw)
	if used <= 0 || size > uint64(len(e.Raw)-used) {
		return e, snapshot.ErrDamaged
	}
	if e.GTID, err = gtidset.Parse(string(e.Raw[used : used+int(size)])); err != nil {
		return e, err
	}
	e.Raw = e.Raw[used+int(size):]
	micros, used := binary.Varint(e.Raw)
	if used <= 0 {
		return e, snapshot.ErrDamaged
	}
	e.Committed, e.Raw = time.UnixMicro(micros).UTC(), e.Raw[used:]
	return e, nil
}
