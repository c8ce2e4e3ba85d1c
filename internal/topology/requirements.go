package topology

import (
	"fmt"
	"strconv"
	"strings"
)

// Requirement is one condition that a MySQL server must meet, such as a setting. The rules and doctor share them.
type Requirement struct {
	Name string
	// Why is the reason for the requirement. Mend is the fix: SQL for root, a line for my.cnf or a command.
	Why, Mend string
	// Repair is what "doctor --fix" does about it.
	Repair Repair
	// Error is true if doctor reports a failure as an error at every server, whatever its roles are.
	Error bool
	// Bars are the roles that a failing server is not given. Unless Strict is set, it still acknowledges while no other server can. Either way
	// the product counts as unprotected.
	Bars   Role
	Strict bool
	// Weakens are the roles in which a server that fails leaves the product unprotected. Others are preferred for them.
	Weakens Role
	// SemiSync limits Bars and Weakens to products with semi-sync.
	SemiSync bool
	// Essential is true if a failing server cannot take part at all: failoverd only probes it.
	Essential bool
	// ByRestart is true if my.cnf and a restart fix a failure, so that it does not block a rolling restart.
	ByRestart bool
	// Skips is where a failing server drops rows without a trace in the GTIDs. Each server that may lack those rows is suspect from then on.
	Skips SkipPoint
	// check is zero if the watchers' probes cannot test the requirement. Then only doctor tests it, and no role depends on it.
	check check
}

// RequirementNamed returns the requirement with this name. For an unknown name it returns a Requirement that has only the name.
func RequirementNamed(name string) Requirement {
	for i := range Requirements {
		if Requirements[i].Name == name {
			return Requirements[i]
		}
	}
	return Requirement{Name: name}
}

// SkipPoint is where a server can silently drop rows: in its applier, or in its binary log.
type SkipPoint int

// The places at which rows can be dropped.
const (
	InApplier   SkipPoint = iota + 1 // the server itself lacks the rows, once it replicates
	InBinaryLog                      // its replicas lack the rows
)

// The requirements that code refers to.
const (
	ReqForeignData   = "foreign-data"
	ReqHasData       = "has-data"
	ReqBinlogFilters = "binlog-filters"
	ReqHasPurged     = "has-purged"
	ReqCompleteData  = "complete-data"
	ReqSameData      = "same-data"
	ReqPromote       = "promote"
	ReqDelay         = "delay"
	ReqOlderSeries   = "older-series"
	ReqLogins        = "logins"
	ReqNative        = "native-password"
	ReqOneChannel    = "one-channel"
	ReqForeignKeys   = "native-foreign-keys"
	// These two bar no role. Assessment.Warnings and the doctor name what fails them.
	ReqSameSettings  = "same-settings"
	ReqSavedSettings = "saved-settings"
	// Only the doctor checks these two, at a server that is to enter a chain.
	ReqFirstCopy = "first-copy"
	ReqErrant    = "errant"
)

const (
	relayRoles  = AsMaster | AsAcker | AsSource // the roles that pass transactions on
	dataRoles   = relayRoles | AsDonor
	commitRoles = AsMaster | AsAcker // the roles that an acknowledged write depends on
)

// semiSyncForever is what failoverd sets as the timeout, in milliseconds: 11 days.
const semiSyncForever = 1_000_000_000

