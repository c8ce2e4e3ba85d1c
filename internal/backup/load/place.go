package load

import (
	"context"
	"database/sql"
	"regexp"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// fileName matches a quoted name that can be part of the name of a file.
var fileName = regexp.MustCompile("^`[A-Za-z0-9_-]+`$")

// createTable creates a table in its original tablespace or directory, or else in the server's default location. finishTable reports a
// changed location to the operator. If deferKeys is true, secondary indexes may be left until after the load.
func (s *Server) createTable(ctx context.Context, cn *sql.Conn, t snapshot.Table, deferKeys bool) error {
	t.Create = s.fitEncryption(t.Create)
	err := createTable(ctx, cn, t, deferKeys, s.job.Partial)
	home := withoutLocation(t)
	if conn.ErrorNumber(err) == 0 || home.Create == t.Create {
		return err
	}
	if conn.ErrorNumber(err) == errNoTablespace {
		for _, name := range sqltext.Options(t.Create, sqltext.Tablespace) {
			if fileName.MatchString(name) {
				_ = execf(ctx, cn, tablespaceSQL, name, sqltext.Unquote(name)) // another session may have made it: the table tells
			}
		}
		if createTable(ctx, cn, t, deferKeys, s.job.Partial) == nil {
			return nil
		}
	}
	if createTable(ctx, cn, home, deferKeys, s.job.Partial) == nil {
		return nil
	}
	return err
}

// withoutLocation returns the table without its TABLESPACE and DIRECTORY clauses.
func withoutLocation(t snapshot.Table) snapshot.Table {
	t.Create = sqltext.Without(t.Create, sqltext.Tablespace, sqltext.Directory)
	return t
}
