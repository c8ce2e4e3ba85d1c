package doctor

import (
	"cmp"
	"context"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// Examination is the result of examining one server.
type Examination struct {
	Server topology.Server
	// Facts are nil when no account could log in.
	Facts    *topology.Facts
	Findings []Finding
	at       serverContext   // the server's chain and roles
	gathered serverState     // everything that was read from the server
	version  string          // the MySQL version; empty if it could not be read
	lacking  []missingGrants // the privileges that failoverd's accounts lack there
	late     Level           // the level of the one finding that the server did not answer in time; empty if it did
}

// Examine checks one server and its accounts, without the requirements that need its chain. It changes nothing. Errors become findings.
func Examine(ctx context.Context, server topology.Server, c mysql.Credentials) Examination {
	return examineAll(ctx, SingleServerChain(server), c)[0]
}

// controlAccount and replicationAccount name two requirements that doctor checks by logging in.
const controlAccount, replicationAccount = "control-account", "replication-account"

// HeartbeatTable names the requirement that the probe account can write the heartbeat table (for test writes).
const HeartbeatTable = "heartbeat-table"

// examine checks the version and failoverd's three accounts on the server at.server, and reads its state. examineAll checks that state.
func examine(ctx context.Context, at serverContext, c mysql.Credentials) (x Examination) {
	server := at.server
	x = Examination{Server: server, at: at}
	defer x.addLate()
	control := x.openSession(ctx, c, c.Control, versionSQL)
	defer control.Close()
	version, contact, err := sessionVersion(ctx, control)
	if version == "" && !contact.Missed() {
		version, contact, err = queryVersion(ctx, server, c)
	}
	if version == "" {
		x.add(unreachableFinding(at, contact, err, c.Probe))
		return x
	}
	if !mysqlversion.Supported(version) {
		x.add(at.unmet("version", version))
		return x
	}
	x.version = version
	x.add(at.met("version", version))
	probe := x.openSession(ctx, c, c.Probe)
	defer probe.Close()
	observes := x.checkAccount(ctx, "probe-account", probe, []string{conn.QuietPrivilege})
	promotes := x.checkAccount(ctx, controlAccount, control, conn.PrivilegesAt(version, conn.ControlPrivileges))
	x.checkReplicationAccount(ctx, control, c.Replication.Account)
	if !observes && !promotes {
		return x
	}
	by := control
	if !promotes {
		by = probe
	}
	e, err := readServer(ctx, at, c, by)
	if err != nil {
		if !x.timedOut(err, Fail) {
			x.add(at.unmet("facts", err.Error()))
		}
		return x
	}
	if e.Late = e.Late || x.late == Fail; e.Late || conn.Late(e.heartbeat) {
		x.late = cmp.Or(x.late, Warn)
	}
	x.Facts, x.gathered = &e.Facts, e
	return x
}

// openSession logs in with account a and c's TLS. The queries in first and those of the account checks are prefetched in one round trip.
func (x *Examination) openSession(ctx context.Context, c mysql.Credentials, a mysql.Account, first ...string) *conn.Session {
	g := conn.Open(ctx, conn.Login{Addr: x.Server.Addr(), Account: a, TLS: c.TLS}, conn.ForReading)
	g.Expect(append(first, conn.GrantsSQL, ownAccountSQL)...)
	return g
}

func (x *Examination) add(f Finding) { x.Findings = append(x.Findings, f) }

// timedOut reports whether the server did not answer in time, and notes that for a finding of at least this level.
func (x *Examination) timedOut(err error, level Level) bool {
	late := conn.Late(err)
	if late && x.late != Fail {
		x.late = level
	}
	return late
}

const notInTime = "did not answer in time, so not everything was checked"

// addLate adds one finding for all that was not checked for want of an answer. It has no repair, for nothing is known to be wrong.
func (x *Examination) addLate() {
	if x.late != "" {
		f := x.at.met("reachable", notInTime)
		f.Level = x.late
		x.add(f)
	}
}

// queryVersion reads VERSION() on a new connection with the control account, or with the probe account if the server rejects that login.
// It sets no session variables, because MariaDB lacks some of them. contact says how the server answered.
func queryVersion(ctx context.Context, server topology.Server, c mysql.Credentials) (version string, contact topology.Contact, err error) {
	for _, account := range []mysql.Account{c.Control, c.Probe} {
		cfg, wrong := conn.Login{Addr: server.Addr(), Account: account, TLS: c.TLS}.WithDefaults()
		if wrong != nil {
			err, contact = wrong, topology.Unclear
			continue
		}
		version, err = versionWithoutSettings(ctx, cfg)
		if contact = conn.ContactOf(err); contact != topology.Denied && contact != topology.Offline {
			break
		}
	}
	return version, contact, err
}

// versionWithoutSettings reads VERSION() on a connection that sets no session variables.
func versionWithoutSettings(ctx context.Context, cfg conn.Login) (version string, err error) {
	ctx, cancel := context.WithTimeout(ctx, cfg.Timeout)
	defer cancel()
	plain := cfg.DriverConfig()
	plain.Params = nil
	db := sql.OpenDB(cfg.Account.Connector(plain))
	defer db.Close()
	err = db.QueryRowContext(ctx, versionSQL).Scan(&version)
	return version, err
}

// unreachableFinding returns the finding for a server that could not be read. The remedy depends on contact and err, and may name account.
func unreachableFinding(at serverContext, contact topology.Contact, err error, account mysql.Account) Finding {
	server, f := at.server, at.unmet("reachable", fmt.Sprintf("%s: %v", contact, cause.Plain(err)))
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
		f.Mend = "SET GLOBAL offline_mode = OFF, once it is read-only: a fence may not have been finished"
	}
	return f.withRemedy(loginRemedy(err, account))
}

