package mysql

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// Level says how bad a finding is.
type Level string

// The levels of findings.
const (
	OK   Level = "ok"
	Warn Level = "warn"
	Fail Level = "fail"
)

// Finding is what came of one requirement at one server. Server is empty for
// what concerns the whole chain.
type Finding struct {
	Requirement string `json:"requirement"`
	Server      string `json:"server,omitempty"`
	Level       Level  `json:"level"`
	// Found is the present state, Why the reason for the requirement, and Mend the SQL or my.cnf line that repairs it.
	// Mend is empty when the level is OK.
	Found string `json:"found"`
	Why   string `json:"why"`
	Mend  string `json:"mend,omitempty"`
}

// Requirement is one thing that a server must be.
type Requirement struct {
	Name string
	Why  string
	// Level is that of an unmet requirement.
	Level Level
	// Mend is the SQL for root, or the line for my.cnf, that meets it.
	Mend  string
	check func(examined) (found string, met bool)
}

// failInsteadOfWarn are the requirements that are a failure at the servers for which the
// function says so, and a warning at others.
var failInsteadOfWarn = map[string]func(examined) bool{
	"sync-relay-log":      func(e examined) bool { return e.place.mayAck },
	"replica-exec-mode":   func(e examined) bool { return e.place.mayAck },
	"replica-skip-errors": func(e examined) bool { return e.place.mayAck },
	"filters":             func(e examined) bool { return e.place.mayAck || e.place.isMaster },
	"source-delay":        func(e examined) bool { return e.place.mayAck },
}

// examined is everything that the checks look at.
type examined struct {
	facts topology.Facts
	boot  bootValues
	place position
	// stopsClosed says that whatever stops the server left its mark.
	stopsClosed bool
	// rewinds says that "failoverd rewind" ran before the server started.
	rewinds bool
	// probe is the account that writes heartbeats, without its password.
	probe Account
	// heartbeat is why the probe account cannot write heartbeats, nil when it can or need not.
	heartbeat error
	// unloggedKnown says that the account may ask for binlog_do_db and binlog_ignore_db.
	unloggedKnown bool
	named         namedHosts
	// tables are the databases that a server outside of rotation holds.
	tables []string
	// mayPersistOnly says that the control account may set what a restart makes true.
	mayPersistOnly bool
}

// position is what a server is in its chain; alone is that of one that is examined by itself.
type position struct {
	chain    topology.Chain
	server   topology.Server
	isMaster bool
	// acks says that it should acknowledge for the master, mayAck that it also may
	// be about to for the next one.
	acks, mayAck bool
}

func alone(server topology.Server) position {
	return position{chain: topology.Chain{Policy: topology.DefaultPolicy()}, server: server}
}

func placeIn(chain topology.Chain, server topology.Server) position {
	p := position{chain: chain, server: server, isMaster: server.Name == chain.Master()}
	if chain.Policy.Durability == topology.SemiSync && !p.isMaster {
		p.acks = slices.Contains(chain.Policy.Ackers, server.Seat) || chain.IsAcker(server.Name)
		p.mayAck = p.acks || chain.NextAcker() == server.Name
	}
	return p
}

// Requirements returns the table, in the order in which it is checked.
func Requirements() []Requirement { return requirements }

