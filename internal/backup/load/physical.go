package load

import (
	"context"
	"database/sql"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// ApplySettings persists the source's settings on a server that was restored from a physical backup, whose files hold none. The notes name
// the settings that the server did not get.
func ApplySettings(ctx context.Context, cfg mysql.Config, schema snapshot.Schema) ([]snapshot.Note, error) {
	return reconcileWith(ctx, cfg, schema, Options{PersistSettings: true})
}

// CompareSettings returns a note for each setting of the server that differs from the source's. It changes nothing.
func CompareSettings(ctx context.Context, cfg mysql.Config, schema snapshot.Schema) ([]snapshot.Note, error) {
	return reconcileWith(ctx, cfg, schema, Options{})
}

// reconcileWith compares the server's global variables with the source's, which are in schema, and returns a note for each that differs. If
// opts.PersistSettings is true, it first persists the source's values.
func reconcileWith(ctx context.Context, cfg mysql.Config, schema snapshot.Schema, opts Options) (notes []snapshot.Note, err error) {
	err = plainSession(ctx, cfg, opts, func(s *Server, cn *sql.Conn) error {
		s.job.Schema = schema
		err := s.reconcileSettings(ctx, cn)
		notes = s.notes
		return err
	})
	return notes, err
}
