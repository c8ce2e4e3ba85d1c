package inherited

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/testenv"
)

// Chain returns options for a chain of the site. Its first server is the first of the options, whose own lines of my.cnf win.
// The SQL of the traits is left to the caller if the chain is bare: see [Site.Load].
func (s Site) Chain(o testenv.Options) testenv.Options {
	if len(o.Servers) == 0 {
		o.Servers = testenv.DefaultServers()
	}
	o.Servers = slices.Clone(o.Servers)
	first := o.Servers[0].Name
	o.Session = map[string]string{}
	for _, t := range s {
		maps.Copy(o.Session, t.Session)
		if len(t.Outsider) > 0 {
			o.Servers = append(o.Servers, testenv.ServerSpec{Name: t.Name, Seat: testenv.Spare, Source: first, Config: t.Outsider})
		}
	}
	for i := range o.Servers {
		o.Servers[i].Config = slices.Concat(s.of(i).Config(), o.Servers[i].Config)
	}
	o.Initialize = slices.Concat(s.Initialize(), o.Initialize)
	own := o.Prepare
	o.Prepare = func(ctx context.Context, c *testenv.Chain) error {
		err := s.setLocally(ctx, c)
		if err == nil && !o.Bare {
			err = s.replicate(ctx, c, o.Servers)
		}
		if err == nil && own != nil {
			err = own(ctx, c)
		}
		return err
	}
	return o
}

// of returns the traits whose Config and Local the server at that place of a chain has.
func (s Site) of(place int) Site {
	return s.where(func(t Trait) bool { return place == 0 || !t.OnlyFirst })
}

func (s Site) setLocally(ctx context.Context, c *testenv.Chain) error {
	var all errgroup.Group
	for i, server := range c.Servers {
		// doctor prints no cure for a server outside the inventory.
		own := s.of(i).where(func(t Trait) bool { return server.Seat != testenv.Spare || t.Refusals == nil })
		all.Go(func() error { return own.run(ctx, server, Trait.local) })
	}
	return all.Wait()
}

func (s Site) replicate(ctx context.Context, c *testenv.Chain, specs []testenv.ServerSpec) error {
	if err := s.Load(ctx, c.Servers[0]); err != nil {
		return err
	}
	executed, err := c.Servers[0].Executed(ctx)
	if err != nil {
		return err
	}
	for i, server := range c.Servers {
		if specs[i].Source == "" {
			continue
		}
		if err := awaitApplied(ctx, server, executed); err != nil {
			return err
		}
	}
	if len(c.Servers) == 1 {
		return nil
	}
	return s.run(ctx, c.Servers[1], func(t Trait) []string { return session(nil, t.AtReplica) })
}

// awaitApplied ends at once if the receiver has given up, or the applier refuses what a trait has logged.
func awaitApplied(ctx context.Context, server *testenv.Server, gtids string) error {
	var refusal sql.NullString
	err := testenv.Poll(ctx, 5*time.Minute, func(ctx context.Context) error {
		var applied bool
		err := server.DB().QueryRowContext(ctx, `SELECT GTID_SUBSET(?, @@GLOBAL.gtid_executed), MAX(NULLIF(LAST_ERROR_MESSAGE, ''))
			FROM (SELECT LAST_ERROR_MESSAGE FROM performance_schema.replication_applier_status_by_worker UNION ALL
			SELECT LAST_ERROR_MESSAGE FROM performance_schema.replication_connection_status WHERE SERVICE_STATE = 'OFF') threads`,
			gtids).Scan(&applied, &refusal)
		if err == nil && !applied && !refusal.Valid {
			return fmt.Errorf("%s has not applied %s", server.Name, gtids)
		}
		return err
	})
	if refusal.Valid {
		return fmt.Errorf("%s: %s", server.Name, refusal.String)
	}
	return err
}

// Load runs the SQL of the traits at a server.
func (s Site) Load(ctx context.Context, server *testenv.Server) error {
	return s.run(ctx, server, Trait.logged)
}

// run gives each trait a session at the server, which root may write to meanwhile.
func (s Site) run(ctx context.Context, server *testenv.Server, statementsOf func(Trait) []string) error {
	var closed bool
	if err := server.DB().QueryRowContext(ctx, "SELECT @@super_read_only").Scan(&closed); err != nil {
		return fmt.Errorf("%s: %w", server.Name, err)
	}
	if err := server.Exec(ctx, "SET GLOBAL super_read_only = OFF"); err != nil {
		return err
	}
	for _, t := range s {
		if err := runSession(ctx, server.DB(), statementsOf(t)); err != nil {
			return fmt.Errorf("%s at %s: %w", t.Name, server.Name, err)
		}
	}
	return server.Exec(ctx, "SET GLOBAL super_read_only = ?", closed)
}

func runSession(ctx context.Context, db *sql.DB, statements []string) error {
	if len(statements) == 0 {
		return nil
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer discard(conn)
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%.200s: %w", statement, err)
		}
	}
	return nil
}

// discard ends a session, so that the pool hands its settings to nobody.
func discard(conn *sql.Conn) {
	_ = conn.Raw(func(any) error { return driver.ErrBadConn })
}

// At returns the Query of a pool. It ends the pool's idle sessions, which have the settings of their time.
func At(ctx context.Context, db *sql.DB) Query {
	db.SetMaxIdleConns(0)
	db.SetMaxIdleConns(2) // the default
	return func(query string) (string, error) {
		var answer sql.NullString
		err := db.QueryRowContext(ctx, query).Scan(&answer)
		return answer.String, err
	}
}
