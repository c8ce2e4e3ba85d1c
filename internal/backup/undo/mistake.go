package undo

import (
	"context"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/backup/describe"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/search"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// The most bytes of images and the most rows that are taken back. They are held in memory, and written in one transaction.
const (
	maxImageBytes = 256 << 20
	maxRows       = 1_000_000
)

// Mistake is the transactions to take back, as the stored binary log has them.
type Mistake struct {
	// Transactions are those that were found, in the order of the log. Missing are the others.
	Transactions []search.Transaction
	Missing      gtidset.Set
	// Read has all transactions up to the end of the stored log.
	Read gtidset.Set
	// Insufficient is an *InsufficientError if the log alone shows that they cannot be taken back.
	Insufficient error

	found  gtidset.Set
	format []byte // a format description without checksums
	events []rowsEvent
}

// rowsEvent is one event of a Mistake, with its images not yet decoded.
type rowsEvent struct {
	*replication.RowsEvent
	kind             replication.EventType
	tableMap, images []byte
}

func (e rowsEvent) tableID() snapshot.TableID {
	return snapshot.TableID{Database: string(e.Table.Schema), Name: string(e.Table.Table)}
}

// Find reads the transactions from the stored log. It reads the rest of the log too, for a later change of their tables' definitions.
func Find(ctx context.Context, repository *snapshot.Repository, gtids gtidset.Set) (*Mistake, error) {
	c := newCollector(gtids)
	scanned, err := binlog.Scan(ctx, binlog.ScanRequest{Repository: repository, From: gtids}, c.take)
	c.Read = scanned.Reached
	return &c.Mistake, err
}

// collector makes a Mistake of the events of a log.
type collector struct {
	Mistake
	describer *describe.Reader
	tableMaps map[uint64][]byte
	current   gtidset.Set // empty unless the transaction that is being read is wanted
	open      []rowsEvent
	bytes     int
	rows      int64
	tables    search.Filter
}

func newCollector(gtids gtidset.Set) *collector {
	c := &collector{Mistake: Mistake{Missing: gtids}, tableMaps: map[uint64][]byte{}}
	c.describer = describe.NewReader(c.finish)
	c.describer.Also = c.keep
	return c
}

func (c *collector) refuse(format string, args ...any) {
	if c.Insufficient == nil {
		c.Insufficient = insufficient(format, args...)
	}
}

func (c *collector) take(e binlog.Event) error {
	switch {
	case e.Format:
		c.format = event.WithoutChecksum(e.Raw)
	case e.Begins:
		c.current, c.open = e.GTID.Common(c.Missing), nil
	case c.current.Empty() && !e.Ends && event.Type(e.Raw) != replication.QUERY_EVENT:
		return nil // the rows of other transactions do not matter
	}
	return c.describer.Event(e)
}

// keep takes an event of a wanted transaction.
func (c *collector) keep(e event.Event) {
	if c.current.Empty() || c.Insufficient != nil {
		return
	}
	switch e.EventType {
	case replication.QUERY_EVENT, replication.EXECUTE_LOAD_QUERY_EVENT, replication.INCIDENT_EVENT:
		if q, _ := event.ParseQuery(e.Raw); q.Text != "BEGIN" && q.Text != "COMMIT" && !strings.HasPrefix(q.Text, "SAVEPOINT ") {
			c.refuse("the binary log has %s as a statement, without the rows that it changed", c.current)
		}
	case replication.PARTIAL_UPDATE_ROWS_EVENT:
		c.refuse("the binary log has only parts of the JSON documents of %s (binlog_row_value_options)", c.current)
	case replication.WRITE_ROWS_EVENTv1, replication.UPDATE_ROWS_EVENTv1, replication.DELETE_ROWS_EVENTv1:
		c.refuse("%s was logged with log_bin_use_v1_row_events", c.current)
	case replication.TABLE_MAP_EVENT, replication.WRITE_ROWS_EVENTv2, replication.UPDATE_ROWS_EVENTv2, replication.DELETE_ROWS_EVENTv2:
		switch parsed := e.Parsed.(type) {
		case *replication.TableMapEvent:
			c.tableMaps[parsed.TableID] = event.WithoutChecksum(e.Raw)
		case *replication.RowsEvent:
			parsed.ColumnBitmap1, parsed.ColumnBitmap2 = slices.Clone(parsed.ColumnBitmap1), slices.Clone(parsed.ColumnBitmap2)
			c.open = append(c.open, rowsEvent{parsed, e.EventType, c.tableMaps[parsed.TableID], slices.Clone(e.Images)})
		}
		if c.bytes += len(e.Raw); c.bytes > maxImageBytes {
			c.refuse("the rows take more than %d MiB of binary log", maxImageBytes>>20)
		}
	}
}

// finish takes the summary of each whole transaction.
func (c *collector) finish(t search.Transaction) error {
	for _, change := range t.Changes {
		id := snapshot.TableID{Database: change.Database, Name: change.Table}
		switch {
		case !c.current.Empty():
			if c.rows += change.Rows; c.rows > maxRows {
				c.refuse("more than %d rows were changed", maxRows)
			}
			if !slices.Contains(c.tables.Tables, id) {
				c.tables.Tables = append(c.tables.Tables, id)
			}
		case change.Kind == search.Rename, change.Destroys && (change.Kind.Defines() || change.Kind == search.Truncate):
			if reached := c.tables.TablesIn(change); len(reached) > 0 {
				c.refuse("the logged rows may not fit %s any more: %s has run %s on it since", reached[0], t.GTID, strings.ToUpper(string(change.Kind)))
			}
		}
	}
	if !c.current.Empty() {
		c.Transactions, c.events, c.Missing = append(c.Transactions, t), append(c.events, c.open...), c.Missing.Minus(c.current)
		c.found = c.found.Union(c.current)
	}
	return nil
}
