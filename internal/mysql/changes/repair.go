package changes

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology"
)

// A row that was put back or deleted with sql_log_bin = 0 stops a replay where the binary log next changes it. The transaction's row images
// say what the table held then, so the replay can repeat that repair. replica_exec_mode = IDEMPOTENT cannot: it skips the UPDATE of a
// missing row.

const (
	keyNotFound    = 1032
	duplicateEntry = 1062
	// maxRepairBytes limits the row images that are held for one repair, and repairEventBytes is the target size of one of its events.
	maxRepairBytes, repairEventBytes = 128 << 20, 256 << 10

	beginRepairSQL = `SET SESSION rbr_exec_mode = 'IDEMPOTENT'`
	// ownGTIDSQL follows a format description, after which a session expects a GTID event.
	ownGTIDSQL = `SET SESSION gtid_next = 'AUTOMATIC'`
	binlogSQL  = `BINLOG '%s'`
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
	at := slices.IndexFunc(t.tables, func(id snapshot.TableID) bool {
		return strings.Contains(message, " on table "+id.Database+"."+id.Name+";")
	})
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
	if err != nil {
		return errors.Join(stopped, err)
	}
	if !r.RepairRows {
		stopped.Repairable = true
		return stopped
	}
	if err := r.withoutBinlog(ctx, func(cn *sql.Conn) error { return images.apply(ctx, cn, stopped.Number == duplicateEntry) }); err != nil {
		return errors.Join(stopped, fmt.Errorf("repair the rows of %s: %w", id, err))
	}
	if err := r.noteRepair(ctx, id); err != nil {
		return err
	}
	r.tried = topology.GTIDSet{}
	if r.pausing { // the applier has forgotten its UNTIL
		return r.restartApplier(ctx)
	}
	return r.exec(ctx, startApplierSQL)
}

// noteRepair names a table whose rows the replay has repaired, once. Without a unique key that is a difference: a row that was changed
// looks like a missing one, and stays beside the row that is put back.
func (r *replay) noteRepair(ctx context.Context, id snapshot.TableID) error {
	note := snapshot.UnloggedNote(id, "The replay put back the rows that the log changes, and deleted those in the way of its new rows")
	if slices.ContainsFunc(r.notes, func(n snapshot.Note) bool { return n.Of == note.Of }) {
		return nil
	}
	indexes, err := r.readIndexes(ctx)
	if err != nil {
		return err
	}
	if note.Doubt = true; !slices.ContainsFunc(indexes[id], func(i index) bool { return !i.plain }) {
		note.Differs, note.Text = true, note.Text+". The table has no unique key, so it may hold an extra row"
	}
	return r.addDifference(ctx, note)
}

// tableImages are the row images of one table in one transaction.
type tableImages struct {
	format, tableMap []byte // raw events
	columns          uint64
	// found are the rows that were there before the transaction, and written are all after images.
	found, written [][]byte
	own            map[string]int // the after images that no later row event has changed
	bytes          int
	partial        bool // the current event has parts of JSON documents
}

// readImages reads the row images of a table in the transaction gtid. It fails unless they are whole rows.
func (r *replay) readImages(ctx context.Context, gtid topology.GTIDSet, id snapshot.TableID) (*tableImages, error) {
	images := &tableImages{own: map[string]int{}}
	parser := replication.NewBinlogParser()
	parser.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, data []byte) error {
		at, err := e.DecodeHeader(data)
		if err != nil || tableIDOf(e.Table) != id {
			return err
		}
		return images.add(e, slices.Clone(data[at:]))
	})
	var payloads event.PayloadCodec
	var take func(raw []byte) error
	take = func(raw []byte) error {
		switch event.Type(raw) {
		case replication.TRANSACTION_PAYLOAD_EVENT:
			return payloads.Each(raw[replication.EventHeaderSize:], take)
		case replication.FORMAT_DESCRIPTION_EVENT:
			images.format = raw
			_, err := parser.Parse(raw)
			return err
		case replication.TABLE_MAP_EVENT:
			raw = slices.Clone(raw)
			parsed, err := parser.Parse(raw)
			if err == nil && tableIDOf(parsed.Event.(*replication.TableMapEvent)) == id {
				images.tableMap = raw
			}
			return err
		case replication.WRITE_ROWS_EVENTv2, replication.UPDATE_ROWS_EVENTv2, replication.DELETE_ROWS_EVENTv2,
			replication.PARTIAL_UPDATE_ROWS_EVENT:
			images.partial = event.Type(raw) == replication.PARTIAL_UPDATE_ROWS_EVENT
			_, err := parser.Parse(raw)
			if failed, is := errors.AsType[*replication.EventError](err); is { // its own text has the rows
				return errors.New(failed.Err)
			}
			return err
		}
		return nil
	}
	err := r.History.Upto(gtid).Play(ctx, topology.GTIDSet{}, func(e binlog.Event) error { return take(event.WithoutChecksum(e.Raw)) })
	if err == nil && len(images.found)+len(images.written) == 0 {
		err = errors.New("the transaction has no images of them")
	}
	if err != nil {
		return nil, fmt.Errorf("the rows of %s cannot be taken from the binary log: %w", id, err)
	}
	return images, nil
}

// add records the rows of an event, whose raw row data is rest.
func (m *tableImages) add(e *replication.RowsEvent, rest []byte) error {
	if m.bytes += len(rest); m.bytes > maxRepairBytes {
		return fmt.Errorf("the transaction has more than %d MB of them", maxRepairBytes>>20)
	}
	m.columns = e.ColumnCount
	for i := range int(e.ColumnCount) {
		if m.partial || !isBitSet(e.ColumnBitmap1, i) || e.ColumnBitmap2 != nil && !isBitSet(e.ColumnBitmap2, i) {
			return errors.New("it has only parts of them, by binlog_row_image or binlog_row_value_options")
		}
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

// apply gives the table the rows that the transaction found. With makeRoom it first deletes those that collide with the transaction's.
func (m *tableImages) apply(ctx context.Context, cn *sql.Conn, makeRoom bool) (err error) {
	exec := func(statement string) {
		if err == nil {
			_, err = cn.ExecContext(ctx, statement)
		}
	}
	send := func(raw []byte) { exec(fmt.Sprintf(binlogSQL, base64.StdEncoding.EncodeToString(raw))) }
	change := func(kind replication.EventType, images [][]byte) {
		for len(images) > 0 {
			var rows []byte
			for ; len(images) > 0 && len(rows) < repairEventBytes; images = images[1:] {
				rows = append(rows, images[0]...)
			}
			send(slices.Concat(m.tableMap, event.NewRowsEvent(kind, m.tableMap, m.columns, rows)))
		}
	}
	exec(beginRepairSQL)
	send(m.format)
	exec(ownGTIDSQL)
	exec("BEGIN")
	if makeRoom { // an idempotent write replaces what collides with it in any unique key
		change(replication.WRITE_ROWS_EVENTv2, m.written)
		change(replication.DELETE_ROWS_EVENTv2, m.written)
	}
	change(replication.DELETE_ROWS_EVENTv2, m.found) // or a table without a key would have them twice
	change(replication.WRITE_ROWS_EVENTv2, m.found)
	exec("COMMIT")
	_ = cn.Raw(func(any) error { return driver.ErrBadConn }) // ends the session, which is like no other now, and what it has not committed
	return conn.WithoutValues(err)
}
