package dump

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// scan is a worker's running SELECT. The backup store's speed and the rate limit pace it until hurry is called, when another session waits
// for the table. Its remaining rows then go to a temporary spool file, so that it ends and releases its table.
type scan struct {
	table   snapshot.TableID
	whole   bool // it reads all of the table
	began   time.Time
	hurry   func()
	hurried chan struct{} // closed by hurry
	ended   chan struct{} // closed when the table is released, and rest and err are set
	rest    []batch       // the rows that were spooled after hurry
	err     error
}

// Read passes the rows of a key range to yield, using the given worker's session. A row is valid only during the call.
func (p *point) Read(ctx context.Context, worker int, t snapshot.Table, r snapshot.Range, yield func(row []byte) error) error {
	if err := p.read(ctx, p.workers[worker], t, r, yield); err != nil {
		return fmt.Errorf("read %s: %w", t.ID(), p.abortCause(p.server.noteBroken(t, err)))
	}
	return nil
}

// read passes a range's rows to yield, from the server or the spool file. It locks the table before it checks that the snapshot's own lock
// is still held, which proves that no DDL came between.
func (p *point) read(ctx context.Context, s *session, t snapshot.Table, r snapshot.Range, yield func(row []byte) error) error {
	for {
		if !p.tables.isHeld(t.ID()) {
			if batches, spooled := p.tables.spooled(t.ID()); spooled && (t.Seekable() || r.After == nil && r.Upto == nil) {
				return p.readSpooled(ctx, t, r, batches, yield)
			}
			return fmt.Errorf("%w, and has released this table", snapshot.ErrBlocksServer)
		}
		err := lockMetadata(ctx, s, t)
		if err == nil {
			c := &scan{table: t.ID(), whole: r.After == nil && r.Upto == nil, began: time.Now(), hurried: make(chan struct{}),
				ended: make(chan struct{})}
			c.hurry = sync.OnceFunc(func() { close(c.hurried) })
			if p.tables.beginScan(c) {
				if again, err := p.runScan(ctx, s, c, t, r, yield); !again {
					return err
				}
				continue
			}
		}
		if err != nil && errorNumber(err) != errLockWait && p.tables.isHeld(t.ID()) {
			return err
		}
		if err := s.exec(ctx, releaseSQL); err != nil {
			return err
		}
	}
}

// runScan passes a range's rows to yield, and tracks the SELECT in c. again is true if the SELECT timed out behind a FLUSH TABLES before
// its first row, and must be repeated.
func (p *point) runScan(ctx context.Context, s *session, c *scan, t snapshot.Table, r snapshot.Range,
	yield func(row []byte) error) (again bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	live, free := make(chan []byte), make(chan []byte, 1)
	go func() {
		defer close(live)
		defer close(c.ended)
		defer p.tables.endScan(c)
		c.err = streamBatches(ctx, s, t, r, func(plain []byte) ([]byte, error) {
			if len(c.rest) == 0 {
				select {
				case live <- plain:
					return takeFreeBuffer(free), nil
				case <-ctx.Done():
					return nil, context.Cause(ctx)
				case <-c.hurried:
				}
			}
			b, err := p.spool.add(plain)
			c.rest = append(c.rest, b)
			return plain[:0], err
		})
		if c.err != nil && errorNumber(c.err) == 0 {
			s.close() // it is in the midst of an answer, and the server would keep the table
		} else if err := s.exec(ctx, releaseSQL); c.err == nil {
			c.err = err
		}
	}()
	first := true
	for plain := range live {
		if first = false; err == nil {
			if err = snapshot.EachRow(plain, yield); err != nil {
				cancel(err)
			}
		}
		select {
		case free <- plain[:0]:
		default:
		}
	}
	switch {
	case err != nil:
		return false, err
	case c.err != nil:
		return first && len(c.rest) == 0 && errorNumber(c.err) == errLockWait, c.err
	}
	if err := p.readSpooled(ctx, t, snapshot.Range{}, c.rest, yield); err != nil {
		return false, err
	}
	return false, context.Cause(ctx)
}

// takeFreeBuffer returns a buffer that was used before, or nil.
func takeFreeBuffer(free <-chan []byte) []byte {
	select {
	case b := <-free:
		return b
	default:
		return nil
	}
}

// streamBatches reads a range, and gives its rows to send in batches. send returns the buffer for the next batch.
func streamBatches(ctx context.Context, s *session, t snapshot.Table, r snapshot.Range, send func(plain []byte) ([]byte, error)) error {
	var plain []byte
	check := func(columns []column) error { return checkColumns(t, columns) }
	err := s.stream(ctx, selectRows(t, r), check, withJSONTypes(t, func(row []byte) (err error) {
		if plain = snapshot.AppendRow(plain, row); len(plain) >= batchBytes {
			plain, err = send(plain)
		}
		return err
	}))
	if err == nil && len(plain) > 0 {
		_, err = send(plain)
	}
	return err
}

// errPastRange stops a pass over rows in key order at the first row after the wanted range.
var errPastRange = errors.New("the row is past the range")

// readSpooled passes to yield those rows of the spooled batches that are in the key range.
func (p *point) readSpooled(ctx context.Context, t snapshot.Table, r snapshot.Range, batches []batch, yield func(row []byte) error) error {
	inRange := func(row []byte) error {
		key, err := t.KeyOf(row)
		switch {
		case err != nil:
			return err
		case r.After != nil && key.Compare(r.After) <= 0:
			return nil
		case r.Upto != nil && key.Compare(r.Upto) > 0:
			return errPastRange
		}
		return yield(row)
	}
	if r.After == nil && r.Upto == nil {
		inRange = yield
	}
	if r.After != nil { // the range begins in the last batch whose first row is before it; an error is met again below
		batches = batches[sort.Search(max(0, len(batches)-1), func(i int) (reached bool) {
			reached = true
			_ = p.spool.eachRow(batches[i+1], func(row []byte) error {
				key, err := t.KeyOf(row)
				reached = err != nil || key.Compare(r.After) > 0
				return errPastRange
			})
			return reached
		}):]
	}
	for _, b := range batches {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := p.spool.eachRow(b, inRange); errors.Is(err, errPastRange) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}
