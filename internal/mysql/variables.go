package mysql

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
)

// Variables reads the variables that the servers of a chain must agree on. It implements reach.Server.
func (s *Server) Variables(ctx context.Context) (all topology.Variables, err error) {
	err = s.withReadSession(ctx, "read variables", 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		all, err = variables.Compared(ctx, cn)
		return err
	})
	return all, err
}

// Assign sets global variables, in order. It implements reach.Server. Privilege: SYSTEM_VARIABLES_ADMIN.
func (s *Server) Assign(ctx context.Context, all []topology.Assignment) error {
	return s.withWriteSession(ctx, "set variables", 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		for _, a := range all {
			if err := exec(ctx, cn, variables.Statement(a)); err != nil {
				return fmt.Errorf("%s: %w", variables.Statement(a), err)
			}
		}
		return nil
	})
}
