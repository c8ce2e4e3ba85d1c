package mysql

import (
	"context"
	"database/sql"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const (
	// accountsSQL lists the accounts: name, locked, plugin active, mysql_native_password. Accounts with a non-default plugin come first,
	// because the lists are truncated. MySQL 8.0. Privilege: conn.AccountsPrivilege.
	accountsSQL = `SELECT CONCAT(User, '@', Host), account_locked = 'Y',
 CAST(plugin AS BINARY) IN (SELECT CAST(PLUGIN_NAME AS BINARY) FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE'),
 plugin = 'mysql_native_password'
 FROM mysql.user WHERE User NOT IN (` + conn.InternalUsers + `) AND plugin <> 'mysql_no_login'
 ORDER BY plugin = 'caching_sha2_password', User, Host LIMIT 5000`

	accountsPositionSQL = `SELECT @@GLOBAL.gtid_executed`
)

// readLogins records in s which accounts can log in. s.logins becomes nil (unknown) if cn's account may not read mysql.user.
func (s *surveyResult) readLogins(ctx context.Context, cn *sql.Conn) error {
	logins, err := queryLogins(ctx, cn)
	switch {
	case err == nil:
		s.logins = logins.After(s.logins)
	case conn.Denied(err):
		s.logins = nil
	}
	return err
}

// queryLogins lists the server's accounts by state: usable, locked, or without an active authentication plugin.
func queryLogins(ctx context.Context, cn *sql.Conn) (l topology.Logins, err error) {
	var name string
	var locked, active, native bool
	err = conn.EachRow(ctx, cn, accountsSQL, []any{&name, &locked, &active, &native}, func() {
		switch {
		case locked:
			l.Locked = append(l.Locked, name)
		case !active:
			l.NoPlugin = append(l.NoPlugin, name)
		default:
			if l.Open = append(l.Open, name); native {
				l.Native = append(l.Native, name)
			}
		}
	})
	if err != nil {
		return l, err
	}
	for _, list := range []*[]string{&l.Open, &l.Locked, &l.NoPlugin, &l.Native} {
		*list = slices.Sorted(slices.Values((*list)[:min(len(*list), topology.MaxAccounts)]))
	}
	var executed string
	if err := cn.QueryRowContext(ctx, accountsPositionSQL).Scan(&executed); err != nil {
		return l, err
	}
	l.Until, err = gtidset.Parse(executed)
	return l, err
}
