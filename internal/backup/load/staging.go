package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Statements for the placeholder definers and the root account of a server that is restored without accounts.
const (
	// missingDefinersSQL lists the accounts that objects belong to and that do not exist.
	missingDefinersSQL = `SELECT d.DEFINER FROM (SELECT DEFINER FROM information_schema.VIEWS
 UNION SELECT DEFINER FROM information_schema.ROUTINES UNION SELECT DEFINER FROM information_schema.TRIGGERS
 UNION SELECT DEFINER FROM information_schema.EVENTS) d
 WHERE NOT EXISTS (SELECT 1 FROM mysql.user WHERE CAST(CONCAT(User, '@', Host) AS BINARY) = CAST(d.DEFINER AS BINARY))`
	// standInsSQL lists the accounts that standInSQL has made.
	standInsSQL = `SELECT CONCAT(User, '@', Host) FROM mysql.user WHERE User_attributes->>'$.metadata.failoverd' = 'stand-in' ORDER BY 1`
	standInSQL  = `CREATE USER IF NOT EXISTS %s IDENTIFIED BY RANDOM PASSWORD ACCOUNT LOCK ATTRIBUTE '{"failoverd": "stand-in"}'`
	allOfSQL    = "GRANT ALL ON %s.* TO %s"
	// readAllSQL is for views in databases that a replay creates: a view on a view is only made if the other's definer may read.
	readAllSQL = "GRANT SELECT, EXECUTE, SHOW VIEW ON *.* TO %s"
	// The administrator may exist as a stand-in.
	makeRootSQL   = "CREATE USER IF NOT EXISTS %s IDENTIFIED BY RANDOM PASSWORD"
	rootLogsInSQL = `ALTER USER %s IDENTIFIED BY ? ACCOUNT UNLOCK ATTRIBUTE '{"failoverd": null}'`
	allToRootSQL  = "GRANT ALL ON *.* TO %s WITH GRANT OPTION"
)

// CreateDefiners creates placeholder accounts for the definers that a server restored without accounts lacks, so that its views, routines
// and triggers work. coming are further definers that a binary log replay will need, as user@host. The accounts are locked, may read
// everything, and may change all but the system databases. The note names them.
func CreateDefiners(ctx context.Context, cfg mysql.Config, coming ...string) (notes []snapshot.Note, err error) {
	err = withoutBinlog(ctx, cfg, func(cn *sql.Conn) error {
		all, err := createDefiners(ctx, cn, coming)
		if len(all) > 0 {
			notes = []snapshot.Note{{Text: "these definers exist as locked accounts, so that their views, routines and triggers work: " +
				strings.Join(all, ", ")}}
		}
		return err
	})
	return notes, err
}

// createDefiners creates the missing definers and returns all placeholder accounts, including earlier ones. coming are further definers, as
// user@host, that a binary log replay will need.
func createDefiners(ctx context.Context, cn *sql.Conn, coming []string) (all []string, err error) {
	missing, err := conn.Column[string](ctx, cn, missingDefinersSQL)
	if err != nil {
		return nil, err
	}
	for _, name := range append(missing, coming...) {
		if err := execf(ctx, cn, standInSQL, quoteUserHost(name)); err != nil {
			return nil, fmt.Errorf("definer %s: %w", name, err)
		}
	}
	if all, err = conn.Column[string](ctx, cn, standInsSQL); err != nil {
		return nil, err
	}
	databases, err := conn.Column[string](ctx, cn, databasesSQL)
	for _, name := range all {
		err = errors.Join(err, execf(ctx, cn, readAllSQL, quoteUserHost(name)))
		for _, database := range databases {
			err = errors.Join(err, execf(ctx, cn, allOfSQL, sqltext.Identifier(database), quoteUserHost(name)))
		}
	}
	return all, err
}

// MakeRoot creates the root account on a server that was restored without accounts. It creates it for both localhost and 127.0.0.1, because
// under skip_name_resolve localhost matches only the socket.
func MakeRoot(ctx context.Context, cfg mysql.Config, password string) error {
	return withoutBinlog(ctx, cfg, func(cn *sql.Conn) error {
		for _, root := range []string{"root@localhost", "root@'127.0.0.1'"} {
			err := errors.Join(execf(ctx, cn, makeRootSQL, root), redactError(exec(ctx, cn, fmt.Sprintf(rootLogsInSQL, root), password)),
				execf(ctx, cn, allToRootSQL, root))
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// WithWriteAccess lets the restore's account write, and create any function, while do runs. It is only for a server that was started for
// the restore: stopping that server afterwards resets log_bin_trust_function_creators.
func WithWriteAccess(ctx context.Context, cfg mysql.Config, do func() error) error {
	return withoutBinlog(ctx, cfg, func(cn *sql.Conn) error {
		if err := execf(ctx, cn, setGlobalSQL, "log_bin_trust_function_creators", "ON"); err != nil {
			return err
		}
		return do()
	})
}

// withoutBinlog turns super_read_only off on a restored server, runs do with sql_log_bin=0, and turns it on again.
func withoutBinlog(ctx context.Context, cfg mysql.Config, do func(cn *sql.Conn) error) error {
	s, err := New(cfg, Options{})
	if err != nil {
		return err
	}
	if err := s.connect(ctx); err != nil {
		return err
	}
	err = s.withSession(ctx, func(cn *sql.Conn) error {
		if err := s.allowAdminWrites(ctx, cn); err != nil {
			return err
		}
		return do(cn)
	})
	return errors.Join(err, s.Close())
}