// Requirements lists all conditions that servers must meet. One that affects no role is advice, or a state that a rule repairs.
var Requirements = append([]Requirement{
	{Name: "performance-schema", Error: true, Essential: true, Bars: AnyRole, Strict: true,
		Repair: needsRestart,
		Why:    "replication is observed through it",
		Mend:   "my.cnf: performance_schema = ON, then restart", check: variableIs("performance_schema", "ON", "1")},
	{Name: "gtid-mode", Error: true, Essential: true, Bars: AnyRole, Strict: true,
		Repair: manualRepair("it is done on all servers of a chain, step by step"),
		Why:    "promotion compares servers by their GTID sets",
		Mend:   `"failoverd init" or "enroll" at the master switches the whole chain: see docs/existing-replicas.md`,
		check:  variableIs("gtid_mode", "ON")},
	{Name: "gtid-consistency", Error: true, // gtid_mode is not ON without it
		Repair: manualRepair("statements that it forbids would fail at once: WARN first, and look into the error log"),
		Why:    "statements that cannot be logged with one GTID would break replication",
		Mend:   "SET PERSIST enforce_gtid_consistency = ON", check: variableIs("enforce_gtid_consistency", "ON")},
	{Name: ReqForeignData, Error: true, Essential: true, Bars: AnyRole, Strict: true,
		Repair: manualRepair("only you know whose data it is"),
		Why:    "a server that shares no history with the chain may belong to somebody else",
		Mend:   `check the address; if nobody needs the data: rebuild the server, see "failoverd status PRODUCT"`,
		check:  noFault(checkTarget.describeForeignData)},
	{Name: ReqHasData, Bars: AnyRole, Strict: true,
		Repair: manualRepair("failoverd clones a server itself, in auto mode"),
		Why:    "replication does not bring everything back to a server that was emptied or skipped transactions",
		Mend:   `failoverd clones it in mode auto; else rebuild it, see "failoverd status PRODUCT"`,
		check:  noFault(checkTarget.describeLostData)},
	{Name: ReqHasPurged, Error: true, Bars: AsDonor, Weakens: commitRoles,
		Repair: manualRepair("the data has to be replaced"),
		Why:    "what the master has in no binary log, such as a loaded dump, reaches a replica only by a clone",
		Mend:   `"failoverd server rebuild PRODUCT SERVER", the ackers last`, check: noFault(checkTarget.describeUnlogged)},
	{Name: "log-bin", Error: true, Bars: relayRoles, ByRestart: true,
		Repair: needsRestart,
		Why:    "every server may become the master",
		Mend:   "my.cnf: log_bin = binlog, then restart", check: variableIs("log_bin", "ON", "1")},
	{Name: "log-replica-updates", Error: true, Bars: relayRoles, ByRestart: true,
		Repair: needsRestart,
		Why:    "a replica must pass on what it received",
		Mend:   "my.cnf: log_replica_updates = ON, then restart", check: variableIs("log_replica_updates", "ON", "1")},
	{Name: "binlog-format", Error: true, Weakens: commitRoles,
		Repair: Repair{Kind: PersistWithApplierStopped, Variable: "binlog_format", Value: "ROW", UntilRestart: true,
			Note: "put it into my.cnf too, or a restart undoes it; sessions that are open now keep what they have"},
		Why:  "only row events replay to the same data",
		Mend: "SET GLOBAL binlog_format = ROW /* and put it into my.cnf */", check: variableIs("binlog_format", "ROW")},
	// An applier cascades as the master did, whatever its own setting is. No role is barred, for all servers of a chain can fail it.
	// But WhyNotAuto refuses such a master, and none of its replicas is known to be equal.
	{Name: ReqForeignKeys, Error: true, Weakens: AsMaster, ByRestart: true,
		Repair: needsRestart,
		Why:    "otherwise, since MySQL 9.6, a REPLACE keeps the row's children at the master, and deletes them at replicas and in backups",
		Mend:   `my.cnf: innodb_native_foreign_keys = ON, then "systemctl restart mysql" at each server, the master last`,
		check:  variableIs("innodb_native_foreign_keys", "ON", "1")},
	{Name: "server-id", Error: true, Bars: relayRoles, Strict: true,
		Repair: manualRepair("only you know which number is free"),
		Why:    "replication refuses servers without an id of their own",
		Mend:   "SET PERSIST server_id = <a number that no other server of the chain has>",
		check: check{
			met:   func(s checkTarget) bool { return s.facts.ServerID != 0 || !s.hasSettings() },
			found: func(s checkTarget) string { return fmt.Sprint(s.facts.ServerID) }}},
	{Name: "distinct-server-id", Error: true, Bars: AnyRole, Strict: true,
		Repair: manualRepair("only you know which number is free"),
		Why:    "a replica ignores what carries its own server id",
		Mend:   "SET PERSIST server_id = <another number>", check: uniqueCheck("server_id", func(f *Facts) uint32 { return f.ServerID })},
	{Name: "distinct-server-uuid", Error: true, Essential: true, Bars: AnyRole, Strict: true,
		Repair: manualRepair("it needs a restart"),
		Why:    "GTIDs name the server by its UUID, and two addresses with one UUID may be one server",
		Mend:   "check the address; else stop mysqld, delete auto.cnf from its data directory, start it",
		check:  uniqueCheck("server_uuid", func(f *Facts) string { return f.UUID })},
	{Name: "semi-sync-source", Error: true, Bars: AsMaster, Strict: true, SemiSync: true, ByRestart: true,
		Repair: manualRepair("only root can install a plugin, and only while the server is writable"),
		Why:    "acknowledged writes are on two servers only with semi-sync",
		Mend:   "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'",
		check:  pluginCheck("rpl_semi_sync_source_enabled")},
	{Name: "semi-sync-replica", Error: true, Bars: AsAcker, Strict: true, SemiSync: true, ByRestart: true,
		Repair: manualRepair("only root can install a plugin, and only while the server is writable"),
		Why:    "acknowledged writes are on two servers only with semi-sync",
		Mend:   "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'",
		check:  pluginCheck("rpl_semi_sync_replica_enabled")},
	{Name: "sync-binlog", Error: true, Weakens: commitRoles, SemiSync: true,
		Repair: persistRepair("sync_binlog", "1"),
		Why:    "otherwise a power cut can take acknowledged commits out of the binary log",
		Mend:   "SET PERSIST sync_binlog = 1", check: unlessRelaxed(variableIs("sync_binlog", "1"))},
	{Name: "flush-log-at-commit", Error: true, Weakens: commitRoles, SemiSync: true,
		Repair: persistRepair("innodb_flush_log_at_trx_commit", "1"),
		Why:    "otherwise a power cut can take back acknowledged commits",
		Mend:   "SET PERSIST innodb_flush_log_at_trx_commit = 1", check: unlessRelaxed(variableIs("innodb_flush_log_at_trx_commit", "1"))},
	{Name: "sync-relay-log", Weakens: AsAcker, SemiSync: true,
		Repair: persistRepair("sync_relay_log", "1"),
		Why:    "with syncRelayLog in the policy, an acknowledged write must survive a power cut at the acker",
		Mend:   "SET PERSIST sync_relay_log = 1", check: ifPolicy(func(p Policy) bool { return p.SyncRelayLog },
			variableIs("sync_relay_log", "1"))},
	{Name: "relay-log-recovery", Error: true, Weakens: AsAcker, SemiSync: true, ByRestart: true,
		Repair: Repair{Kind: KeepRelayLog},
		Why:    "otherwise a start throws away what was received and not executed, which can be the only copy of acknowledged writes",
		Mend:   "SET PERSIST_ONLY relay_log_recovery = OFF", check: variableIs("relay_log_recovery", "OFF", "0")},
	{Name: "semi-sync-lossless", Error: true, Weakens: AsMaster, SemiSync: true,
		Repair: Repair{Kind: MakeLossless},
		Why:    "with semi-sync on, no commit may be acknowledged or seen that is on the master alone",
		Mend: "SET GLOBAL rpl_semi_sync_source_timeout = 1000000000, GLOBAL rpl_semi_sync_source_wait_no_replica = ON, " +
			"GLOBAL rpl_semi_sync_source_wait_point = AFTER_SYNC",
		check: ifSemiSyncSource(numericCheck("rpl_semi_sync_source_timeout", func(ms uint64) bool { return ms >= semiSyncForever }),
			variableIs("rpl_semi_sync_source_wait_no_replica", "ON", "1"), variableIs("rpl_semi_sync_source_wait_point", "AFTER_SYNC"))},
	{Name: "binlog-error-action", Error: true, Bars: dataRoles,
		Repair: persistRepair("binlog_error_action", "ABORT_SERVER"),
		Why:    "otherwise commits go on when the binary log cannot be written, and no other server gets them",
		Mend:   "SET PERSIST binlog_error_action = ABORT_SERVER", check: variableIs("binlog_error_action", "ABORT_SERVER")},
	{Name: "replica-exec-mode", Bars: dataRoles, Skips: InApplier,
		Repair: manualRepair("the applier would stop at the next difference of the data: compare that first"),
		Why:    "otherwise a change whose row is missing or there already is passed over without an error",
		Mend:   `SET PERSIST replica_exec_mode = STRICT, then "failoverd verify PRODUCT"`, check: variableIs("replica_exec_mode", "STRICT")},
	{Name: "replica-skip-errors", Bars: dataRoles, Skips: InApplier, ByRestart: true,
		Repair: needsRestart,
		Why:    "what fails with these errors is left out, and counts as executed",
		Mend:   `take replica_skip_errors out of my.cnf, restart, then "failoverd verify PRODUCT"`,
		check:  variableIs("replica_skip_errors", "OFF", "")},
	{Name: "filters", Bars: AnyRole, Skips: InApplier, ByRestart: true,
		Repair: manualRepair("only you know whether something else relies on them"),
		Why:    "a replication filter leaves rows out, and their GTIDs count as executed",
		Mend:   `remove the filter (my.cnf, CHANGE REPLICATION FILTER), then "failoverd verify PRODUCT"`,
		check:  noFault(func(s checkTarget) string { return joinNames(s.facts.filters()) })},
	{Name: ReqBinlogFilters, Bars: dataRoles, Skips: InBinaryLog, ByRestart: true,
		Repair: needsRestart,
		Why:    "what a server leaves out of its binary log reaches no replica",
		Mend:   `take binlog_do_db and binlog_ignore_db out of my.cnf, restart, then "failoverd verify PRODUCT"`,
		check:  noFault(func(s checkTarget) string { return joinNames(s.facts.logFilters()) })},
	{Name: ReqCompleteData, Bars: AnyRole, // it stays a reader if the cause of the doubt allows that
		Repair: manualRepair("the data has to be compared or replaced"),
		Why:    "equal GTID sets do not prove equal data",
		Mend:   `"failoverd verify PRODUCT" compares the data, a rebuild replaces it`, check: notDoubted(false)},
	{Name: ReqSameData, Error: true, Bars: AnyRole,
		Repair: manualRepair("the data has to be repaired or replaced"),
		Why:    "a replica must have the master's data",
		Mend:   `rebuild the server, or repair the rows and run "failoverd verify PRODUCT"`, check: notDoubted(true)},
	{Name: ReqDelay, Bars: AnyRole, Strict: true,
		Repair: manualRepair("it is your choice in the inventory"),
		Why:    "the inventory keeps this server behind the master",
		Mend:   "remove its key delay from the inventory, and set SOURCE_DELAY = 0 there", check: noInventoryDelay},
	{Name: ReqPromote, Bars: commitRoles, Strict: true,
		Repair: manualRepair("it is your choice in the inventory"),
		Why:    "the inventory keeps this server from being promoted",
		Mend:   "change its key promote in the inventory",
		check: check{
			met:   func(s checkTarget) bool { return s.server.Promote != PromoteNever || s.server.Seat == Master },
			found: func(s checkTarget) string { return string(s.server.Promote) }}},
	{Name: ReqOlderSeries, Bars: fallbackBars, ByRestart: true,
		Repair: manualRepair("failoverd installs no packages"),
		Why:    "an older MySQL stops at a statement that it does not know, so it is a fallback, and the last to be promoted",
		Mend:   `upgrade its MySQL, or go back to it: "failoverd status PRODUCT" names the commands`, check: olderThanMaster},
	{Name: ReqLogins, Error: true, Bars: AsMaster | AsReader, ByRestart: true,
		Repair: manualRepair("only root can alter accounts"),
		Why:    "applications that log in at the master must be able to log in here",
		Mend: "at the master: ALTER USER <account> IDENTIFIED WITH caching_sha2_password BY '<password>' ACCOUNT UNLOCK; " +
			"or, for MySQL 8.4, put mysql_native_password = ON into this server's my.cnf and restart it",
		check: noFault(checkTarget.lockedOut)},
	{Name: "control-account", Error: true, Weakens: commitRoles,
		Repair: manualRepair("only root can grant"),
		Why:    "a failover needs the control account",
		Mend:   `"failoverd doctor PRODUCT" prints the SQL that repairs it`, check: noFault(func(s checkTarget) string {
			return s.facts.Denied.Control
		})},
	{Name: "replication-account", Error: true, Weakens: commitRoles,
		Repair: manualRepair("only root can grant"),
		Why:    "every server must be able to become the others' source",
		Mend:   `"failoverd doctor PRODUCT" prints the SQL that repairs it`,
		check:  noFault(func(s checkTarget) string { return s.facts.Denied.Replication })},
	{Name: "boots-closed", Error: true, Weakens: commitRoles, SemiSync: true,
		Repair: Repair{Kind: PersistForNextStart, Variable: "super_read_only", Value: "ON"},
		Why:    "a server must start read-only, until failoverd has checked it",
		Mend:   "SET PERSIST_ONLY super_read_only = ON",
		check:  failsIf("super_read_only = OFF at the next start", func(f *Facts) bool { return f.BootsOpen })},
	{Name: "boots-unarmed", Error: true, Weakens: AsAcker, SemiSync: true,
		Repair: Repair{Kind: PersistForNextStart, Variable: "rpl_semi_sync_replica_enabled", Value: "OFF"},
		Why:    "a server that restarts must not acknowledge commits before failoverd has checked it",
		Mend:   "SET PERSIST_ONLY rpl_semi_sync_replica_enabled = OFF",
		check:  failsIf("rpl_semi_sync_replica_enabled = ON at the next start", func(f *Facts) bool { return f.BootsArmed })},
	{Name: ReqOneChannel, Error: true, Bars: AsAcker | AsSource | AsDonor, Weakens: AsMaster,
		Repair: manualRepair("a second channel has a purpose that only you know"),
		Why:    "failoverd moves no other channel; at a replica, semi-sync stops it, and what it brings is errant",
		Mend:   "STOP REPLICA FOR CHANNEL '<name>'; RESET REPLICA ALL FOR CHANNEL '<name>'",
		check:  noFault(func(s checkTarget) string { return s.fitness.chain.outsideChannels(*s.server, s.facts) })},
	{Name: "source-delay", Bars: AsSource | AsDonor,
		Repair: manualRepair("a delay has a purpose that only you know"),
		Why:    "a delayed server is promoted late, and a switchover does not wait for it",
		Mend: "give it the key delay in the inventory, or end the delay: " +
			"STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0; START REPLICA SQL_THREAD",
		check: noManualDelay},
	{Name: "clone", Bars: AsDonor,
		Repair: manualRepair("only root can install a plugin, and only while the server is writable"),
		Why:    "a server whose data must be replaced is rebuilt by CLONE INSTANCE",
		Mend:   "INSTALL PLUGIN clone SONAME 'mysql_clone.so'", check: pluginCheck("clone_valid_donor_list")},

	{Name: ReqSameSettings,
		Repair: manualRepair("only you know which value is right"),
		Why:    "other settings change results, limit the application after a promotion, or bar a clone",
		Mend:   `"failoverd doctor PRODUCT" prints the repair`},
	{Name: ReqSavedSettings,
		Repair: manualRepair("only you know whether the value is meant to stay"),
		Why:    "a restart undoes a value that neither SET PERSIST nor my.cnf has saved",
		Mend:   "SET PERSIST <variable> = <value>"},
	{Name: "boots-not-waiting",
		Repair: manualRepair("the setting may be in my.cnf"),
		Why:    "a replica that starts as a semi-sync source applies nothing until failoverd switches that off",
		Mend:   "SET PERSIST_ONLY rpl_semi_sync_source_enabled = OFF"},
	{Name: "binlog-format-persisted",
		Repair: manualRepair("my.cnf must have the value first"),
		Why:    "a replica fails to load a persisted binlog_format at its start, and then skips all that was persisted later",
		Mend:   "RESET PERSIST binlog_format /* and put binlog_format = ROW into my.cnf */"},
	{Name: "engines",
		Repair: manualRepair("only you know why they are as they are"),
		Why:    "CLONE omits tables outside InnoDB, and a crash can damage them: a clone needs consent; rewind and early kills are off",
		Mend:   "ALTER TABLE <name> ENGINE = InnoDB, at the master",
		check:  noFault(func(s checkTarget) string { return joinNames(s.facts.ForeignTables) })},
	{Name: ReqNative,
		Repair: manualRepair("only root can alter accounts"),
		Why:    "accounts with mysql_native_password cannot log in after an upgrade: MySQL 8.4 has it off, and 9.0 has removed it",
		Mend: "before the upgrade, at the master: ALTER USER <account> IDENTIFIED WITH caching_sha2_password BY '<password>'; " +
			"or, for 8.4 only, put loose_mysql_native_password = ON into my.cnf",
		check: noFault(checkTarget.describeNativeAccounts)},
	{Name: "stops-closed",
		Repair: manualRepair("only root can change mysqld's unit"),
		Why:    "a clean shutdown acknowledges the commits that still wait, which no other server may have",
		Mend:   "install deploy/mysqld-stop.conf as a drop-in of mysqld's systemd unit, then: systemctl daemon-reload && systemctl reload mysql"},
	{Name: "hands-over",
		Repair: manualRepair("only root can change mysqld's unit"),
		Why:    "a master or an acker that stops without a hand-over interrupts writes for a second or more",
		Mend:   "install deploy/mysqld-stop.conf as a drop-in of mysqld's systemd unit, then: systemctl daemon-reload && systemctl reload mysql"},
	{Name: "rewinds",
		Repair: manualRepair("only root can change mysqld's unit"),
		Why:    "without a rewind, a killed master keeps its unacknowledged commits, and must be cloned",
		Mend:   "install deploy/mysqld-rewind.conf as a drop-in of mysqld's systemd unit; it takes effect at the next start"},
	{Name: "replica-net-timeout",
		Repair: Repair{Kind: ShortenNetTimeout},
		Why:    "stopping the IO thread can take as long as this timeout when the source is dead",
		Mend:   "SET PERSIST replica_net_timeout = 4",
		check:  numericCheck("replica_net_timeout", func(seconds uint64) bool { return seconds <= 10 })},
	{Name: "max-connect-errors",
		Repair: persistRepair("max_connect_errors", "1000000"),
		Why:    "after a freeze a server would block the watchers' hosts because of their interrupted connections",
		Mend:   "SET PERSIST max_connect_errors = 1000000", check: numericCheck("max_connect_errors", func(n uint64) bool { return n >= 10000 })},
	{Name: "named-hosts",
		Repair: manualRepair("only root can make accounts, and only you know from where they log in"),
		Why:    "a slow name service must not look like a dead server, so deploy/my.cnf has skip_name_resolve = ON",
		Mend: "before it is ON, make each of them for an address: CREATE USER '<user>'@'<address or network>', " +
			"with the same password and grants"},
	{Name: "commit-order",
		Repair: Repair{Kind: PersistWithApplierStopped, Variable: "replica_preserve_commit_order", Value: "ON"},
		Why:    "otherwise a replica shows gaps, and its own replicas may get cloned",
		Mend:   "SET PERSIST replica_preserve_commit_order = ON", check: variableIs("replica_preserve_commit_order", "ON", "1")},
	{Name: "applier-workers",
		Repair: Repair{Kind: Persist, Variable: "replica_parallel_workers", Value: "32", Note: "it takes effect when the applier starts next"},
		Why:    "with few workers a replica falls behind a busy master, and a failover waits until it has caught up",
		Mend:   "SET PERSIST replica_parallel_workers = 32; STOP REPLICA SQL_THREAD; START REPLICA SQL_THREAD",
		check:  numericCheck("replica_parallel_workers", func(n uint64) bool { return n >= 16 })},
	{Name: "applier-dependencies",
		Repair: persistRepair("binlog_transaction_dependency_tracking", "WRITESET"),
		Why:    "before MySQL 8.4 the workers of a replica run side by side only as far as their source has logged which transactions allow it",
		Mend:   "SET PERSIST binlog_transaction_dependency_tracking = WRITESET"},
	{Name: "binlog-row-metadata",
		Repair: persistRepair("binlog_row_metadata", "FULL"),
		Why:    "without it, saved errant transactions lack the names of their columns",
		Mend:   "SET PERSIST binlog_row_metadata = FULL", check: variableIs("binlog_row_metadata", "FULL")},
	{Name: "heartbeat-table", Error: true,
		Repair: Repair{Kind: CreateHeartbeatTable},
		Why:    "only the heartbeat table shows that a master answers but cannot commit",
		Mend:   `run on the master what "failoverd grants" prints about the database failoverd`},
	{Name: "report-host",
		Repair: needsRestart,
		Why:    "a source tells its replicas' addresses only if they report them",
		Mend:   "my.cnf: report_host = <the name that the other servers reach this one by>, then restart",
		check:  variableCheck("report_host", func(host string) bool { return host != "" })},
	{Name: "auto-position", Error: true,
		Repair: manualRepair("failoverd corrects the links itself, in auto mode"),
		Why:    "failoverd moves a replica to another source by GTIDs",
		Mend:   "STOP REPLICA; CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 1; START REPLICA",
		check:  linkCheck(func(l *Link) bool { return l.AutoPosition }, func(l *Link) string { return strconv.FormatBool(l.AutoPosition) })},
	{Name: "heartbeat",
		Repair: Repair{Kind: ShortenHeartbeat},
		Why:    "with a heartbeat of more than a second a replica notices too late that its source is gone",
		Mend:   "STOP REPLICA IO_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD = 0.5; START REPLICA IO_THREAD",
		check: linkCheck(func(l *Link) bool { return l.Heartbeat > 0 && l.Heartbeat <= maxHeartbeat },
			func(l *Link) string { return l.Heartbeat.String() })},
	{Name: "receiver",
		Repair: manualRepair("failoverd starts it itself, in auto mode; an error has a cause that comes first"),
		Why:    "a replica that does not receive protects no writes",
		Mend:   "START REPLICA IO_THREAD, once the error is repaired",
		check: linkCheck(func(l *Link) bool { return l.IO == On && l.IOError == "" },
			func(l *Link) string { return strings.TrimSpace(string(l.IO) + " " + l.IOError) })},
	{Name: "applier",
		Repair: manualRepair("an error has a cause that comes first"),
		Why:    "a promotion waits until the received transactions are executed",
		Mend:   "START REPLICA SQL_THREAD, once the error is repaired",
		check: linkCheck(func(l *Link) bool { return l.SQL == On && l.SQLError == "" },
			func(l *Link) string { return strings.TrimSpace(string(l.SQL) + " " + l.SQLError) })},
}, doctorRequirements...)
