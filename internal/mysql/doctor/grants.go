package doctor

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// optionalPrivileges are privileges that earlier releases did not grant. A missing one is only a warning, unless a failover needs it.
var optionalPrivileges = []string{"REPLICATION CLIENT", "TRANSACTION_GTID_TAG", "SUPER", conn.XAPrivilege, conn.QuietPrivilege,
	conn.PersistOnlyPrivilege}

// partOfSuper lists the privileges that SUPER includes.
var partOfSuper = []string{"SET_USER_ID", "SET_ANY_DEFINER", "ALLOW_NONEXISTENT_DEFINER"}

// isOptional reports whether a missing privilege deserves only a warning. missing lists all that the account lacks.
func isOptional(privilege string, missing []string) bool {
	hasSuper := !slices.Contains(missing, "SUPER ON *.*")
	return slices.Contains(optionalPrivileges, privilege) || hasSuper && slices.Contains(partOfSuper, privilege)
}

// missingGrants are the privileges that an account lacks at one server. finding is an index into Examination.Findings.
type missingGrants struct {
	finding int
	account conn.Account
	missing []string
}

// adviseGrants adds the GRANT statements to each finding about missing privileges. The statements depend on the versions of all servers.
func adviseGrants(all []Examination) {
	everywhere := func(privilege string) bool {
		if _, until := mysqlversion.PrivilegeSeries(privilege); until != (mysqlversion.Series{}) {
			return false // a delayed replica may be upgraded before it gets to the statement, and a restore may go into a later series
		}
		return !slices.ContainsFunc(all, func(x Examination) bool {
			if x.Server.Seat == "" { // examined alone: its replicas may run any version
				return !mysqlversion.Version{}.HasPrivilege(privilege)
			}
			return !mysqlversion.Parse(x.version).HasPrivilege(privilege)
		})
	}
	for _, x := range all {
		for _, l := range x.lacking {
			x.Findings[l.finding].Mend = l.remedy(everywhere, x.Facts != nil && x.Facts.SuperReadOnly)
			if mend := &x.Findings[l.finding].Mend; x.at.chain.Standby() && strings.HasPrefix(*mend, "GRANT") { // a logged one would fence it
				*mend = "at the master of " + x.at.chain.Site.Peer.String() + ": " + *mend
			}
		}
	}
}

// remedy returns the SQL that grants the missing privileges. everywhere reports whether all servers know a privilege. Any other is granted
// without the binary log, because it would stop a replica's applier. readOnly means that the server has super_read_only on, which the SQL
// then lifts briefly.
func (l missingGrants) remedy(everywhere func(privilege string) bool, readOnly bool) string {
	var logged, local []string
	for _, m := range l.missing {
		if strings.HasPrefix(m, "SELECT ON performance_schema.") {
			m = "SELECT ON performance_schema.*" // as Grants has it
		}
		switch grant := "GRANT " + m + " TO " + conn.Grantee(l.account); {
		case !everywhere(strings.TrimSuffix(m, " ON *.*")):
			local = append(local, grant)
		case !slices.Contains(logged, grant):
			logged = append(logged, grant)
		}
	}
	switch {
	case len(local) == 0:
		return strings.Join(logged, "; ")
	case !readOnly:
		return strings.Join(slices.Concat(logged, []string{"SET sql_log_bin = 0"}, local, []string{"SET sql_log_bin = 1"}), "; ")
	}
	return strings.Join(slices.Concat([]string{"SET sql_log_bin = 0", "SET GLOBAL super_read_only = OFF"}, logged, local,
		[]string{"SET GLOBAL super_read_only = ON", "SET sql_log_bin = 1"}), "; ")
}