// checkAccount checks the account of session g: its login, password expiry, these global privileges and access to conn.ReplicationTables.
// It adds the findings under the requirement name. It reports whether the account logged in and has all essential privileges.
func (x *Examination) checkAccount(ctx context.Context, name string, g *conn.Session, privileges []string) bool {
	a := g.Login.Account
	lines, err := g.Grants(ctx)
	if x.timedOut(err, Fail) {
		return false
	}
	if err != nil {
		mend := cmp.Or(loginRemedy(err, a),
			"ALTER USER "+conn.Grantee(a)+" IDENTIFIED BY '<the configured password>' ACCOUNT UNLOCK, or CREATE USER it first")
		x.add(x.at.unmet(name, err.Error()).withRemedy(mend))
		return false
	}
	x.checkExpiry(ctx, g, name)
	missing := conn.NotGranted(lines, privileges, conn.ReplicationTables)
	if len(missing) == 0 {
		x.add(x.at.met(name, "has its privileges"))
		return true
	}
	grave := name == controlAccount && len(conn.MissingFailoverPrivileges(lines)) > 0 ||
		slices.ContainsFunc(missing, func(m string) bool { return !isOptional(strings.TrimSuffix(m, " ON *.*"), missing) })
	find := x.at.warning
	if grave {
		find = x.at.unmet
	}
	x.lacking = append(x.lacking, missingGrants{finding: len(x.Findings), account: a, missing: missing})
	x.add(find(name, "lacks "+strings.Join(missing, ", ")))
	return !grave
}

// checkReplicationAccount adds findings on replication account a: its login from this host, its password expiry and its privileges. A
// failed login is only a warning, because a may be limited to the replicas' hosts. The requirement is unmet if a query on the control
// account's session shows that replicas are denied too, and the server is neither out of rotation nor quarantined.
func (x *Examination) checkReplicationAccount(ctx context.Context, control *conn.Session, a mysql.Account) {
	const name = replicationAccount
	if a.User == "" {
		x.add(x.at.unmet(name, "none is configured").withRemedy("name it in the configuration"))
		return
	}
	g := conn.OpenAsReplica(ctx, control.Login, a)
	defer g.Close()
	g.Expect(conn.GrantsSQL, ownAccountSQL)
	lines, err := g.Grants(ctx)
	if x.timedOut(err, Warn) {
		return
	}
	if err != nil {
		mend := "ALTER USER " + conn.Grantee(a) + " IDENTIFIED BY '<the configured password>' ACCOUNT UNLOCK, or "
		f := x.at.warning(name, "from this host: "+err.Error()).withRemedy(mend + "ignore this if the account is limited to the replicas' hosts")
		if too, _ := conn.DeniesReplicasToo(ctx, control, a); too && conn.Denied(err) && !isOutOrQuarantined(x.Server) {
			f = x.at.unmet(name, err.Error()).withRemedy(mend + "CREATE USER it first")
		}
		x.add(f.withRemedy(loginRemedy(err, a)))
		return
	}
	x.checkExpiry(ctx, g, name)
	if missing := conn.NotGranted(lines, conn.ReplicationPrivileges, nil); len(missing) > 0 {
		x.add(x.at.unmet(name, "lacks "+missing[0]).withRemedy("GRANT " + missing[0] + " TO " + conn.Grantee(a)))
		return
	}
	x.add(x.at.met(name, "logs in and may replicate"))
}

