package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// standInViewSQL takes a DEFINER clause, the view and a table.
const standInViewSQL = "CREATE OR REPLACE %s SQL SECURITY INVOKER VIEW %s AS SELECT 1 AS broken FROM %s"

// createViewStandIns gives the name of each broken view that could not be made to another broken view. Without one, a DROP VIEW, ALTER VIEW
// or RENAME TABLE at the master would stop this server as a replica.
func (s *Server) createViewStandIns(ctx context.Context, cn *sql.Conn) (err error) {
	var stubs []snapshot.TableID
	defer func() {
		for _, id := range stubs {
			err = errors.Join(err, execf(ctx, cn, dropTableSQL, id.Quoted()))
		}
	}()
	var subjects []string
	for _, v := range s.needStandIns() {
		if v.Kind != "view" {
			continue
		}
		var statements []string
		stub := snapshot.TableID{Database: v.Database, Name: snapshot.BrokenViewTable}
		if !slices.Contains(stubs, stub) {
			stubs, statements = append(stubs, stub), []string{fmt.Sprintf(dropTableSQL, stub.Quoted()), stubTable(stub, nil)}
		}
		statements = append(statements, fmt.Sprintf(standInViewSQL, definerClause(v), sqltext.Identifier(v.Database, v.Name), stub.Quoted()))
		if err := conn.Exec(ctx, cn, statements...); err == nil {
			subjects = append(subjects, v.Subject())
		} else if number := conn.ErrorNumber(err); number == 0 || conn.IsTransient(number) {
			return fmt.Errorf("stand-in for %s: %w", v.Subject(), err)
		}
	}
	s.noteStandIns(subjects)
	return nil
}