var requirements = []Requirement{
	{"performance-schema", "replication is observed through it", Fail,
		"my.cnf: performance_schema = ON, then restart", setting("performance_schema", "ON", "1")},
	{"gtid-mode", "promotion compares servers by their GTID sets", Fail,
		"my.cnf: gtid_mode = ON (online: OFF_PERMISSIVE, ON_PERMISSIVE, ON on every server in turn)", setting("gtid_mode", "ON")},
	{"gtid-consistency", "statements that cannot be logged with one GTID would break replication", Fail,
		"SET PERSIST enforce_gtid_consistency = ON", setting("enforce_gtid_consistency", "ON")},
	{"log-bin", "every server may become the master", Fail,
		"my.cnf: log_bin = binlog, then restart", setting("log_bin", "ON", "1")},
	{"log-replica-updates", "a replica must pass on what it received", Fail,
		"my.cnf: log_replica_updates = ON, then restart", setting("log_replica_updates", "ON", "1")},
	{"binlog-format", "only row events replay to the same data", Fail,
		"SET PERSIST binlog_format = ROW", setting("binlog_format", "ROW")},
	{"server-id", "replication refuses servers without an id of their own", Fail,
		"SET PERSIST server_id = <a number that no other server of the chain has>", func(e examined) (string, bool) {
			return fmt.Sprint(e.facts.ServerID), e.facts.ServerID != 0
		}},
	{"semi-sync-source", "acknowledged writes are on two servers only with semi-sync", Fail,
		mendSourcePlugin, plugin("rpl_semi_sync_source_enabled", "rpl_semi_sync_master_enabled")},
	{"semi-sync-replica", "acknowledged writes are on two servers only with semi-sync", Fail,
		mendReplicaPlugin, plugin("rpl_semi_sync_replica_enabled", "rpl_semi_sync_slave_enabled")},
	{"sync-binlog", whyDurable("sync_binlog"), Fail,
		"SET PERSIST sync_binlog = 1", durable("sync_binlog")},
	{"flush-log-at-commit", whyDurable("innodb_flush_log_at_trx_commit"), Fail,
		"SET PERSIST innodb_flush_log_at_trx_commit = 1", durable("innodb_flush_log_at_trx_commit")},
	{"sync-relay-log", whyDurable("sync_relay_log"), Warn,
		"SET PERSIST sync_relay_log = 1", durable("sync_relay_log")},
	{"relay-log-recovery", whyDurable("relay_log_recovery"), Fail,
		"my.cnf: relay_log_recovery = OFF, then restart", bootsDurable("relay_log_recovery")},
	{"semi-sync-lossless", "with semi-sync on, no commit may be acknowledged or seen that is on the master alone", Fail,
		losslessSQL, func(e examined) (string, bool) {
			if !e.facts.Source.Enabled {
				return "semi-sync is off", true
			}
			for _, name := range losslessSettings {
				if found, met := durable(name)(e); !met {
					return found, false
				}
			}
			return "waits without end, before others see the commit", true
		}},
	{"binlog-error-action", whyDurable("binlog_error_action"), Fail,
		"SET PERSIST binlog_error_action = ABORT_SERVER", durable("binlog_error_action")},
	{"replica-exec-mode", whyDurable("replica_exec_mode"), Warn,
		"compare the data with the master's, then SET PERSIST replica_exec_mode = STRICT", durable("replica_exec_mode")},
	{"replica-skip-errors", whyDurable("replica_skip_errors"), Warn,
		"compare the data with the master's, take replica_skip_errors out of my.cnf, then restart", durable("replica_skip_errors")},
	{"filters", "a server that leaves databases or tables out can be neither promoted nor copied", Warn,
		"take these lines out of my.cnf, restart, then rebuild the server: it lacks what was left out", func(e examined) (string, bool) {
			var left []string
			for _, p := range e.facts.Partial {
				if name, _, _ := strings.Cut(p, " "); !isDurable(name) {
					left = append(left, p)
				}
			}
			switch {
			case len(left) > 0:
				return strings.Join(left, ", "), false
			case !e.unloggedKnown:
				return unknownFilters, false
			}
			return "none", true
		}},
	{"engines", "CLONE copies only InnoDB: these tables are empty on a rebuilt server", Warn,
		"ALTER TABLE <name> ENGINE = InnoDB, at the master", func(e examined) (string, bool) {
			if len(e.facts.ForeignTables) == 0 {
				return "InnoDB", true
			}
			return strings.Join(e.facts.ForeignTables, ", "), false
		}},
	{"boots-closed", "a server must start read-only, until failoverd has checked it", Fail,
		"SET PERSIST_ONLY super_read_only = ON", boots("super_read_only", "ON")},
	{"stops-closed", "a clean shutdown acknowledges the commits that still wait, which no other server may have", Warn,
		"install deploy/mysqld-stop.conf as a drop-in of mysqld's systemd unit, then: systemctl daemon-reload && systemctl reload mysql",
		func(e examined) (string, bool) {
			switch {
			case e.place.chain.Policy.Durability == topology.Async:
				return "commits do not wait for another server", true
			case e.stopsClosed:
				return "mysqld is made read-only before it stops", true
			}
			return "mysqld is not made read-only before it stops", false
		}},
	{"rewinds", "a killed master that does not take back what nobody acknowledged must be copied anew", Warn,
		"install deploy/mysqld-rewind.conf as a drop-in of mysqld's systemd unit; it takes effect at the next start",
		func(e examined) (string, bool) {
			switch {
			case e.place.chain.Policy.Durability == topology.Async:
				return "commits do not wait for another server", true
			case e.rewinds:
				return "\"failoverd rewind\" ran before mysqld started", true
			}
			return "mysqld started without \"failoverd rewind\"", false
		}},
	{"boots-unarmed", "a server that restarts must not acknowledge commits before failoverd has checked it", Fail,
		"SET PERSIST_ONLY rpl_semi_sync_replica_enabled = OFF", boots("rpl_semi_sync_replica_enabled", "OFF")},
	{"replica-net-timeout", "the IO thread of a replica can wait so long for a dead source before it stops", Warn,
		"SET PERSIST replica_net_timeout = 4", func(e examined) (string, bool) {
			seconds, err := strconv.Atoi(e.facts.Settings["replica_net_timeout"])
			return e.facts.Settings["replica_net_timeout"] + " s", err == nil && seconds <= 10
		}},
	{"max-connect-errors", "after a freeze a server would block the watchers' hosts because of their interrupted connections", Warn,
		"SET PERSIST max_connect_errors = 1000000", func(e examined) (string, bool) {
			n, err := strconv.ParseUint(e.facts.Settings["max_connect_errors"], 10, 64)
			return e.facts.Settings["max_connect_errors"], err == nil && n >= 10000
		}},
	{"named-hosts", "a slow name service must not look like a dead server, so deploy/my.cnf has skip_name_resolve = ON", Warn,
		"before it is ON, make each of them for an address: CREATE USER '<user>'@'<address or network>', with the same password and grants",
		func(e examined) (string, bool) { return e.named.check() }},
	{"commit-order", "a replica must not show a later commit without an earlier one", Warn,
		"SET PERSIST replica_preserve_commit_order = ON", setting("replica_preserve_commit_order", "ON", "1")},
	{"binlog-row-metadata", "without it, saved errant transactions lack the names of their columns", Warn,
		"SET PERSIST binlog_row_metadata = FULL", setting("binlog_row_metadata", "FULL")},
	{"clone", "a server whose data must be replaced is rebuilt by CLONE INSTANCE", Warn,
		"INSTALL PLUGIN clone SONAME 'mysql_clone.so'", func(e examined) (string, bool) {
			_, installed := e.facts.Settings["clone_valid_donor_list"]
			switch {
			case installed:
				return "installed", true
			case e.place.chain.Policy.Rebuild == topology.RebuildNever:
				return "not installed, and nothing is rebuilt", true
			}
			return "not installed", false
		}},
	{"heartbeat-table", "only the heartbeat table shows that a master answers but cannot commit", Fail,
		"run on the master what \"failoverd grants --write-probe\" prints last", func(e examined) (string, bool) {
			switch {
			case e.place.chain.Policy.WriteProbe == 0:
				return "no write probes", true
			case e.heartbeat != nil:
				return e.heartbeat.Error(), false
			}
			return "can be written", true
		}},
	{"report-host", "a source tells its replicas' addresses only if they report them", Warn,
		"my.cnf: report_host = <the name that the other servers reach this one by>, then restart", func(e examined) (string, bool) {
			host := e.facts.Settings["report_host"]
			return strconv.Quote(host), host != ""
		}},
	{"one-channel", "failoverd knows one source per server", Fail,
		"STOP REPLICA FOR CHANNEL '<name>'; RESET REPLICA ALL FOR CHANNEL '<name>'", func(e examined) (string, bool) {
			unnamed := 0
			if e.facts.Link != nil {
				unnamed = 1
			}
			return fmt.Sprintf("%d replication channels, %d of them unnamed", len(e.facts.Channels)+unnamed, unnamed), len(e.facts.Channels) == 0
		}},
	{"auto-position", "failoverd moves a replica to another source by GTIDs", Fail,
		"STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 1; START REPLICA",
		link(func(l topology.Link) (string, bool) { return fmt.Sprint(l.AutoPosition), l.AutoPosition })},
	{"heartbeat", "with a heartbeat of more than a second a replica notices too late that its source is gone", Warn,
		"STOP REPLICA IO_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD = 0.5; START REPLICA IO_THREAD",
		link(func(l topology.Link) (string, bool) {
			return l.Heartbeat.String(), l.Heartbeat > 0 && l.Heartbeat.Std() <= time.Second
		})},
	{"source-delay", "a delayed server is promoted late, and a switchover does not wait for it", Warn,
		"STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0; START REPLICA SQL_THREAD",
		link(func(l topology.Link) (string, bool) { return l.Delay.String(), l.Delay == 0 })},
	{"receiver", "a replica that does not receive protects no writes", Warn, "START REPLICA IO_THREAD, once the error is repaired",
		link(func(l topology.Link) (string, bool) {
			return strings.TrimSpace(string(l.IO) + " " + l.IOError), l.IO == topology.On && l.IOError == ""
		})},
	{"applier", "a promotion waits until the received transactions are executed", Warn, "START REPLICA SQL_THREAD, once the error is repaired",
		link(func(l topology.Link) (string, bool) {
			return strings.TrimSpace(string(l.SQL) + " " + l.SQLError), l.SQL == topology.On && l.SQLError == ""
		})},
}

