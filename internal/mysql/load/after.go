package load

import (
	"context"
	"database/sql"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Loaded is a read-only server that holds a snapshot, during the replay of the binary log after it. It implements changes.Loader.
type Loaded struct{ Config mysql.Config }

// CreateMissing creates an object of the snapshot, and reports whether it did. It does not if the server refuses it, or has one that
// is no stand-in.
func (l Loaded) CreateMissing(ctx context.Context, o snapshot.Object) (made bool, err error) {
	err = withoutBinlog(ctx, l.Config, func(cn *sql.Conn) error {
		now, err := showObject(ctx, cn, o)
		standsIn := o.Kind == "view" && strings.Contains(now, snapshot.BrokenViewTable)
		if standsIn {
			o.Create = "CREATE OR REPLACE" + strings.TrimPrefix(o.Create, "CREATE")
		}
		if err == nil && (now == "" || standsIn) {
			err = (&Server{first: true}).createObject(ctx, cn, o)
			made = err == nil
		}
		if number := conn.ErrorNumber(err); number != 0 && !conn.IsTransient(number) {
			return nil
		}
		return err
	})
	return made, err
}

// Remember adds a note to those that an attempt which resumes the restore finds. A physical base has no place for it.
func (l Loaded) Remember(ctx context.Context, n snapshot.Note) error {
	return withoutBinlog(ctx, l.Config, func(cn *sql.Conn) error {
		if err := saveNote(ctx, cn, n); conn.ErrorNumber(err) != errNoSuchTable && conn.ErrorNumber(err) != errUnknownDB {
			return err
		}
		return nil
	})
}
