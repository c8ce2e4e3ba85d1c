package changes

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Where the applier cannot run a transaction again, the replay does its work: it replaces the rows that the transaction found by those
// that it left.

const (
	beginRepairSQL = `SET SESSION rbr_exec_mode = 'IDEMPOTENT'`
	// One of these follows a format description, after which a session expects a GTID event.
	ownGTIDSQL    = `SET SESSION gtid_next = 'AUTOMATIC'`
	loggedGTIDSQL = `SET SESSION sql_log_bin = 1, gtid_next = '%s'`
	binlogSQL     = `BINLOG '%s'`
)

// readTransaction reads the row images of those tables of t that the replay delivers. It fails unless they are all that t does.
func (r *replay) readTransaction(ctx context.Context, t transaction) (tables []*tableImages, err error) {
	missing, err := r.missingTables(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range t.tables {
		if !r.History.Omit.HasRowsOf(id) || slices.Contains(missing, id) {
			continue
		}
		images, err := r.readImages(ctx, t.gtid, id)
		switch {
		case err != nil:
			return nil, err
		case images.statements:
			return nil, errors.New("its rows cannot be taken from the binary log: it is an XA transaction, or has statements")
		case !images.empty():
			tables = append(tables, images)
		}
	}
	return tables, nil
}

// imageWriter writes and deletes whole rows in one transaction. A missing row is no error, a colliding one is replaced, and foreign keys
// neither check nor cascade. After an error it does nothing.
type imageWriter struct {
	ctx context.Context
	cn  *sql.Conn
	err error
}

// writeImages commits what do writes, unless do fails. format is the images' format description. The transaction is logged as gtid, and
// not at all if that is empty.
func (r *replay) writeImages(ctx context.Context, format []byte, gtid gtidset.Set, do func(*imageWriter) error) error {
	return r.withoutBinlog(ctx, func(cn *sql.Conn) error {
		// This ends the session, which is like no other now, and what it has not committed.
		defer func() { _ = cn.Raw(func(any) error { return driver.ErrBadConn }) }()
		w := &imageWriter{ctx: ctx, cn: cn}
		w.exec(beginRepairSQL)
		w.send(format)
		if gtid.Empty() {
			w.exec(ownGTIDSQL)
		} else {
			w.exec(fmt.Sprintf(loggedGTIDSQL, gtid))
		}
		w.exec("BEGIN")
		if err := do(w); err != nil {
			return err
		}
		w.exec("COMMIT")
		return w.err
	})
}

func (w *imageWriter) exec(statement string) {
	if w.err == nil {
		w.err = conn.Exec(w.ctx, w.cn, statement)
	}
}

func (w *imageWriter) send(raw []byte) {
	w.exec(fmt.Sprintf(binlogSQL, base64.StdEncoding.EncodeToString(raw)))
}

func (w *imageWriter) write(m *tableImages, images [][]byte) {
	w.change(replication.WRITE_ROWS_EVENTv2, m, images)
}

func (w *imageWriter) delete(m *tableImages, images [][]byte) {
	w.change(replication.DELETE_ROWS_EVENTv2, m, images)
}

// replace puts the rows that the transaction left in the place of those that it found.
func (w *imageWriter) replace(m *tableImages) {
	w.delete(m, m.found)
	w.write(m, m.left())
}

func (w *imageWriter) change(kind replication.EventType, m *tableImages, images [][]byte) {
	for len(images) > 0 {
		var rows []byte
		for ; len(images) > 0 && len(rows) < repairEventBytes; images = images[1:] {
			rows = append(rows, images[0]...)
		}
		w.send(slices.Concat(m.tableMap, event.NewRowsEvent(kind, m.tableMap, m.columns, nil, rows)))
	}
}