// losslessSettings are the semi-sync variables of a source that a commit's safety hangs on.
var losslessSettings = []string{"rpl_semi_sync_source_timeout", "rpl_semi_sync_source_wait_no_replica", "rpl_semi_sync_source_wait_point"}

// durable is met as topology, which looks at every tick, will have it.
func durable(name string) func(examined) (string, bool) {
	d := durableSetting(name)
	return func(e examined) (string, bool) {
		found, known := e.facts.Settings[name]
		return name + " = " + found, known && d.Met(found)
	}
}

// bootsDurable is durable for a variable that only a start can change.
func bootsDurable(name string) func(examined) (string, bool) {
	d := durableSetting(name)
	return func(e examined) (string, bool) {
		found, met := durable(name)(e)
		if next := e.boot[name].persisted; next != "" && d.Met(next) != met {
			return found + ", at the next start " + next, false
		}
		return found, met
	}
}

func whyDurable(name string) string { return "otherwise " + durableSetting(name).Why }

func isDurable(name string) bool {
	return slices.ContainsFunc(topology.DurableSettings, func(d topology.DurableSetting) bool { return d.Name == name })
}

func durableSetting(name string) topology.DurableSetting {
	for _, d := range topology.DurableSettings {
		if d.Name == name {
			return d
		}
	}
	panic("mysql: " + name + " is not one of topology's durable settings")
}

