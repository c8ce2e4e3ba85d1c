package topology

import "fmt"

// whyOtherAnswers says why a replica may give other answers than the master, although its rows were compared or cloned. It returns ""
// if no reason is known.
func (p *Assessment) whyOtherAnswers(s Server) string {
	switch {
	case p.master.CascadesAlone:
		return fmt.Sprintf("%s may lack rows that a REPLACE has kept at %s, which fails the requirement %s", s.Name, p.master.Name,
			ReqForeignKeys)
	case s.Unproved != "":
		return fmt.Sprintf("%s is not known to have the same %s as %s", s.Name, s.Unproved, p.master.Name)
	}
	return ""
}

// WhyNotAuto returns why the chain may not enter mode auto, or "". A chain that is in mode auto stays there although its master cascades
// alone: without failovers it would lose more.
func (p *Assessment) WhyNotAuto() string {
	if why := p.NotManageable(); why != "" || !p.Fails(p.master.Name, ReqForeignKeys) {
		return why
	}
	restart := "systemctl restart mysql"
	if facts := p.masterFacts(); facts != nil && facts.Open() { // in mode observe nobody else opens it
		restart += " && mysql -e 'SET GLOBAL read_only = OFF'"
	}
	return fmt.Sprintf("at %s a REPLACE keeps the row's children, and its replicas delete them, so a failover would lose rows (%s). "+
		"Every my.cnf needs innodb_native_foreign_keys = ON, which init and enroll write. Then run at %[1]s: %[3]s",
		p.master.Name, ReqForeignKeys, restart)
}
