package undo

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/event"
)

// ErrUnknownOutcome means that the COMMIT was sent, and not answered.
var ErrUnknownOutcome = errors.New("the undo may have been committed")

// eventBytes is the size from which the rows go into another event.
const eventBytes = 256 << 10

// Undo takes the mistake back in one transaction, and returns what it did. It sends the images in BINLOG statements, as mysqlbinlog does:
// so each value is exact, no trigger fires, and no foreign key cascades.
func (m *Mistake) Undo(ctx context.Context, master mysql.Config) (*Plan, error) {
	return m.atMaster(ctx, master, func(p *Plan) {
		p.lock = " FOR UPDATE"
		p.send(ctx, m.format)
		p.query(ctx, "SET SESSION gtid_next = 'AUTOMATIC'") // after a format description, a session expects a GTID event
		p.build(ctx, m)
		for _, t := range p.tables {
			deletes, updates, inserts := p.steps(t)
			p.sendRows(ctx, t, replication.DELETE_ROWS_EVENTv2, deletes, after)
			p.sendRows(ctx, t, replication.UPDATE_ROWS_EVENTv2, updates, after, before)
			p.sendRows(ctx, t, replication.WRITE_ROWS_EVENTv2, inserts, before)
		}
		if p.err != nil {
			return
		}
		if p.query(ctx, "COMMIT"); p.err != nil {
			p.err = fmt.Errorf("%w: %w", ErrUnknownOutcome, p.err)
		}
	})
}

// steps returns the pending changes of a table in an order that no unique key can refuse. So a row that needs the key of another one is
// deleted and inserted again.
func (p *Plan) steps(t *table) (deletes, updates, inserts []*change) {
	var wanted []map[string]bool
	for _, columns := range t.unique {
		wanted = append(wanted, p.returning(t, columns))
	}
	for _, c := range slices.Backward(t.changes) {
		if !c.pending() {
			continue
		}
		if c.before != nil && c.after != nil && !p.holdsWantedKey(t, c, wanted) {
			updates = append(updates, c)
			continue
		}
		if c.after != nil {
			deletes = append(deletes, c)
		}
		if c.before != nil {
			inserts = append(inserts, c)
		}
	}
	return deletes, updates, inserts
}

// holdsWantedKey reports whether the row has a unique key that another row gets back. wanted has the values that return to each key.
func (p *Plan) holdsWantedKey(t *table, c *change, wanted []map[string]bool) bool {
	for i, columns := range t.unique {
		if now := p.values(t, c.after, columns); wanted[i][strings.Join(now, ",")] && !slices.Equal(now, p.values(t, c.before, columns)) {
			return true
		}
	}
	return false
}

func (p *Plan) send(ctx context.Context, events []byte) {
	p.query(ctx, "BINLOG '"+base64.StdEncoding.EncodeToString(events)+"'")
}

// sendRows sends these sides of each change. The master logs them under the event's server ID, and a replica skips what has its own: so
// it must not be that of an earlier master.
func (p *Plan) sendRows(ctx context.Context, t *table, kind replication.EventType, all []*change, sides ...func(*change) *row) {
	tableMap := event.WithOrigin(t.tableMap, p.serverID, time.Now())
	for len(all) > 0 {
		var images []byte
		for ; len(all) > 0 && len(images) < eventBytes; all = all[1:] {
			for _, side := range sides {
				images = append(images, side(all[0]).image...)
			}
		}
		p.send(ctx, slices.Concat(tableMap, event.NewRowsEvent(kind, tableMap, t.logged, images)))
	}
}
