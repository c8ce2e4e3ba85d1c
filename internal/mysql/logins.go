package mysql

import (
	"context"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// recordDenial stores a denied login's error in *why, and clears *why after a success. A server that is busy, offline or silent says
// nothing about the account.
func recordDenial(why *string, err error) {
	switch {
	case err == nil:
		*why = ""
	case conn.Denied(err):
		*why = err.Error()
	}
}

// checkControlAccount stores in *why the reason why the control account could not run a failover, or "" if it could.
func checkControlAccount(ctx context.Context, control *conn.Session, why *string) {
	control.Expect(conn.GrantsSQL, receiverStateSQL)
	grants, err := control.Grants(ctx)
	if err == nil {
		_, err = control.Lines(ctx, "read performance_schema", receiverStateSQL)
	}
	if recordDenial(why, err); err == nil {
		*why = describeMissingGrants(control, conn.MissingFailoverPrivileges(grants))
	}
}

// checkReplicaAccount stores in *why the reason why a replica could not log in at the control session's server, or "" if it could.
func checkReplicaAccount(ctx context.Context, control *conn.Session, account Account, why *string) {
	g := conn.OpenAsReplica(ctx, control.Login, account)
	defer g.Close()
	grants, err := g.Grants(ctx)
	switch {
	case err == nil:
		*why = describeMissingGrants(g, conn.NotGranted(grants, []string{"REPLICATION SLAVE"}, nil))
	case conn.Denied(err):
		if too, unknown := conn.DeniesReplicasToo(ctx, control, account); too {
			*why = err.Error()
		} else if unknown == nil {
			*why = ""
		}
	}
}

// describeMissingGrants returns a message that the account of session g lacks the missing privileges, or "" if none is missing.
func describeMissingGrants(g *conn.Session, missing []string) string {
	if len(missing) == 0 {
		return ""
	}
	return g.Login.Account.User + " lacks " + strings.Join(missing, ", ")
}