// readServer reads the state of at.server over the session by. If the policy turns test writes on, it also tests the heartbeat table.
func readServer(ctx context.Context, at serverContext, c mysql.Credentials, by *conn.Session) (serverState, error) {
	e := serverState{place: at, probe: mysql.Account{User: c.Probe.User}}
	err := by.Do(ctx, "examine", func(ctx context.Context, cn *sql.Conn) (err error) {
		if e.Inspection, err = mysql.Inspect(ctx, by, cn, dropInMarkersSQL, namedHostsSQL); err != nil {
			return err
		}
		e.dropIns = readDropInMarkers(ctx, cn)
		e.keys = readKeys(ctx, cn, by.Certificates)
		if e.namedHosts.unasked = by.Login.Account != c.Control; !e.namedHosts.unasked {
			e.namedHosts = readNamedHosts(ctx, cn)
		}
		e.Survey(ctx, by, cn)
		e.Late = e.Late || e.namedHosts.late
		e.TablesKnown = e.TablesKnown && !e.namedHosts.unasked // the probe account sees no tables
		if e.TablesKnown {
			e.backticks = readBacktickNames(ctx, cn)
		}
		if link := e.Facts.Link; link != nil {
			e.tlsDrift = c.Replication.Drift(link.TLS, 0)
		}
		if isOutOrQuarantined(at.server) {
			e.tables, err = listDatabases(ctx, cn)
		}
		return err
	})
	if err != nil || at.chain.Policy.WriteProbe == 0 {
		return e, err
	}
	e.heartbeat = mysql.CheckHeartbeatAccess(ctx, conn.Login{Addr: at.server.Addr(), Account: c.Probe, TLS: c.TLS})
	return e, nil
}

// ExamineChain checks each server of a chain, and then compares the servers with each other. It returns the findings in that order.
func ExamineChain(ctx context.Context, chain topology.Chain, c mysql.Credentials) []Finding {
	return allFindings(chain, examineAll(ctx, chain, c))
}

// examineAll examines all servers of a chain in parallel, and checks each against the requirements.
func examineAll(ctx context.Context, chain topology.Chain, c mysql.Credentials) []Examination {
	out := make([]Examination, len(chain.Servers))
	var all sync.WaitGroup
	for i, s := range chain.Servers {
		all.Go(func() { out[i] = examine(ctx, newServerContext(chain, s), c) })
	}
	all.Wait()
	adviseGrants(out)
	facts := factsOf(out)
	fitness := chain.Fitness(facts)
	for i := range out {
		x := &out[i]
		if x.Facts == nil {
			continue
		}
		x.Findings = append(x.Findings, checkRequirements(fitness, &x.gathered)...)
		if _, isNew := newServerFinding(chain, facts, x.Server, x.gathered.tables); isNew { // that finding says more
			x.Findings = slices.DeleteFunc(x.Findings, func(f Finding) bool {
				return f.Requirement == ForeignData || f.Requirement == topology.ReqHasData || f.Requirement == HeartbeatTable
			})
		}
	}
	return out
}

// factsOf returns the facts of each server that could be read, by name.
func factsOf(examinations []Examination) map[string]topology.Facts {
	facts := map[string]topology.Facts{}
	for _, x := range examinations {
		if x.Facts != nil {
			facts[x.Server.Name] = *x.Facts
		}
	}
	return facts
}

// allFindings joins the findings of each server with those about the whole chain.
func allFindings(chain topology.Chain, examinations []Examination) []Finding {
	var all [][]Finding
	for _, x := range examinations {
		all = append(all, x.Findings)
	}
	return slices.Concat(append(all, chainFindings(chain, examinations))...)
}

// sessionVersion reads VERSION() on an open session. The returned Contact says how the server answered.
func sessionVersion(ctx context.Context, g *conn.Session) (string, topology.Contact, error) {
	if g.Err != nil {
		return "", conn.ContactOf(g.Err), g.Err
	}
	lines, err := g.Lines(ctx, "version", versionSQL)
	return strings.Join(lines, ""), conn.ContactOf(err), err
}

// InspectChain returns the findings of ExamineChain, and the facts of each server that could be read, by name.
func InspectChain(ctx context.Context, chain topology.Chain, c mysql.Credentials) ([]Finding, map[string]topology.Facts) {
	all, facts := examineAll(ctx, chain, c), map[string]topology.Facts{}
	for _, x := range all {
		if x.Facts != nil {
			facts[x.Server.Name] = *x.Facts
		}
	}
	return allFindings(chain, all), facts
}

// loginRemedy returns advice for a login that failed because of TLS or an expired password. It returns "" for other errors.
func loginRemedy(err error, a mysql.Account) string {
	var host x509.HostnameError
	var authority x509.UnknownAuthorityError
	switch number := conn.ErrorNumber(err); {
	case errors.Is(err, conn.ErrUnverified):
		return conn.HelpUnverified
	case number == conn.CodeSecureTransport:
		return "give the server a certificate and TLSv1.2 or later: it requires TLS, and offers none that works"
	case number == conn.CodeMustChangePassword || number == conn.CodePasswordExpired:
		return "ALTER USER " + conn.Grantee(a) + " IDENTIFIED BY '<the configured password>' PASSWORD EXPIRE NEVER"
	case number == conn.CodeInitConnect:
		return "SET GLOBAL init_connect = '': it fails for this account, or needs what an unfinished clone has dropped"
	case errors.As(err, &host), err != nil && strings.Contains(err.Error(), "x509: cannot validate certificate for"):
		return "watcher.yaml: mysql.verify = ca, for the certificate names another host or none"
	case errors.As(err, &authority):
		return "watcher.yaml: mysql.ca = a file that holds the CA of this server's certificate too; mysqld makes one for each server (ca.pem " +
			"in its data directory)"
	}
	return ""
}
