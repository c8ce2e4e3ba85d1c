package undo

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/failoverd/failoverd/internal/backup/changes"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// tail reads a server's binary log as far as it is asked to, and keeps its connection for the next time.
type tail struct {
	from mysql.Config
	// read has the transactions that are not needed again.
	read  gtidset.Set
	next  func() (binlog.Event, error, bool)
	stop  func()
	asked time.Time
}

var errTailClosed = errors.New("the reading of the binary log has ended")

// upto gives yield the events of the transactions that are not yet read, until it has all of executed. After an error, the next call
// connects again, and repeats an unfinished transaction.
func (t *tail) upto(ctx context.Context, executed gtidset.Set, yield func(binlog.Event) error) (err error) {
	var current gtidset.Set
	for err == nil && !t.read.Contains(executed) {
		if t.next == nil {
			t.open(ctx, t.read.Common(executed))
		}
		var e binlog.Event
		t.asked = time.Now()
		if e, err, _ = t.next(); err == nil {
			err = yield(e)
		}
		if e.Begins {
			current = e.GTID
		} else if e.Ends && err == nil {
			t.read = t.read.Union(current)
		}
	}
	if err != nil {
		t.close()
	}
	return err
}

func (t *tail) open(ctx context.Context, without gtidset.Set) {
	t.next, t.stop = iter.Pull2(func(yield func(binlog.Event, error) bool) {
		closed := false
		err := changes.NewReader(t.from).Follow(ctx, without, func(e binlog.Event) error {
			if closed = !yield(e, nil); closed {
				return errTailClosed
			}
			return nil
		}, func() error {
			if time.Since(t.asked) > ShippingWait { // earlier heartbeats may be from the time that nobody read
				return errors.New("the server's binary log lacks transactions that it has executed")
			}
			return nil
		})
		if !closed {
			yield(binlog.Event{}, err)
		}
	})
}

func (t *tail) close() {
	if t.next != nil {
		t.stop()
	}
	t.next = nil
}
