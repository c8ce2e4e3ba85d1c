package conn

import (
	"context"
	"database/sql"
)

// OpenAsReplica logs in with the replication account in place of cfg.Account. A failure is in Session.Err.
func OpenAsReplica(ctx context.Context, cfg Login, account Account) *Session {
	cfg.Account = account
	return Open(ctx, cfg, ForReading)
}

// DeniesReplicasToo reports whether a server that denied this host's login with account must deny its replicas too. It queries the control
// session. It returns false if replicas may still get in: the user has an account for other hosts, or a client certificate is required or
// in use.
func DeniesReplicasToo(ctx context.Context, control *Session, account Account) (too bool, err error) {
	err = control.Do(ctx, "look up the replication account", func(ctx context.Context, conn *sql.Conn) error {
		var elsewhere, certificate bool
		if err := conn.QueryRowContext(ctx, otherLoginsSQL, account.User).Scan(&elsewhere); err != nil {
			return err
		}
		if err := conn.QueryRowContext(ctx, needsCertificateSQL, account.User).Scan(&certificate); err != nil && !Denied(err) {
			return err
		}
		too = !elsewhere && !certificate
		return nil
	})
	return too, err
}
