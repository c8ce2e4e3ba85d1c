package changes

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// WeighedLog is a server's binary log whose events say what their replay costs.
type WeighedLog struct{ *Reader }

// Follow is Reader.Follow, with the Work of each event.
func (l WeighedLog) Follow(ctx context.Context, without gtidset.Set, yield func(binlog.Event) error, idle func() error) error {
	db := open(l.config)
	defer db.Close()
	db.SetConnMaxIdleTime(5 * time.Second)
	w := weigher{size: tableSizes(ctx, db)}
	return l.Reader.Follow(ctx, without, func(e binlog.Event) error {
		e.Work = w.weigh(e)
		return yield(e)
	}, idle)
}

// weigher says what the replay of each event of a log costs.
type weigher struct {
	// size returns the bytes of a table. That is 0 if it has an index, unless indexed is true.
	size      func(id snapshot.TableID, indexed bool) int64
	walker    event.Walker
	committed time.Time
}

func (w *weigher) weigh(e binlog.Event) (work binlog.Work) {
	if e.Begins {
		w.committed = e.Committed
		return binlog.Work{Bytes: int64(len(e.Raw))}
	}
	_ = w.walker.Walk(e.Raw, func(inner event.Event) error { // an event that cannot be parsed is shipped all the same
		work.Bytes += int64(len(inner.Raw))
		switch parsed := inner.Parsed.(type) {
		case *replication.RowsEvent:
			if parsed.Type() != replication.EnumRowsEventTypeInsert {
				work.ScannedBytes += w.size(tableIDOf(parsed.Table), false)
			}
		case *replication.QueryEvent:
			if e.Ends {
				work = work.Plus(w.weighStatement(event.QueryOf(parsed), w.committed.Sub(time.Unix(int64(inner.Timestamp), 0))))
			}
		}
		return nil
	})
	return work
}

// mostBytesPerMs is how fast a rebuild can read its table.
const mostBytesPerMs = 300e3

// weighStatement weighs a statement that may rebuild a table. ran counts from the whole second in which it began, so half a second is taken
// off: the errors of many short ones then cancel out. A long one has read its table.
func (w *weigher) weighStatement(q event.Query, ran time.Duration) (work binlog.Work) {
	if !startsWith(q, "ALTER TABLE", "OPTIMIZE", "REPAIR", "CREATE INDEX", "CREATE UNIQUE", "CREATE FULLTEXT", "CREATE SPATIAL") {
		return work
	}
	work.StatementMs = (ran - time.Second/2).Milliseconds()
	tokens, _ := q.Tokens()
	if at := 1 + slices.IndexFunc(tokens, func(t sqltext.Token) bool { return t.Is("TABLE", "ON") }); work.IsLong() && at < len(tokens) {
		id := snapshot.TableID{Database: q.Database, Name: tokens[at].Name()}
		if at+2 < len(tokens) && tokens[at+1].Is(".") {
			id = snapshot.TableID{Database: id.Name, Name: tokens[at+2].Name()}
		}
		work.ScannedBytes = min(w.size(id, true), work.StatementMs*mostBytesPerMs) // it may only have waited for a lock
	}
	return work
}

const tableSizeSQL = `SELECT DATA_LENGTH FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?
 AND (? OR NOT EXISTS (SELECT 1 FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?))`

// tableSizes returns a function for weigher.size. For changed rows, it asks the server once in ten minutes about each table.
func tableSizes(ctx context.Context, db *sql.DB) func(snapshot.TableID, bool) int64 {
	sizes, since := map[snapshot.TableID]int64{}, time.Now()
	return func(id snapshot.TableID, indexed bool) (size int64) {
		if time.Since(since) > 10*time.Minute {
			sizes, since = map[snapshot.TableID]int64{}, time.Now()
		}
		if size, known := sizes[id]; known && !indexed {
			return size
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second) // shipping waits no longer for an estimate
		defer cancel()
		_ = db.QueryRowContext(ctx, tableSizeSQL, id.Database, id.Name, indexed, id.Database, id.Name).Scan(&size)
		if !indexed {
			sizes[id] = size
		}
		return size
	}
}
