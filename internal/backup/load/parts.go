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
// Others, such as a thread pool, are left to the operator.
var createdPartKinds = []string{"authentication plugin", "ftparser plugin", "library function", "server", "spatial reference system"}

// componentKinds are the kinds that a restore creates along with the accounts, since they guard these: a password policy is one.
var componentKinds = []string{"component", "validate password plugin"}

// installComponents installs the source's components. It comes before the settings of the load, which relax a password policy. One
// component may need another, and the snapshot does not have their order.
func (s *Server) installComponents(ctx context.Context, cn *sql.Conn) error {
	there, err := conn.Column[string](ctx, cn, partsSQL)
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(s.job.Schema.Parts), func(p snapshot.Part) bool {
		return !s.isComponentToInstall(p) || slices.Contains(there, p.Name)
	})
	for {
		var failed []snapshot.Part
		var notes []snapshot.Note
		for _, p := range missing {
			if err := exec(ctx, cn, p.Create); conn.ErrorNumber(err) != 0 {
				failed = append(failed, p)
				notes = append(notes, missingPartNote(p, fmt.Errorf("%w. Remove that cause, then install it", err)))
			} else if err != nil {
				return err
			}
		}
		if len(failed) == len(missing) {
			for _, n := range notes {
				s.notify(n)
			}
			return nil
		}
		missing = failed
	}
}

// isComponentToInstall reports whether p is for installComponents. A server that keeps its own accounts keeps its own rules for them.
func (s *Server) isComponentToInstall(p snapshot.Part) bool {
	return !s.job.WithoutAccounts && slices.Contains(componentKinds, p.Kind)
}

// missingPartNote returns the note on a part that the restored server lacks.
func missingPartNote(p snapshot.Part, why error) snapshot.Note {
	return snapshot.Note{Text: p.Kind + " " + p.Name + " is at the source and not here: " + why.Error(),
		SQL: sqltext.WithoutServerPassword(p.Create)}
}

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
		if slices.Contains(there, p.Name) || s.isComponentToInstall(p) {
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
		s.notify(missingPartNote(p, err))
	}
	return s.checkNativePassword(ctx, cn)
}