// setting is met by any of the values.
func setting(name string, values ...string) func(examined) (string, bool) {
	return func(e examined) (string, bool) {
		found, known := e.facts.Settings[name]
		for _, value := range values {
			if known && found == value {
				return name + " = " + found, true
			}
		}
		return name + " = " + found, false
	}
}

// boots is met when the variable will have the value at the next start, as far
// as a running server can tell.
func boots(name, value string) func(examined) (string, bool) {
	return func(e examined) (string, bool) {
		b, known := e.boot[name]
		switch {
		case !known:
			return "no such variable", false
		case b.persisted != "":
			return "persisted " + b.persisted, b.persisted == value
		case b.source == "DYNAMIC":
			return unknownAtBoot, false
		case b.now != value && b.source != "COMPILED":
			// Setting read_only OFF takes super_read_only along without changing its source.
			return unknownAtBoot, false
		}
		return b.now + " from " + b.source, b.now == value
	}
}

// unknownAtBoot is only a warning: the configuration file may well be right.
const unknownAtBoot = "changed while the server ran and not persisted: the value after the next start is not known"

// unknownFilters is what an account has that was made by an earlier "failoverd grants".
const unknownFilters = "none that the control account can see; whether binlog_do_db or binlog_ignore_db is set, only REPLICATION CLIENT shows"

