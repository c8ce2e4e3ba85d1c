package changes

import (
	"context"
	"database/sql"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// connectTimeout bounds the TCP connect.
const connectTimeout = 5 * time.Second

// open returns a connection pool without statement timeouts.
func open(c mysql.Config) *sql.DB {
	return sql.OpenDB(c.Account.Connector(c.Login().UnlimitedConfig(connectTimeout)))
}

// nativeForeignKeys reports whether innodb_native_foreign_keys is ON: InnoDB then enforces foreign keys, and cascaded changes are not
// logged. Servers before 9.6 always work that way, but are recognized by the version in their transactions.
func (r *Reader) nativeForeignKeys(ctx context.Context) (bool, error) {
	db := open(r.config)
	defer db.Close()
	value, err := variables.Global(ctx, db, "innodb_native_foreign_keys")
	return value == "ON", err
}
