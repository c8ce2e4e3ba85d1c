package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// createdPartKinds are the kinds of server-wide objects (snapshot.Part) that a restore creates, because tables and accounts need them.
// Others, such as a thread pool or a password policy, are left to the operator.
var createdPartKinds = []string{"authentication plugin", "ftparser plugin", "library function", "server", "spatial reference system"}

// pluginOf captures the plugin of an IDENTIFIED WITH clause. serverPassword matches the password in a CREATE SERVER.
var (
	pluginOf       = regexp.MustCompile(`^ IDENTIFIED WITH '(\w+)'`)
	serverPassword = regexp.MustCompile(`PASSWORD '(?:[^'\\]|''|\\.)*'`)
)

// createParts creates the plugins, loadable functions, federated servers and spatial reference systems that accounts and tables need.
func (s *Server) createParts(ctx context.Context, cn *sql.Conn) error {
	there, err := conn.Column[string](ctx, cn, partsSQL)
	if err != nil {
		return err
	}
	parts := slices.Clone(s.job.Schema.Parts)
	for _, a := range s.job.Schema.Accounts { // old snapshots have no parts
		if m := pluginOf.FindStringSubmatch(a.Create[max(0, indexUnquoted(a.Create, " IDENTIFIED WITH ")):]); m != nil {
			builtIn := m[1] == variables.NativePassword // no library has it
			if !builtIn && !slices.ContainsFunc(parts, func(p snapshot.Part) bool { return p.Name == m[1] }) {
				parts = append(parts, snapshot.Part{Kind: "authentication plugin", Name: m[1],
					Create: "INSTALL PLUGIN " + sqltext.Identifier(m[1]) + " SONAME '" + m[1] + ".so'"})
			}
		}
	}
	for _, p := range parts {
		if slices.Contains(there, p.Name) {
			continue
		}
		err := errors.New("failoverd does not create this: create it yourself if you need it")
		if slices.Contains(createdPartKinds, p.Kind) {
			if err = redactError(exec(ctx, cn, p.Create)); err == nil {
				continue
			} else if conn.ErrorNumber(err) == 0 {
				return err
			}
			err = fmt.Errorf("%w. Remove that cause, then create it", err)
		}
		s.notify(snapshot.Note{Text: p.Kind + " " + p.Name + " is at the source and not here: " + err.Error(),
			SQL: serverPassword.ReplaceAllString(p.Create, "PASSWORD '…'")})
	}
	return s.checkNativePassword(ctx, cn)
}
