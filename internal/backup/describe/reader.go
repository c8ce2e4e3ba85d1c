// Package describe says what the transactions of a binary log did: to which tables, to how many rows, by which statements.
// It needs no server and no schema, and holds one event at a time.
package describe

import (
	"cmp"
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
	// Also, if set, gets each event of a transaction too.
	Also func(event.Event)
	event.Walker

	yield func(search.Transaction) error
	open  search.Transaction // the transaction being read
}

// NewReader returns a Reader that gives each whole transaction to yield.
func NewReader(yield func(search.Transaction) error) *Reader { return &Reader{yield: yield} }

// Event consumes the next binary log event. An unfinished transaction is dropped when another one begins.
func (r *Reader) Event(e binlog.Event) error {
	if e.Begins {
		r.open = search.Transaction{GTID: e.GTID.String(), Committed: e.Committed.UTC()}
	} else if err := r.Walk(e.Raw, r.take); err != nil {
		return fmt.Errorf("transaction %s: %w", r.open.GTID, err)
	}
	if !e.Ends {
		return nil
	}
	if len(r.open.Changes) == 0 {
		r.add(search.Change{Kind: search.Other})
	}
	return r.yield(r.open)
}

var rowKinds = map[replication.EnumRowsEventType]search.Kind{
	replication.EnumRowsEventTypeInsert: search.Insert, replication.EnumRowsEventTypeDelete: search.Delete}

// take adds the changes of one event to the current transaction.
func (r *Reader) take(e event.Event) (err error) {
	if r.Also != nil {
		r.Also(e)
	}
	switch rows, isRows := e.Parsed.(*replication.RowsEvent); {
	case isRows:
		c := search.Change{Kind: cmp.Or(rowKinds[rows.Type()], search.Update), Database: string(rows.Table.Schema),
			Table: string(rows.Table.Table), Destroys: rows.Type() != replication.EnumRowsEventTypeInsert}
		if c.Rows, err = changes.CountRows(rows, e.Images, e.EventType == replication.PARTIAL_UPDATE_ROWS_EVENT); err != nil {
			c.Rows, c.Statement = 0, "(its rows could not be counted)" // the table is known, and the mistake may come later
		}
		r.add(c)
	case e.EventType == replication.QUERY_EVENT, e.EventType == replication.EXECUTE_LOAD_QUERY_EVENT:
		return r.query(e.Raw)
	case e.EventType == replication.INCIDENT_EVENT:
		r.add(search.Change{Kind: search.Other, Statement: "incident: the server could not log some changes"})
	}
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
