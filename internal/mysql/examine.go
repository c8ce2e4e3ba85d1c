package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/topology"
)

// Examination is what one server was found to be.
type Examination struct {
	Server topology.Server
	// Facts are nil when no account could log in.
	Facts    *topology.Facts
	Findings []Finding
	gathered examined
}

// Examine checks one server against every requirement, with the probe and the
// control account. It changes nothing. A server that cannot be reached, or an
// account that cannot log in, is a finding. What a server must be may depend on
// its chain, which ExamineChain knows.
func Examine(ctx context.Context, server topology.Server, c Credentials) Examination {
	return examine(ctx, alone(server), c)
}

func examine(ctx context.Context, at position, c Credentials) Examination {
	server := at.server
	x := Examination{Server: server}
	control := x.login(ctx, c, c.Control, versionSQL)
	defer control.leave()
	version, contact, err := control.version(ctx)
	if version == "" && !contact.Missed() {
		version, contact, err = versionOf(ctx, server, c)
	}
	if version == "" {
		x.add(reachable(server, contact, err, c.Probe))
		return x
	}
	if !versionSupported(version) {
		x.add(Finding{"version", server.Name, Fail, version, "semi-sync and replication statements need MySQL 8.0.26 or later; MariaDB is another product",
			"install MySQL 8.4 or later"})
		return x
	}
	x.add(Finding{Requirement: "version", Server: server.Name, Level: OK, Found: version})
	probe := x.login(ctx, c, c.Probe)
	defer probe.leave()
	observes := x.account(ctx, "probe-account", probe, nil)
	promotes := x.account(ctx, "control-account", control, privilegesAt(version, controlPrivileges))
	x.replicationAccount(ctx, c)
	if !observes && !promotes {
		return x
	}
	by := control
	if !promotes {
		by = probe
	}
	e, err := gather(ctx, at, c, by)
	if err != nil {
		x.add(Finding{"facts", server.Name, Fail, err.Error(), "without facts nothing can be decided", "grant the accounts' privileges, then examine again"})
		return x
	}
	x.Facts, x.gathered = &e.facts, e
	x.Findings = append(x.Findings, judge(server.Name, e)...)
	return x
}

// login begins a session whose account is examined, after the given queries.
func (x *Examination) login(ctx context.Context, c Credentials, a Account, first ...string) *guest {
	g := visit(ctx, Config{Addr: x.Server.Addr(), Account: a, TLS: c.TLS}, examines)
	g.session.expect(append(first, grantsSQL, ownAccountSQL)...)
	return g
}

func (x *Examination) add(f Finding) { x.Findings = append(x.Findings, f) }

// versionOf asks with whatever account can log in, on a session without our
// settings, since MariaDB does not know them all.
func versionOf(ctx context.Context, server topology.Server, c Credentials) (version string, contact topology.Contact, err error) {
	for _, account := range []Account{c.Control, c.Probe} {
		cfg, wrong := Config{Addr: server.Addr(), Account: account, TLS: c.TLS}.withDefaults()
		if wrong != nil {
			err, contact = wrong, topology.Unclear
			continue
		}
		version, err = plainVersion(ctx, cfg)
		if contact = contactOf(err); contact != topology.Denied && contact != topology.Offline {
			break
		}
	}
	return version, contact, err
}

