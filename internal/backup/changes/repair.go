package changes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// A row that was put back or deleted with sql_log_bin = 0 stops a replay where the binary log next changes it. The transaction's row images
// say what the table held then, so the replay can repeat that repair. replica_exec_mode = IDEMPOTENT cannot: it skips the UPDATE of a
// missing row.

const (
	keyNotFound    = 1032
	duplicateEntry = 1062
	// maxRepairBytes limits the row images that are held for one repair, and repairEventBytes is the target size of one of its events.
	maxRepairBytes, repairEventBytes = 128 << 20, 256 << 10
)

// repairAttempt is a repair that was made. The same error again means that it did not help.
type repairAttempt struct {
	gtid   string
	table  snapshot.TableID
	number int
}

// repairRows makes the rows that the applier stopped at agree with the binary log, and restarts the applier. It returns stopped if it
// cannot, or may not. message is the applier's, which alone names the table.
func (r *replay) repairRows(ctx context.Context, t transaction, stopped *StoppedError, message string) error {
	at := slices.IndexFunc(t.tables, func(id snapshot.TableID) bool { return failedAt(id, message) })
	if at < 0 {
		return stopped
	}
	id := t.tables[at]
	attempt := repairAttempt{stopped.GTID, id, stopped.Number}
	if slices.Contains(r.repairs, attempt) {
		return stopped
	}
	r.repairs = append(slices.DeleteFunc(r.repairs, func(a repairAttempt) bool { return a.gtid != attempt.gtid }), attempt)
	images, err := r.readImages(ctx, t.gtid, id)
	if err == nil && images.empty() {
		err = fmt.Errorf("the transaction has no images of the rows of %s", id)
	}
	if err != nil {
		return errors.Join(stopped, err)
	}
	if !r.RepairRows {
		stopped.Repairable = true
		return stopped
	}
	if err := r.noteRepair(ctx, id); err != nil {
		return err
	}
	err = r.writeImages(ctx, images.format, gtidset.Set{}, func(w *imageWriter) error {
		if stopped.Number == duplicateEntry { // an idempotent write replaces what collides with it in any unique key
			w.write(images, images.written)
			w.delete(images, images.written)
		}
		w.delete(images, images.found) // or a table without a key would have them twice
		w.write(images, images.found)
		return w.err
	})
	if err != nil {
		return errors.Join(stopped, fmt.Errorf("repair the rows of %s: %w", id, err))
	}
	return r.continueAfterRepair(ctx)
}

// failedAt reports whether the applier's message is about a row of table id.
func failedAt(id snapshot.TableID, message string) bool {
	return strings.Contains(message, " on table "+id.Database+"."+id.Name+";")
}

// continueAfterRepair starts the applier again.
func (r *replay) continueAfterRepair(ctx context.Context) error {
	r.tried = gtidset.Set{}
	if r.pausing { // the applier has forgotten its UNTIL
		return r.restartApplier(ctx)
	}
	return r.exec(ctx, startApplierSQL)
}

// noteRepair names a table whose rows the replay repairs.
func (r *replay) noteRepair(ctx context.Context, id snapshot.TableID) error {
	note := snapshot.UnloggedNote(id, "The replay put back the rows that the log changes, and deleted those in the way of its new rows")
	note.Doubt = true
	if err := r.addDifference(ctx, note); err != nil {
		return err
	}
	return r.noteKeyless(ctx, id)
}

// noteKeyless names a table that the replay writes to as a difference, if it has no key. A row that was changed then looks like a missing
// one, and equal rows cannot be told apart.
func (r *replay) noteKeyless(ctx context.Context, id snapshot.TableID) error {
	var keyed bool
	if err := r.db.QueryRowContext(ctx, hasKeySQL, id.Database, id.Name).Scan(&keyed); err != nil || keyed {
		return err
	}
	return r.addDifference(ctx, snapshot.WrongRowsNote(id,
		fmt.Sprintf("table %s has no unique key, so the replay's repair may have left it a row too many or too few", id)))
}

