package load

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// serverWideErrors are MySQL errors that do not concern one object: missing privileges, exhausted resources, or a shutdown. Another
// attempt may succeed.
var serverWideErrors = []uint16{1021, 1037, 1038, 1040, 1041, 1044, 1045, 1053, 1114, 1205, 1206, 1213, 1227, 1290, 1317, 1410, 1836, 3024}

// noFeatureErrors are MySQL errors for a plugin, time zone, privilege or tablespace that only the source had. They are no fault of
// the backup.
var noFeatureErrors = []uint16{errPluginMissing, errNoPrivilege, errUnknownZone, errNoTablespace, errNoLibrary, errNoLibraryFile}

// noteFailure turns the server's refusal (err) of one object into a note for the operator, so that the restore continues. of is the
// object's kind and name, such as "view shop.v", and statement would create it. Other errors are returned.
func (s *Server) noteFailure(of, statement string, err error) error {
	return s.noteFailureOrStale(of, statement, err, false)
}

// noteFailureOrStale turns the server's refusal (err) of one object into a note for the operator, and returns other errors. of is the
// object's kind and name, and statement would create it. stale is true if the object was already broken at the source: its absence then
// does not count as a difference from the backup.
func (s *Server) noteFailureOrStale(of, statement string, err error, stale bool) error {
	number := conn.ErrorNumber(err)
	if err == nil || number == 0 || slices.Contains(serverWideErrors, number) {
		if err != nil {
			err = fmt.Errorf("%s: %w", of, err)
		}
		return err
	}
	text := fmt.Sprintf("%s could not be made: %s", of, err)
	if stale {
		text += "; it refers to something that the backup does not have"
	}
	s.addNote(snapshot.Note{Of: of, Differs: !stale && !slices.Contains(noFeatureErrors, number), Text: text,
		SQL: strings.ToValidUTF8(statement, "?")})
	return nil
}

// addNote records a message for the operator, which is returned when the restore ends.
func (s *Server) addNote(n snapshot.Note) { s.notes = append(s.notes, n) }

// notify records a message for the operator, and reports it at once through the callback Options.Tell. It is for problems that are known
// before the first row is loaded.
func (s *Server) notify(n snapshot.Note) {
	s.addNote(n)
	if s.opts.Tell != nil {
		s.opts.Tell(n)
	}
}
