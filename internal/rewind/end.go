package rewind

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/datadir"
	logevent "github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Tail is the part of a binary log that rewind cuts off: everything from the first transaction that the chain lacks.
type Tail struct {
	Log *Log
	// At is the byte offset in the file at which the tail begins.
	At int64
	// Set holds the tail's transactions that the chain lacks.
	Set gtidset.Set
	// Bytes is the length of the tail.
	Bytes int64
	// Kinds names the kinds of statement in the tail.
	Kinds []string
}

// ErrCannotRewind means that the binary log cannot be truncated safely. Nothing was changed.
var ErrCannotRewind = errors.New("the binary log stays as it is")

// End returns the tail of the log, from the first transaction in foreign (the GTIDs that the chain lacks). It verifies, as far as the file
// shows, that crash recovery will roll back each of them. The watchers make the final check, on the server's state after its start.
func (l *Log) End(foreign gtidset.Set) (*Tail, error) {
	on := testedSeriesOf(l.Version)
	if on == 0 {
		return nil, fmt.Errorf("%w: rewind was tested with MySQL %s, and this is %s", ErrCannotRewind, testedSeries, l.Version)
	}
	if !l.crashed {
		return nil, fmt.Errorf("%w: MySQL closed it cleanly, so everything in it was committed", ErrCannotRewind)
	}
	if others := foreign.WithoutServer(l.UUID); !others.Empty() {
		return nil, fmt.Errorf("%w: %s came from another server", ErrCannotRewind, others)
	}
	if earlier := foreign.Common(l.Earlier); !earlier.Empty() {
		return nil, fmt.Errorf("%w: %s is in an earlier file, and so was committed", ErrCannotRewind, earlier)
	}
	if missing := foreign.Minus(l.Held); !missing.Empty() || foreign.Empty() {
		return nil, fmt.Errorf("%w: it does not hold %s", ErrCannotRewind, missing)
	}
	end := &Tail{Log: l, At: -1, Set: foreign}
	t := &tailChecker{series: on, parser: l.newParser(), sessions: map[uint32]gtidset.Set{}}
	err := l.forEachEvent(0, func(at int64, raw []byte) error {
		if !isGTID(logevent.Type(raw)) && end.At < 0 {
			return nil
		}
		e, err := t.parser.Parse(raw)
		if err != nil {
			return err
		}
		gtid, begins, err := logevent.GTIDOf(e.Event)
		if err != nil {
			return err
		}
		if begins != nil && end.At < 0 && foreign.Contains(gtid) {
			end.At = at
		}
		if end.At < 0 {
			return nil
		}
		switch {
		case begins != nil && !foreign.Contains(gtid): // what waits for an acknowledgement is the last of a log
			return fmt.Errorf("%w: the chain has %s, which was written after transactions that it lacks", ErrCannotRewind, gtid)
		case begins != nil:
			return t.checkGTIDEvent(gtid, begins)
		}
		return t.checkEvent(e)
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.Path, err)
	}
	if err := datadir.CheckOnlyInnoDB(l.dataDir); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCannotRewind, err)
	}
	end.Bytes, end.Kinds = l.size-end.At, t.kinds
	return end, nil
}

// tailChecker checks, one by one, that crash recovery will roll back the transactions to be cut off. The last may be incomplete, as after
// any crash.
type tailChecker struct {
	parser *replication.BinlogParser
	gtid   gtidset.Set // the current transaction
	// sessions maps each session ID to its latest transaction. A session that waits for a semi-sync acknowledgement begins no other.
	sessions map[uint32]gtidset.Set
	first    int64    // the sequence_number of the tail's first transaction
	series   series   // the MySQL release series that wrote the log
	open     bool     // after BEGIN, and before the XID event
	kinds    []string // the kinds of statement seen so far
}

