package mysql

import (
	"context"
	"database/sql"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// These need SELECT on *.*. 8.0.17.
const (
	ownAccountsSQL = `SELECT User, Host FROM mysql.user WHERE User LIKE 'failoverd%'`
	hashesInHexSQL = `SET SESSION print_identified_with_as_hex = ON`
	anyBeatSQL     = `SELECT EXISTS (SELECT 1 FROM ` + heartbeatTable + `)`
)

// PeerNeeds reads what the peer's own watchers need in a copy of its data. accounts is the SQL, with password hashes, for those of
// failoverd's accounts that are not among present (user@host). beats is true if the heartbeat table has rows.
func PeerNeeds(ctx context.Context, control conn.Login, present []string) (accounts []string, beats bool, err error) {
	err = conn.WithSession(ctx, control, "read the peer's accounts", func(ctx context.Context, cn *sql.Conn) error {
		if err := exec(ctx, cn, hashesInHexSQL); err != nil {
			return err
		}
		rows, err := conn.QueryStrings(ctx, cn, ownAccountsSQL)
		if err != nil {
			return err
		}
		for _, row := range slices.DeleteFunc(rows, func(row []string) bool { return slices.Contains(present, row[0]+"@"+row[1]) }) {
			for _, show := range []string{"SHOW CREATE USER ", "SHOW GRANTS FOR "} {
				statements, err := conn.Column[string](ctx, cn, show+sqltext.String(row[0])+"@"+sqltext.String(row[1]))
				if err != nil {
					return err
				}
				accounts = append(accounts, statements...)
			}
		}
		return cn.QueryRowContext(ctx, anyBeatSQL).Scan(&beats)
	})
	return accounts, beats, err
}
