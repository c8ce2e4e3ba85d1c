package snapshot

import (
	"fmt"
	"strings"
)

// unloggedSubject begins the Of of a note on rows that were changed without the binary log.
const unloggedSubject = "rows of table "

// UnloggedNote returns the note that a restore met rows of a table that were changed without the binary log. done says what it did.
func UnloggedNote(id TableID, done string) Note {
	return Note{Of: unloggedSubject + id.String(), Text: fmt.Sprintf("table %s was changed without the binary log, as with sql_log_bin = 0. "+
		"%s. Other such changes to it may be missing", id, done)}
}

// WrongRowsNote returns the note that such changes have left a table with rows that are not known to be right.
func WrongRowsNote(id TableID, why string) Note {
	return Note{Of: unloggedSubject + id.String(), Differs: true, Doubt: true, Text: "ROWS MAY BE WRONG: " + why}
}

// Unlogged reports whether the note is an UnloggedNote or a WrongRowsNote.
func (n Note) Unlogged() bool { return strings.HasPrefix(n.Of, unloggedSubject) }

// DriftWarning returns the warning that names the Drifted tables, or "" if there are none.
func (m Manifest) DriftWarning() string {
	if len(m.Drifted) == 0 {
		return ""
	}
	return "rows were changed without the binary log, and were read again from the server: " + DescribeTables(m.Drifted)
}
