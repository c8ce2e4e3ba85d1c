package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// clonePluginSQL needs no privilege.
const clonePluginSQL = `SELECT PLUGIN_NAME FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'clone' AND PLUGIN_STATUS = 'ACTIVE'`

// CheckDonorAtPeer returns an error unless a clone of a host of the peer would work, and have all its rows. control logs in there.
func CheckDonorAtPeer(ctx context.Context, control Config, replication Account) error {
	cloner := control
	cloner.Account = replication
	missing, err := conn.MissingGrants(ctx, cloner.Login(), []string{"BACKUP_ADMIN"})
	if err != nil {
		return fmt.Errorf("%s: %w", control.Addr, err)
	}
	if len(missing) > 0 {
		return fmt.Errorf("%s cannot be cloned without %s", control.Addr, missing[0])
	}
	var plugins, tables []string
	err = conn.WithSession(ctx, control.Login(), "look for tables", func(ctx context.Context, cn *sql.Conn) (err error) {
		if plugins, err = conn.Column[string](ctx, cn, clonePluginSQL); err == nil {
			tables, err = conn.Column[string](ctx, cn, foreignTablesSQL)
		}
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", control.Addr, err)
	case len(plugins) == 0:
		return fmt.Errorf("%s cannot be cloned without INSTALL PLUGIN clone SONAME 'mysql_clone.so'", control.Addr)
	case len(tables) > 0:
		return fmt.Errorf("a clone of %s would leave these tables empty: %s. At the peer's master, run for each: ALTER TABLE ... ENGINE = InnoDB",
			control.Addr, strings.Join(tables, ", "))
	}
	return nil
}