// unknownAccounts is the same of mysql.user.
const unknownAccounts = "not known: the control account cannot see whether accounts were made for host names"

// link is met by a server without a source.
func link(check func(topology.Link) (string, bool)) func(examined) (string, bool) {
	return func(e examined) (string, bool) {
		if e.facts.Link == nil {
			return "no source", true
		}
		return check(*e.facts.Link)
	}
}

// plugin is met when the plugin's variable exists. The same plugin under the name
// it had before 8.0.26 has to go first.
func plugin(variable, old string) func(examined) (string, bool) {
	return func(e examined) (string, bool) {
		if _, ok := e.facts.Settings[variable]; ok {
			return "installed", true
		}
		if _, ok := e.facts.Settings[old]; ok {
			return "installed under its old name: UNINSTALL PLUGIN " + strings.TrimSuffix(old, "_enabled") + " first", false
		}
		return "not installed", false
	}
}

// judge applies the whole table to one server.
func judge(server string, e examined) []Finding {
	out := make([]Finding, 0, len(requirements))
	for _, r := range requirements {
		found, met := r.check(e)
		f := Finding{Requirement: r.Name, Server: server, Level: OK, Found: found, Why: r.Why}
		if !met {
			f.Level, f.Mend = r.level(e), r.mend(e)
			if found == unknownAtBoot || found == unknownFilters {
				f.Level = Warn
			}
		}
		out = append(out, f)
	}
	return out
}

// level is that of the requirement when it is not met at this server.
func (r Requirement) level(e examined) Level {
	if isGraver := failInsteadOfWarn[r.Name]; isGraver != nil && isGraver(e) {
		return Fail
	}
	return r.Level
}

// mend is how this server can meet the requirement.
func (r Requirement) mend(e examined) string {
	switch {
	case r.Name == "filters" && len(e.facts.Partial) == 0:
		return "GRANT REPLICATION CLIENT ON *.* TO the probe and the control account"
	case r.Name == "named-hosts" && !e.named.known:
		return "GRANT " + accountsPrivilege + " TO the control account"
	case r.Name == "heartbeat-table":
		return "on the master: " + strings.Join(HeartbeatTable(Credentials{Probe: e.probe}), "; ")
	case r.Name == "relay-log-recovery" && e.boot["relay_log_recovery"].persisted != "":
		return "restart the server, once its relay log is executed"
	}
	return r.Mend
}

// versionSupported accepts MySQL from 8.0.26, of any later numbering (26.x
// follows 9.7), and no MariaDB, which numbers its releases higher.
func versionSupported(version string) bool {
	if strings.Contains(strings.ToLower(version), "mariadb") {
		return false
	}
	var major, minor, patch int
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch); err != nil {
		return false
	}
	return major > 8 || major == 8 && (minor > 0 || patch >= 26)
}