// checkGTIDEvent begins the next transaction to be cut off. It fails if the previous one has no InnoDB commit, or if e shows that the
// server had already committed one of these transactions.
func (t *tailChecker) checkGTIDEvent(gtid gtidset.Set, e *replication.GTIDEvent) error {
	if t.first == 0 {
		t.first = e.SequenceNumber
	}
	if t.open {
		return fmt.Errorf("%w: %s does not end with a commit of InnoDB", ErrCannotRewind, t.gtid)
	}
	t.gtid = gtid
	if e.LastCommitted >= t.first {
		return fmt.Errorf("%w: the server had committed a transaction of its end when it wrote %s", ErrCannotRewind, gtid)
	}
	return nil
}

// checkEvent returns an error unless crash recovery is known to roll back e, an event to be cut off.
func (t *tailChecker) checkEvent(e *replication.BinlogEvent) error {
	switch event := e.Event.(type) {
	case *replication.TransactionPayloadEvent:
		for _, inner := range event.Events {
			if err := t.checkEvent(inner); err != nil {
				return err
			}
		}
	case *replication.QueryEvent:
		return t.checkQuery(event)
	case *replication.XIDEvent:
		t.open = false
	default:
		if !t.open || !slices.Contains(changeEvents, e.Header.EventType) {
			return fmt.Errorf("%w: %s has an event that rewind was not tested with (%s)", ErrCannotRewind, t.gtid, e.Header.EventType)
		}
	}
	return nil
}

// changeEvents are the events that a transaction may have beside its statements.
var changeEvents = []replication.EventType{
	replication.TABLE_MAP_EVENT, replication.WRITE_ROWS_EVENTv2, replication.UPDATE_ROWS_EVENTv2, replication.DELETE_ROWS_EVENTv2,
	replication.PARTIAL_UPDATE_ROWS_EVENT, replication.ROWS_QUERY_EVENT,
	replication.INTVAR_EVENT, replication.RAND_EVENT, replication.USER_VAR_EVENT,
}

// checkQuery returns an error if the statement is not on the allow list, or if its session wrote an earlier transaction that is to be cut
// off. The earlier transaction must then have been committed.
func (t *tailChecker) checkQuery(e *replication.QueryEvent) error {
	if before, twice := t.sessions[e.SlaveProxyID]; twice && !before.Equal(t.gtid) {
		return fmt.Errorf("%w: the session that wrote %s had its answer for %s, so that was committed", ErrCannotRewind, t.gtid, before)
	}
	t.sessions[e.SlaveProxyID] = t.gtid
	names, err := t.classifyStatement(e)
	if err != nil {
		return fmt.Errorf("%w: %s %w", ErrCannotRewind, t.gtid, err)
	}
	for _, name := range names {
		if !slices.Contains(t.kinds, name) {
			t.kinds = append(t.kinds, name)
		}
	}
	return nil
}

// classifyStatement checks a query against the allow list, and returns the names of its statement kinds.
func (t *tailChecker) classifyStatement(e *replication.QueryEvent) ([]string, error) {
	sql, at := string(e.Query), inTransaction
	switch {
	case sql == "BEGIN":
		t.open = true
	case sql == "COMMIT", sql == "ROLLBACK":
		return nil, errors.New("changed a table that is not transactional, or nothing")
	case e.ErrorCode != 0, !t.open && !logevent.StatusVars(e.StatusVars).HasXid(): // XA START too
		return nil, errors.New("is a statement that recovery does not roll back")
	case !t.open:
		at = definition
	}
	d, err := dialectOf(e.StatusVars)
	if err != nil {
		return nil, err
	}
	tokens, err := d.tokenize(sql)
	if err != nil {
		return nil, err
	}
	return allowedKinds(tokens, at, t.series)
}

// Cut truncates the binary log file at the start of the tail (the transactions to be cut off), and syncs it.
func (e *Tail) Cut() error {
	file, err := os.OpenFile(e.Log.Path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Truncate(e.At), file.Sync(), file.Close())
}