// tableImages are the row images of one table in one transaction.
type tableImages struct {
	id               snapshot.TableID
	format, tableMap []byte // raw events
	columns          uint64
	// found are the rows that were there before the transaction, and written are all after images.
	found, written [][]byte
	own            map[string]int // the after images that no later row event has changed
	bytes          int
	// causes are the deletes and updates whose cascades the log lacks.
	causes []cascade.Cause
	// statements is true if the transaction has more than rows, or does not end in a commit, as with XA.
	statements bool
}

func (m *tableImages) empty() bool { return len(m.found)+len(m.written) == 0 }

// left returns the rows that the transaction left in the place of those that it found.
func (m *tableImages) left() (images [][]byte) {
	own := maps.Clone(m.own)
	for _, image := range m.written {
		if own[string(image)] > 0 {
			own[string(image)]--
			images = append(images, image)
		}
	}
	return images
}

// readImages reads the row images of a table in the transaction gtid. It fails unless they are whole rows.
func (r *replay) readImages(ctx context.Context, gtid gtidset.Set, id snapshot.TableID) (*tableImages, error) {
	images := &tableImages{id: id, own: map[string]int{}}
	var walker event.Walker
	err := r.History.Upto(gtid).Play(ctx, gtidset.Set{}, func(e binlog.Event) error { return walker.Walk(e.Raw, images.take) })
	if err != nil {
		return nil, fmt.Errorf("the rows of %s cannot be taken from the binary log: %w", id, err)
	}
	images.format = event.WithoutChecksum(walker.Format)
	return images, nil
}

func (m *tableImages) take(e event.Event) error {
	switch parsed := e.Parsed.(type) {
	case *replication.QueryEvent:
		m.statements = m.statements || !startsWith(event.QueryOf(parsed), "BEGIN", "COMMIT", "SAVEPOINT")
	case *replication.TableMapEvent:
		if tableIDOf(parsed) == m.id {
			m.tableMap = event.WithoutChecksum(e.Raw)
		}
	case *replication.RowsEvent:
		if tableIDOf(parsed.Table) == m.id {
			return m.add(parsed, slices.Clone(e.Images), e.EventType == replication.PARTIAL_UPDATE_ROWS_EVENT)
		}
	}
	return nil
}

// add records the rows of an event, whose raw row data is rest. partial is true if it has parts of JSON documents.
func (m *tableImages) add(e *replication.RowsEvent, rest []byte, partial bool) error {
	if m.bytes += len(rest); m.bytes > maxRepairBytes {
		return fmt.Errorf("the transaction has more than %d MB of them", maxRepairBytes>>20)
	}
	m.columns = e.ColumnCount
	for i := range int(e.ColumnCount) {
		if partial || !event.HasBit(e.ColumnBitmap1, i) || e.ColumnBitmap2 != nil && !event.HasBit(e.ColumnBitmap2, i) {
			return errors.New("it has only parts of them, by binlog_row_image or binlog_row_value_options")
		}
	}
	cause := cascade.Cause{Change: cascade.Change{Table: m.id, Deletes: e.Type() == replication.EnumRowsEventTypeDelete}}
	if e.Type() != replication.EnumRowsEventTypeInsert && e.Flags&(noForeignKeyChecks|cascadesAreLogged) == 0 &&
		!slices.Contains(m.causes, cause) {
		m.causes = append(m.causes, cause)
	}
	splitter := newImageSplitter(e.Table)
	for before := e.Type() != replication.EnumRowsEventTypeInsert; len(rest) > 0; before = before != (e.ColumnBitmap2 != nil) {
		_, after, err := splitter.next(nil, rest, e.ColumnBitmap1)
		if err != nil {
			return err
		}
		image := rest[:len(rest)-len(after)]
		switch rest = after; {
		case !before:
			m.written = append(m.written, image)
			m.own[string(image)]++
		case m.own[string(image)] > 0:
			m.own[string(image)]--
		default:
			m.found = append(m.found, image)
		}
	}
	return nil
}
