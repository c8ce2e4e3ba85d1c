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
		now, err := ShowObject(ctx, cn, o)
		target := &Server{first: true}
		create := func() error {
			err := target.createObject(ctx, cn, o)
			made = err == nil
			return err
		}
		switch {
		case err != nil:
		case now == "":
			err = create()
		case o.Kind == "view" && strings.Contains(now, snapshot.BrokenViewTable):
			o.Create = "CREATE OR REPLACE" + strings.TrimPrefix(o.Create, "CREATE")
			err = create()
		case o.Kind == "trigger" && strings.Contains(now, snapshot.BrokenProgramMark): // no statement of the log mends another program
			target.first = false // which drops the stand-in
			if err = create(); conn.ErrorNumber(err) != 0 {
				o.Create = now
				err = target.createObject(ctx, cn, o)
			}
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
