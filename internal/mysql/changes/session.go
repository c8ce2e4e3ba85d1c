package changes

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
)

// connectTimeout bounds the TCP connect.
const connectTimeout = 5 * time.Second

// open returns sessions of the server's account for statements that may take long.
func open(c mysql.Config) *sql.DB {
	return sql.OpenDB(c.Account.Connector(c.Login().UnlimitedConfig(connectTimeout)))
}

// variableOf is a global variable of the server, empty when it has none of that name.
func variableOf(ctx context.Context, db *sql.DB, name string) (string, error) {
	var value string
	err := db.QueryRowContext(ctx, variableSQL, name).Scan(&value)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("server variable %s: %w", name, err)
	}
	return value, nil
}

// nativeForeignKeys says whether the storage engine itself enforces foreign keys at this server, so that their changes
// are not logged. Since 9.6 the SQL layer enforces them, unless this is ON. For an older server its transactions show
// it.
func (r *Reader) nativeForeignKeys(ctx context.Context) (bool, error) {
	db := open(r.config)
	defer db.Close()
	value, err := variableOf(ctx, db, "innodb_native_foreign_keys")
	return value == "ON", err
}
