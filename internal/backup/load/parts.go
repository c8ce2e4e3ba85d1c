package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// createdPartKinds are the kinds of server-wide objects (snapshot.Part) that a restore creates, because tables and accounts need them.
// Others, such as a thread pool or a password policy, are left to the operator.
var createdPartKinds = []string{"authentication plugin", "ftparser plugin", "library function", "server", "spatial reference system"}

// createParts creates the plugins, loadable functions, federated servers and spatial reference systems that accounts and tables need.
func (s *Server) createParts(ctx context.Context, cn *sql.Conn) error {
	there, err := conn.Column[string](ctx, cn, partsSQL)
	if err != nil {
		return err
	}
	parts := slices.Clone(s.job.Schema.Parts)
	for _, a := range s.job.Schema.Accounts { // old snapshots have no parts
		if plugin := sqltext.AuthenticationPlugin(a.Create); plugin != "" {
			builtIn := plugin == variables.NativePassword // no library has it
			if !builtIn && !slices.ContainsFunc(parts, func(p snapshot.Part) bool { return p.Name == plugin }) {
				parts = append(parts, snapshot.Part{Kind: "authentication plugin", Name: plugin,
					Create: "INSTALL PLUGIN " + sqltext.Identifier(plugin) + " SONAME '" + plugin + ".so'"})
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
			SQL: sqltext.WithoutServerPassword(p.Create)})
	}
	return s.checkNativePassword(ctx, cn)
}
