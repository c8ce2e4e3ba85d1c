package load

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// ServerWideErrors are MySQL errors that do not concern one object: the transient ones, missing privileges, and a read-only server.
var ServerWideErrors = append([]uint16{1044, 1045, 1227, 1290, 1410, 1836}, conn.TransientErrors...)

// noFeatureErrors are MySQL errors for a plugin, time zone, privilege or tablespace that only the source had. They are no fault of
// the backup.
var noFeatureErrors = []uint16{errPluginMissing, errNoPrivilege, errUnknownZone, errNoTablespace, errNoLibrary, errNoLibraryFile,
	errUnknownVar}

// unmade is a view, stored program, key, account or grant that the server may refuse.
type unmade struct {
	of     string // the kind and name of the object, or of the table or account that it belongs to
	part   string // what of that is refused, such as "a grant to"; empty for all of it
	key    string // the name of a foreign key of that table
	sql    string // the statement that creates it
	defect snapshot.Defect
	// changesRows is true for a key and a trigger.
	changesRows bool
}

// noteFailure turns the server's refusal (err) of one object into a note for the operator, so that the restore continues. of is the
// object's kind and name, such as "view shop.v", and statement would create it. Other errors are returned.
func (s *Server) noteFailure(of, statement string, err error) error {
	return s.noteRefusal(unmade{of: of, sql: statement}, err, true)
}

// noteUnmade is noteFailure for an object of the snapshot. Its absence is a difference only if the snapshot says that it worked.
func (s *Server) noteUnmade(u unmade, err error) error {
	return s.noteRefusal(u, err, s.job.Schema.Examined && u.defect == "")
}

func (s *Server) noteRefusal(u unmade, err error, worked bool) error {
	if err == nil {
		return nil
	}
	number, what := conn.ErrorNumber(err), strings.TrimPrefix(u.part+" "+u.of, " ")
	if number == 0 || slices.Contains(ServerWideErrors, number) {
		return fmt.Errorf("%s: %w", what, err)
	}
	text := fmt.Sprintf("%s could not be made: %s", what, err)
	if u.defect != "" {
		text += ". The snapshot has recorded why: " + string(u.defect)
	}
	s.addNote(snapshot.Note{Of: u.of, Key: u.key, Text: text, SQL: strings.ToValidUTF8(u.sql, "?"),
		Differs: worked && !slices.Contains(noFeatureErrors, number), Doubt: u.changesRows && u.defect == ""})
	return nil
}

// addNote records a message for the operator, which is returned when the restore ends.
func (s *Server) addNote(n snapshot.Note) {
	if !slices.Contains(s.notes, n) {
		s.notes = append(s.notes, n)
	}
}

// saveNotes keeps the notes of a finished load in the server, for an attempt that resumes the replay after it.
func (s *Server) saveNotes(ctx context.Context, cn *sql.Conn) error {
	if err := conn.Exec(ctx, cn, makeNotesSQL...); err != nil {
		return err
	}
	for _, n := range s.notes {
		if err := saveNote(ctx, cn, n); err != nil {
			return err
		}
	}
	return nil
}

func saveNote(ctx context.Context, cn *sql.Conn, n snapshot.Note) error {
	text, err := json.Marshal(n)
	if err != nil {
		return err
	}
	return exec(ctx, cn, addNoteSQL, string(text))
}

// readNotes adds the notes that saveNotes has kept. A restore that 0.4.0 began has none.
func (s *Server) readNotes(ctx context.Context, cn *sql.Conn) error {
	texts, err := conn.Column[string](ctx, cn, notesSQL)
	if conn.ErrorNumber(err) == errNoSuchTable {
		return nil
	}
	for _, text := range texts {
		var n snapshot.Note
		if err := json.Unmarshal([]byte(text), &n); err != nil {
			return fmt.Errorf("the notes of an earlier attempt: %w", err)
		}
		s.addNote(n)
	}
	return err
}

// notify records a message for the operator, and reports it at once through the callback Options.Tell. It is for problems that are known
// before the first row is loaded.
func (s *Server) notify(n snapshot.Note) {
	s.addNote(n)
	if s.opts.Tell != nil {
		s.opts.Tell(n)
	}
}
