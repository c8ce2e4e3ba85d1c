package mysql

import (
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"strings"

	mysqldriver "github.com/go-sql-driver/mysql"
)

// noteDenial keeps the outcome of a login. A server that is busy, offline or silent says nothing about the account.
func noteDenial(why *string, err error) {
	switch {
	case err == nil:
		*why = ""
	case Denied(err):
		*why = err.Error()
	}
}

// essentialMissing are the privileges that the control account lacks and without which no failover works, or is known to be safe.
func essentialMissing(grants []string) []string {
	need := []string{"RELOAD"}
	if len(missingGrants(grants, []string{"SUPER"}, nil)) > 0 {
		need = append(need, "REPLICATION_SLAVE_ADMIN", "SYSTEM_VARIABLES_ADMIN", "CONNECTION_ADMIN", "REPLICATION CLIENT")
	}
	return missingGrants(grants, need, nil)
}

// tryControl notes why a failover could not work with this session of the control account.
func tryControl(ctx context.Context, control *guest, why *string) {
	control.session.expect(grantsSQL, receiverStateSQL)
	grants, err := control.grants(ctx)
	if err == nil {
		_, err = control.lines(ctx, "read performance_schema", receiverStateSQL)
	}
	if noteDenial(why, err); err == nil {
		*why = lacking(control, essentialMissing(grants))
	}
}

// tryReplication notes why a replica could not log in at the server of the control session.
func tryReplication(ctx context.Context, control *guest, account Account, why *string) {
	g := visitAsReplica(ctx, control.cfg, account)
	defer g.leave()
	grants, err := g.grants(ctx)
	switch {
	case err == nil:
		*why = lacking(g, missingGrants(grants, []string{"REPLICATION SLAVE"}, nil))
	case Denied(err):
		if too, unknown := deniesReplicasToo(ctx, control, account); too {
			*why = err.Error()
		} else if unknown == nil {
			*why = ""
		}
	}
}

func lacking(g *guest, missing []string) string {
	if len(missing) == 0 {
		return ""
	}
	return g.cfg.Account.User + " lacks " + strings.Join(missing, ", ")
}

// visitAsReplica logs in with the replication account. With REQUIRE SSL it refuses plain text as if the password were wrong.
func visitAsReplica(ctx context.Context, cfg Config, account Account) *guest {
	cfg.Account = account
	g := visit(ctx, cfg, examines)
	if cfg.TLS != nil || serverNumber(g.err) != errAccessDenied {
		return g
	}
	cfg.TLS = &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true} // in place of plain text: no authority is configured
	if encrypted := visit(ctx, cfg, examines); !errors.Is(encrypted.err, mysqldriver.ErrNoTLS) {
		return encrypted
	}
	return g
}

// deniesReplicasToo says that a denial which this host got holds for every host. It does not when the account is limited to other
// hosts, or needs a client certificate.
func deniesReplicasToo(ctx context.Context, control *guest, account Account) (too bool, err error) {
	err = control.ask(ctx, "look up the replication account", func(ctx context.Context, conn *sql.Conn) error {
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
