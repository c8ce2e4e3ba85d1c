package doctor

import (
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// checkLogins returns f, a finding about the server's accounts. If those could not be read, it returns a warning instead, or a zero Finding
// if another finding already gives the reason.
func (e *serverState) checkLogins(f Finding) Finding {
	switch {
	case e.Facts.Logins != nil:
		return f
	case e.namedHosts.unasked || e.Late || f.Requirement == topology.ReqNative: // another finding says why
		return Finding{}
	}
	return e.place.warning(f.Requirement, "not known: the control account cannot see the accounts' plugins and locks").
		withRemedy("GRANT " + conn.AccountsPrivilege + " TO the control account")
}
