package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// standInViewSQL takes a DEFINER clause, the view and a table.
const standInViewSQL = "CREATE OR REPLACE %s SQL SECURITY INVOKER VIEW %s AS SELECT 1 AS broken FROM %s"

// createViewStandIns gives the name of each broken view that could not be made to another broken view. Without one, a DROP VIEW, ALTER VIEW
// or RENAME TABLE at the master would stop this server as a replica.
func (s *Server) createViewStandIns(ctx context.Context, cn *sql.Conn) (err error) {
	if s.job.Temporary {
		return nil
	}
	noted := map[string]bool{}
	for _, n := range s.notes {
		noted[n.Of] = true
	}
	var stubs []snapshot.TableID
	defer func() {
		for _, id := range stubs {
			err = errors.Join(err, execf(ctx, cn, dropTableSQL, quoteID(id)))
		}
	}()
	var names []string
	for _, v := range slices.Concat(s.job.Schema.Objects, s.job.Schema.Unread) {
		if v.Kind != "view" || v.Defect == "" || !noted[v.Subject()] {
			continue
		}
		var statements []string
		stub, definer := snapshot.TableID{Database: v.Database, Name: snapshot.BrokenViewTable}, ""
		if !slices.Contains(stubs, stub) {
			stubs, statements = append(stubs, stub), []string{fmt.Sprintf(dropTableSQL, quoteID(stub)), stubTable(stub, nil)}
		}
		if user, host, found := sqltext.Definer(v.Create); found {
			definer = "DEFINER = " + quoteAccount(user, host)
		}
		statements = append(statements, fmt.Sprintf(standInViewSQL, definer, sqltext.Identifier(v.Database, v.Name), quoteID(stub)))
		if err := conn.Exec(ctx, cn, statements...); err == nil {
			names = append(names, v.Database+"."+v.Name)
		} else if number := conn.ErrorNumber(err); number == 0 || conn.IsTransient(number) {
			return fmt.Errorf("stand-in for %s: %w", v.Subject(), err)
		}
	}
	if len(names) > 0 {
		s.addNote(snapshot.Note{Text: "broken stand-ins hold the names of these views, so that DROP VIEW and ALTER VIEW replicate: " +
			printable.List(names, 20) + ". Drop a stand-in before you run its view's SQL"})
	}
	return nil
}
