package load

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// serverWide are errors that are not of the one thing that is made: of the session's own
// rights, of what runs out, of a server that ends. Another try may find them gone.
var serverWide = []uint16{1021, 1037, 1038, 1040, 1041, 1044, 1045, 1053, 1114, 1205, 1206, 1213, 1227, 1290, 1317, 1410, 1836, 3024}

// lacking are errors of what this server does not have and the source had: a plugin, a
// time zone, a privilege, a tablespace. They say nothing against the copy.
var lacking = []uint16{errPluginMissing, errNoPrivilege, errUnknownZone, errNoTablespace, errNoLibrary, errNoLibraryFile}

// leave makes a note of what the server did not make, so that everything else is
// restored: of names it as snapshot.CompareSchemas does, statement would make it. An
// error that is not of that thing alone is returned.
func (s *Server) leave(of, statement string, err error) error {
	return s.leaveStale(of, statement, err, false)
}

// leaveStale is leave for what may have been broken at the source. If it was, the server does not differ for lack of it.
func (s *Server) leaveStale(of, statement string, err error, stale bool) error {
	number := conn.ErrorNumber(err)
	if err == nil || number == 0 || slices.Contains(serverWide, number) {
		if err != nil {
			err = fmt.Errorf("%s: %w", of, err)
		}
		return err
	}
	text := fmt.Sprintf("%s could not be made: %s", of, err)
	if stale {
		text += "; it refers to something that the backup does not have"
	}
	s.note(snapshot.Note{Of: of, Differs: !stale && !slices.Contains(lacking, number), Text: text,
		SQL: strings.ToValidUTF8(statement, "?")})
	return nil
}

func (s *Server) note(n snapshot.Note) { s.notes = append(s.notes, n) }

// tell makes a note of what is known before the first row goes in.
func (s *Server) tell(n snapshot.Note) {
	s.note(n)
	if s.opts.Tell != nil {
		s.opts.Tell(n)
	}
}