func plainVersion(ctx context.Context, cfg Config) (version string, err error) {
	ctx, cancel := context.WithTimeout(ctx, cfg.Timeout)
	defer cancel()
	plain := cfg.driverConfig()
	plain.Params = nil
	connector, err := mysqldriver.NewConnector(plain)
	if err != nil {
		return "", err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	return version, db.QueryRowContext(ctx, versionSQL).Scan(&version)
}

// reachable is the finding for a server of which nothing could be learnt.
func reachable(server topology.Server, contact topology.Contact, err error, account Account) Finding {
	f := Finding{"reachable", server.Name, Fail, fmt.Sprintf("%s: %v", contact, err), "failoverd can only look after servers that it reaches", ""}
	switch contact {
	case topology.Refused:
		f.Mend = "start mysqld on " + server.Addr() + ", or correct the address; my.cnf: bind_address must cover it"
	case topology.Silent:
		f.Mend = "open the way to " + server.Addr() + " (firewall, security group, route), or see whether the server hangs"
	case topology.Busy:
		f.Mend = "SET PERSIST max_connections = <more>"
	case topology.Denied:
		f.Requirement, f.Mend = "accounts", "correct the accounts' passwords in the configuration, or create the accounts: failoverd prints the statements"
	case topology.Offline:
		f.Mend = "SET GLOBAL offline_mode = OFF, once it is closed: a fence may not have been finished"
	default:
		f.Mend = "check the host name, and that both sides agree on TLS"
	}
	if mend := mendLogin(err, account); mend != "" {
		f.Mend = mend
	}
	return f
}

// account checks that an account can log in and has its privileges.
func (x *Examination) account(ctx context.Context, name string, g *guest, privileges []string) bool {
	why := "watchers observe with the probe account and promote with the control account"
	a := g.cfg.Account
	lines, err := g.grants(ctx)
	if err != nil {
		mend := cmp.Or(mendLogin(err, a), "ALTER USER "+grantee(a)+" IDENTIFIED BY '<the configured password>' ACCOUNT UNLOCK, or CREATE USER it first")
		x.add(Finding{name, x.Server.Name, Fail, err.Error(), why, mend})
		return false
	}
	x.lasts(ctx, g, name)
	missing := missingGrants(lines, privileges, replicationTables)
	if len(missing) == 0 {
		x.add(Finding{name, x.Server.Name, OK, "has its privileges", why, ""})
		return true
	}
	var mend []string
	for _, m := range missing {
		if strings.HasPrefix(m, "SELECT ON performance_schema.") {
			m = "SELECT ON performance_schema.*" // as Grants has it
		}
		if grant := "GRANT " + m + " TO " + grantee(a); !slices.Contains(mend, grant) {
			mend = append(mend, grant)
		}
	}
	level := Warn
	for _, m := range missing {
		if !slices.Contains(laterPrivileges, strings.TrimSuffix(m, " ON *.*")) {
			level = Fail
		}
	}
	x.add(Finding{name, x.Server.Name, level, "lacks " + strings.Join(missing, ", "), why, strings.Join(mend, "; ")})
	return level == Warn
}

// laterPrivileges are those that accounts of earlier releases of failoverd lack. Little is amiss without them.
var laterPrivileges = []string{"REPLICATION CLIENT", "TRANSACTION_GTID_TAG", "SUPER", xaPrivilege}

// replicationAccount tries the account from here. The account may be limited to
// the replicas' hosts, so a failure is a warning.
func (x *Examination) replicationAccount(ctx context.Context, c Credentials) {
	const why = "every server must be able to become the others' source"
	a := c.Replication.Account
	if a.User == "" {
		x.add(Finding{"replication-account", x.Server.Name, Fail, "none is configured", why, "name it in the configuration"})
		return
	}
	g := x.login(ctx, c, a)
	defer g.leave()
	lines, err := g.grants(ctx)
	if err != nil {
		x.add(Finding{"replication-account", x.Server.Name, Warn, "from this host: " + err.Error(), why, cmp.Or(mendLogin(err, a),
			"ALTER USER "+grantee(a)+" IDENTIFIED BY '<the configured password>', or ignore this if the account is limited to the replicas' hosts")})
		return
	}
	x.lasts(ctx, g, "replication-account")
	for _, m := range missingGrants(lines, replicationPrivileges, nil) {
		x.add(Finding{"replication-account", x.Server.Name, Fail, "lacks " + m, why, "GRANT " + m + " TO " + grantee(a)})
		return
	}
	x.add(Finding{"replication-account", x.Server.Name, OK, "logs in and may replicate", why, ""})
}

// gather reads what the table of requirements needs.
func gather(ctx context.Context, at position, c Credentials, by *guest) (examined, error) {
	e := examined{place: at, probe: Account{User: c.Probe.User}}
	err := by.ask(ctx, "examine", func(ctx context.Context, conn *sql.Conn) (err error) {
		by.session.expect(factsByName, marksSQL, bootSQL, namedHostsSQL)
		if e.facts, err = lookAt(ctx, conn); err != nil {
			return err
		}
		_ = conn.QueryRowContext(ctx, marksSQL).Scan(&e.stopsClosed, &e.rewinds) // an account that may not read it sees no mark
		if e.boot, err = bootValuesOf(ctx, conn); err != nil {
			return err
		}
		if e.named.unasked = by.cfg.Account != c.Control; !e.named.unasked {
			e.named = namedHostsOf(ctx, conn)
		}
		by.session.expect(databasesSQL, logStatusSQL, foreignTablesSQL)
		e.survey(ctx, conn)
		if isOutside(at.server) {
			e.tables, err = tablesOf(ctx, conn)
		}
		return err
	})
	if err != nil || at.chain.Policy.WriteProbe == 0 {
		return e, err
	}
	e.heartbeat = withConn(ctx, Config{Addr: at.server.Addr(), Account: c.Probe, TLS: c.TLS}, "heartbeat", func(ctx context.Context, conn *sql.Conn) error {
		_, err := conn.ExecContext(ctx, mayBeatSQL, "doctor")
		if serverNumber(err) == errReadOnly { // which says nothing of the table
			var rows int
			return conn.QueryRowContext(ctx, heartbeatsSQL).Scan(&rows)
		}
		return err
	})
	return e, nil
}

// survey comes last, for it may have to wait; what it cannot find is not known.
func (e *examined) survey(ctx context.Context, conn *sql.Conn) {
	var found surveyed
	if found.readContents(ctx, conn) == nil {
		_ = found.readTables(ctx, conn)
	}
	found.addTo(&e.facts)
	e.unloggedKnown, e.facts.BootsOpen, e.facts.BootsArmed = found.unloggedKnown, e.boot.open(), e.boot.armed()
}

// ExamineChain examines every server at once and then what they are to each
// other. The findings for the chain as a whole come last.
func ExamineChain(ctx context.Context, chain topology.Chain, c Credentials) []Finding {
	return chainFindingsOf(chain, examineAll(ctx, chain, c))
}

func examineAll(ctx context.Context, chain topology.Chain, c Credentials) []Examination {
	out := make([]Examination, len(chain.Servers))
	var all sync.WaitGroup
	for i, s := range chain.Servers {
		all.Go(func() { out[i] = examine(ctx, placeIn(chain, s), c) })
	}
	all.Wait()
	return out
}

func chainFindingsOf(chain topology.Chain, examinations []Examination) []Finding {
	var all [][]Finding
	facts, tables := map[string]topology.Facts{}, map[string][]string{}
	for _, x := range examinations {
		all = append(all, x.Findings)
		if x.Facts != nil {
			facts[x.Server.Name], tables[x.Server.Name] = *x.Facts, x.gathered.tables
		}
	}
	return slices.Concat(append(all, chainFindings(chain, facts, tables))...)
}
