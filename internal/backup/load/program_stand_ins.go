package load

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

const (
	// A routine's stand-in fails, as the routine did. That of a trigger or event does nothing.
	standInSignal = "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '" + snapshot.BrokenProgramMark + "'"
	standInNoOp   = "DO '" + snapshot.BrokenProgramMark + "'"
)

// standInDefinitions follow the name of a stand-in, by its kind.
var standInDefinitions = map[string]string{
	"procedure": "() SQL SECURITY INVOKER " + standInSignal,
	"function":  "() RETURNS INT NO SQL SQL SECURITY INVOKER BEGIN " + standInSignal + "; RETURN NULL; END",
	"event":     " ON SCHEDULE EVERY 1 YEAR DISABLE DO " + standInNoOp,
}

// createProgramStandIns gives the name of each broken stored program that could not be made to a stand-in. Without one, a DROP, ALTER or
// REVOKE at the master would stop this server as a replica.
func (s *Server) createProgramStandIns(ctx context.Context, cn *sql.Conn) error {
	var subjects []string
	for _, o := range s.needStandIns() {
		standIn, possible := programStandIn(o)
		if !possible {
			continue
		}
		if err := s.createObject(ctx, cn, standIn); err == nil {
			subjects = append(subjects, o.Subject())
		} else if number := conn.ErrorNumber(err); number == 0 || conn.IsTransient(number) {
			return fmt.Errorf("stand-in for %s: %w", o.Subject(), err)
		}
	}
	s.noteStandIns(subjects)
	return nil
}

// programStandIn returns the stand-in for a stored program. A trigger has none if its table is unknown.
func programStandIn(o snapshot.Object) (standIn snapshot.Object, possible bool) {
	if o.Kind == "trigger" {
		_, table, found := sqltext.TriggerNames(o.Create)
		if found {
			o.Create = o.Create[:table.End()] + " FOR EACH ROW " + standInNoOp
		}
		return o, found
	}
	definition, possible := standInDefinitions[o.Kind]
	return snapshot.Object{Kind: o.Kind, Database: o.Database, Name: o.Name,
		Create: "CREATE " + definerClause(o) + " " + strings.ToUpper(o.Kind) + " " + sqltext.Identifier(o.Name) + definition}, possible
}

// needStandIns returns the objects that were broken at the source, and that the load has not made.
func (s *Server) needStandIns() []snapshot.Object {
	if s.job.Temporary {
		return nil
	}
	noted := map[string]bool{}
	for _, n := range s.notes {
		noted[n.Of] = true
	}
	return slices.DeleteFunc(slices.Concat(s.job.Schema.Objects, s.job.Schema.Unread),
		func(o snapshot.Object) bool { return o.Defect == "" || !noted[o.Subject()] })
}

func definerClause(o snapshot.Object) string {
	if user, host, found := sqltext.Definer(o.Create); found {
		return "DEFINER = " + quoteAccount(user, host)
	}
	return ""
}

func (s *Server) noteStandIns(subjects []string) {
	if len(subjects) > 0 {
		s.addNote(snapshot.Note{Text: "stand-ins hold the names of these broken objects, so that their DROP and ALTER replicate: " +
			printable.List(subjects, 20) + ". Drop a stand-in before you run its object's SQL"})
	}
}
