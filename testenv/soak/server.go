package soak

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// session runs statements, which "; " separates, on a connection that nobody uses afterwards.
func session(ctx context.Context, db *sql.DB, statements string) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Raw(func(any) error { return driver.ErrBadConn })
	for statement := range strings.SplitSeq(statements, "; ") {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

func asRoot(ctx context.Context, s *testenv.Server, statements string) error {
	if err := session(ctx, s.DB(), "SET SESSION lock_wait_timeout = 5; "+s.Install().Words(statements)); err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	return nil
}

// despiteReadOnly lets root write at a replica. Clients stay locked out meanwhile.
func despiteReadOnly(ctx context.Context, s *testenv.Server, statements string) error {
	closed, err := holds(ctx, s, "SELECT @@super_read_only")
	if err != nil {
		return err
	}
	if !closed {
		return asRoot(ctx, s, statements)
	}
	return errors.Join(asRoot(ctx, s, "SET GLOBAL super_read_only = OFF; "+statements),
		asRoot(ctx, s, "SET GLOBAL super_read_only = @@GLOBAL.read_only"))
}

func holds(ctx context.Context, s *testenv.Server, query string) (yes bool, err error) {
	err = s.DB().QueryRowContext(ctx, query).Scan(&yes)
	return yes, err
}

// column is the first column of a query's rows.
func column(ctx context.Context, s *testenv.Server, query string) ([]string, error) {
	rows, err := s.DB().QueryContext(ctx, query)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	defer rows.Close()
	var out []string
	for rows.Next() {
		var value string
		if err := rows.Scan(&value); err != nil {
			return nil, err
		}
		out = append(out, value)
	}
	return out, rows.Err()
}

// shutDown kills a server that does not stop in time, as systemd does.
func shutDown(ctx context.Context, s *testenv.Server) error {
	limited, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	_ = s.Stop(limited) // however it ends, it is gone after the next line
	s.Kill()
	return ctx.Err()
}

func restart(ctx context.Context, s *testenv.Server) error {
	if err := shutDown(ctx, s); err != nil {
		return err
	}
	return s.Start(ctx)
}
