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
	at       position
	gathered examined
}

// Examine checks one server against every requirement, with the probe and the
// control account. It changes nothing. A server that cannot be reached, or an
// account that cannot log in, is a finding. What a server must be may depend on
// its chain, which ExamineChain knows.
func Examine(ctx context.Context, server topology.Server, c Credentials) Examination {
	return examineAll(ctx, Alone(server), c)[0]
}

// The rows about accounts that doctor checks by logging in.
const controlAccount, replicationAccount = "control-account", "replication-account"

// examine reads a server and tries its accounts.
func examine(ctx context.Context, at position, c Credentials) Examination {
	server := at.server
	x := Examination{Server: server, at: at}
	control := x.login(ctx, c, c.Control, versionSQL)
	defer control.leave()
	version, contact, err := control.version(ctx)
	if version == "" && !contact.Missed() {
		version, contact, err = versionOf(ctx, server, c)
	}
	if version == "" {
		x.add(reachable(at, contact, err, c.Probe))
		return x
	}
	if !versionSupported(version) {
		x.add(at.unmet("version", version))
		return x
	}
	x.add(at.met("version", version))
	probe := x.login(ctx, c, c.Probe)
	defer probe.leave()
	observes := x.account(ctx, "probe-account", probe, nil)
	promotes := x.account(ctx, controlAccount, control, privilegesAt(version, controlPrivileges))
	x.replicationAccount(ctx, control, c.Replication.Account)
	if !observes && !promotes {
		return x
	}
	by := control
	if !promotes {
		by = probe
	}
	e, err := gather(ctx, at, c, by)
	if err != nil {
		x.add(at.unmet("facts", err.Error()))
		return x
	}
	x.Facts, x.gathered = &e.facts, e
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
func reachable(at position, contact topology.Contact, err error, account Account) Finding {
	server, f := at.server, at.unmet("reachable", fmt.Sprintf("%s: %v", contact, err))
	switch contact {
	case topology.Refused:
		f.Mend = "start mysqld on " + server.Addr() + ", or correct the address; my.cnf: bind_address must cover it"
	case topology.Silent:
		f.Mend = "open the way to " + server.Addr() + " (firewall, security group, route), or see whether the server hangs"
	case topology.Busy:
		f.Mend = "SET PERSIST max_connections = <more>"
	case topology.Denied:
		f = at.unmet("accounts", f.Found)
	case topology.Offline:
		f.Mend = "SET GLOBAL offline_mode = OFF, once it is closed: a fence may not have been finished"
	}
	return f.mendBy(mendLogin(err, account))
}

// account checks that an account can log in and has its privileges.
func (x *Examination) account(ctx context.Context, name string, g *guest, privileges []string) bool {
	a := g.cfg.Account
	lines, err := g.grants(ctx)
	if err != nil {
		mend := cmp.Or(mendLogin(err, a), "ALTER USER "+grantee(a)+" IDENTIFIED BY '<the configured password>' ACCOUNT UNLOCK, or CREATE USER it first")
		x.add(x.at.unmet(name, err.Error()).mendBy(mend))
		return false
	}
	x.lasts(ctx, g, name)
	missing := missingGrants(lines, privileges, replicationTables)
	if len(missing) == 0 {
		x.add(x.at.met(name, "has its privileges"))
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
	grave := name == controlAccount && len(essentialMissing(lines)) > 0 ||
		slices.ContainsFunc(missing, func(m string) bool { return !slices.Contains(laterPrivileges, strings.TrimSuffix(m, " ON *.*")) })
	find := x.at.doubtful
	if grave {
		find = x.at.unmet
	}
	x.add(find(name, "lacks "+strings.Join(missing, ", ")).mendBy(strings.Join(mend, "; ")))
	return !grave
}

// laterPrivileges are those that accounts of earlier releases of failoverd lack. Little is amiss without them.
var laterPrivileges = []string{"REPLICATION CLIENT", "TRANSACTION_GTID_TAG", "SUPER", xaPrivilege}

// replicationAccount tries the account from here. A failure is only a warning when the account may be limited to the replicas'
// hosts, and at a server that may get it with a clone.
func (x *Examination) replicationAccount(ctx context.Context, control *guest, a Account) {
	const name = replicationAccount
	if a.User == "" {
		x.add(x.at.unmet(name, "none is configured").mendBy("name it in the configuration"))
		return
	}
	g := visitAsReplica(ctx, control.cfg, a)
	defer g.leave()
	g.session.expect(grantsSQL, ownAccountSQL)
	lines, err := g.grants(ctx)
	if err != nil {
		mend := "ALTER USER " + grantee(a) + " IDENTIFIED BY '<the configured password>' ACCOUNT UNLOCK, or "
		f := x.at.doubtful(name, "from this host: "+err.Error()).mendBy(mend + "ignore this if the account is limited to the replicas' hosts")
		if too, _ := deniesReplicasToo(ctx, control, a); too && Denied(err) && !isOutside(x.Server) {
			f = x.at.unmet(name, err.Error()).mendBy(mend + "CREATE USER it first")
		}
		x.add(f.mendBy(mendLogin(err, a)))
		return
	}
	x.lasts(ctx, g, name)
	if missing := missingGrants(lines, replicationPrivileges, nil); len(missing) > 0 {
		x.add(x.at.unmet(name, "lacks "+missing[0]).mendBy("GRANT " + missing[0] + " TO " + grantee(a)))
		return
	}
	x.add(x.at.met(name, "logs in and may replicate"))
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
		by.session.expect(databasesSQL, logStatusSQL, foreignTablesSQL, recoverXASQL)
		e.survey(ctx, conn)
		if link := e.facts.Link; link != nil {
			e.tlsDrift = c.Replication.drift(link.TLS, 0)
		}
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
		e.tablesKnown = found.readTables(ctx, conn) == nil && !e.named.unasked
	}
	prepared, err := preparedXA(ctx, conn)
	e.prepared, e.preparedKnown = prepared, err == nil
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
	facts := factsOf(out)
	fitness := chain.Fitness(facts)
	for i := range out {
		x := &out[i]
		if x.Facts == nil {
			continue
		}
		x.Findings = append(x.Findings, judge(fitness, &x.gathered)...)
		if _, isNew := newcomer(chain, facts, x.Server, x.gathered.tables); isNew { // that finding says more
			x.Findings = slices.DeleteFunc(x.Findings, func(f Finding) bool {
				return f.Requirement == ForeignData || f.Requirement == topology.ReqHasData
			})
		}
	}
	return out
}

// factsOf are those of the servers that answered, by name.
func factsOf(examinations []Examination) map[string]topology.Facts {
	facts := map[string]topology.Facts{}
	for _, x := range examinations {
		if x.Facts != nil {
			facts[x.Server.Name] = *x.Facts
		}
	}
	return facts
}

func chainFindingsOf(chain topology.Chain, examinations []Examination) []Finding {
	var all [][]Finding
	for _, x := range examinations {
		all = append(all, x.Findings)
	}
	return slices.Concat(append(all, chainFindings(chain, examinations))...)
}
