package load

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// The ENCRYPTION option, as SHOW CREATE prints it for a table or database.
const (
	encrypted   = " ENCRYPTION='Y'"
	unencrypted = " ENCRYPTION='N'"
)

// checkKeyring warns of each encrypted table and database if the server has no keyring. They are then created unencrypted: a keyring
// belongs to the server's installation, which a restore does not change.
func (s *Server) checkKeyring(ctx context.Context, cn *sql.Conn) (err error) {
	has, err := variables.HasKeyring(ctx, cn)
	if s.noKeyring = !has; err != nil || has {
		return err
	}
	warn := func(kind, name, statement string) {
		s.notify(snapshot.Note{Of: kind + " " + name, SQL: statement + encrypted, Text: fmt.Sprintf(
			"%s %s is encrypted at the source and NOT ENCRYPTED here, for this server has no keyring: set one up, then run %s",
			kind, name, statement+encrypted)})
	}
	for _, d := range s.job.Schema.Databases {
		if s.fitEncryption(d.Create) != d.Create {
			warn("database", d.Name, "ALTER DATABASE "+sqltext.Identifier(d.Name))
		}
	}
	for _, t := range s.job.Schema.Tables {
		if s.fitEncryption(t.Create) != t.Create {
			warn("table", t.ID().String(), "ALTER TABLE "+t.ID().Quoted())
		}
	}
	return nil
}

// fitEncryption returns a CREATE statement with encryption turned off if the server has no keyring.
func (s *Server) fitEncryption(create string) string {
	if !s.noKeyring {
		return create
	}
	return withoutEncryption(create)
}

// withoutEncryption returns the CREATE statement create with its ENCRYPTION option turned off.
func withoutEncryption(create string) string {
	for _, clause := range []string{encrypted, strings.Replace(encrypted, "'Y'", "'y'", 1)} {
		if at := sqltext.IndexUnquoted(create, clause); at >= 0 {
			return create[:at] + unencrypted + create[at+len(clause):]
		}
	}
	return create
}
