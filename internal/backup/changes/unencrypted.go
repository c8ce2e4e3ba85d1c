package changes

import (
	"bytes"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/event"
)

// encryptablePrefixes begin the statements that may have an ENCRYPTION option.
var encryptablePrefixes = []string{"CREATE TABLE", "ALTER TABLE", "CREATE DATABASE", "ALTER DATABASE", "CREATE SCHEMA", "ALTER SCHEMA",
	"CREATE TABLESPACE", "ALTER TABLESPACE"}

// withoutEncryption returns a copy of an event whose statement asks for encryption, changed so that it does not. It
// returns nil for all other events.
func withoutEncryption(raw []byte) []byte {
	q, ok := event.ParseQuery(raw)
	if !ok || q.Delimits() || !startsWith(q, encryptablePrefixes...) {
		return nil
	}
	plain := event.EditQuery(raw, func(text []byte, vars event.StatusVars) {
		vars.ClearDefaultEncryption()
		tokens, _ := q.Tokens() // an option that is missed stops the replay, and changes no data
		depth, isValue := 0, false
		for _, t := range tokens {
			switch {
			case t.Is("SELECT"):
				return
			case t.Is("("):
				depth++
			case t.Is(")"):
				depth--
			case isValue && (strings.EqualFold(t.Text, `'Y'`) || strings.EqualFold(t.Text, `"Y"`)):
				text[t.At+1] = 'N'
			}
			isValue = depth == 0 && t.Is("ENCRYPTION") || isValue && t.Is("=")
		}
	})
	if bytes.Equal(plain, raw) {
		return nil
	}
	return plain
}
