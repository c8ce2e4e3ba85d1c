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

// nativeForeignKeys says whether the storage engine itself enforces foreign keys at this server, so that their changes
// are not logged. Since 9.6 the SQL layer enforces them, unless this is ON. For an older server its transactions show
// it.
func (r *Reader) nativeForeignKeys(ctx context.Context) (bool, error) {
	db := open(r.config)
	defer db.Close()
	value, err := variables.Global(ctx, db, "innodb_native_foreign_keys")
	return value == "ON", err
}
