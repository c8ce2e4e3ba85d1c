package take

import (
	"context"
	"sync"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/sketch"
)

// The most keys, and bytes of rows, that loggedRows holds for one table.
const (
	maxLoggedKeys  = 250_000
	maxLoggedBytes = 32 << 20
)

// loggedRows keeps, while a table is compared, the rows that the binary log is known to have changed. So they need no second reading.
type loggedRows struct {
	mu    sync.Mutex
	keys  map[string]bool
	plain []byte
}

// readKeys finds those rows by the marks that this snapshot has added to the table's sketch.
func (l *loggedRows) readKeys(ctx context.Context, r Request, parent *ParentTable) error {
	if parent.Data.Sketch == nil || parent.stored.Data.Sketch == nil {
		return nil
	}
	l.keys = map[string]bool{}
	for _, ref := range parent.Data.Sketch.Changes[len(parent.stored.Data.Sketch.Changes):] {
		marks, err := snapshot.Read(ctx, r.Store, r.Codec, ref)
		if err == nil {
			err = sketch.EachMark(marks, func(m sketch.Mark) { l.keys[string(m.Key)] = true })
		}
		if snapshot.IsDamage(err) || len(l.keys) > maxLoggedKeys {
			l.keys = nil
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}

// keep takes rows in the form of a chunk.
func (l *loggedRows) keep(t *snapshot.Table, plain []byte) error {
	if len(l.keys) == 0 {
		return nil
	}
	keys := NewKeyEncoder(t)
	return snapshot.EachRow(plain, func(row []byte) error {
		key, err := keys.Of(row)
		if l.keys[string(key)] {
			l.mu.Lock()
			defer l.mu.Unlock()
			if len(l.plain) < maxLoggedBytes {
				l.plain = snapshot.AppendRow(l.plain, row)
			}
		}
		return err
	})
}
