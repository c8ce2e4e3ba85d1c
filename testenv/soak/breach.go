package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// breach is one way to break a row of topology.Requirements.
type breach struct {
	// name is the requirement's, and after a slash what tells this way from others.
	name   string
	weight int
	way
}

// way is how a server is changed, and changed back.
type way struct {
	seats []string
	do    func(*round, context.Context, *testenv.Server) error
	what  string
}

var breaches = []breach{
	{"performance-schema", 1, byRestart("performance_schema=OFF")},
	{"gtid-mode", 1, bySetting("gtid_mode", "ON_PERMISSIVE", "ON")},
	{"gtid-consistency", 1, bySQL("SET GLOBAL gtid_mode = ON_PERMISSIVE; SET GLOBAL enforce_gtid_consistency = OFF",
		"SET GLOBAL enforce_gtid_consistency = ON; SET GLOBAL gtid_mode = ON")},
	{"foreign-data", 1, way{replicas, (*round).replaceByForeign, "somebody else's server answers at its address"}},
	{"has-data", 5, way{replicas, (*round).empty, "it returns without data"}},
	{"has-purged", 1, way{replicas, (*round).missDump, "all other servers get the GTIDs of a dump"}},
	{"complete-data", 2, way{replicas, (*round).filterForAWhile, "it had a filter for some seconds"}},
	{"same-data", 2, way{replicas, (*round).differ, "it gets a row without a GTID, and verify runs"}},
	{"delay", 1, way{[]string{candidate, slave}, (*round).delay, "delay: 5s in the inventory"}},
	{"promote", 2, way{replicas, (*round).neverPromote, "promote: never in the inventory"}},
	{"distinct-server-id", 1, way{replicas, (*round).takeServerID, "it gets the master's server_id"}},
	{"distinct-server-uuid", 1, way{replicas, (*round).takeUUID, "a restart with the master's auto.cnf"}},
	{"log-bin", 1, byRestart("skip_log_bin")},
	{"log-replica-updates", 2, byRestart("log_replica_updates=OFF")},
	{"binlog-format", 1, byApplier("SET GLOBAL binlog_format = MIXED", "SET GLOBAL binlog_format = ROW")},
	{"server-id", 1, byRestart("server_id=0")},
	{"semi-sync-source", 1, byRestart("rpl_semi_sync_source=OFF")},
	{"semi-sync-replica", 1, byRestart("rpl_semi_sync_replica=OFF")},
	{"sync-binlog", 1, bySetting("sync_binlog", "0", "1")},
	{"flush-log-at-commit", 1, bySetting("innodb_flush_log_at_trx_commit", "0", "1")},
	{"sync-relay-log", 1, way{replicas, withPolicy("syncRelayLog: true"), "the policy demands sync_relay_log = 1"}},
	{"relay-log-recovery", 1, byRestart("relay_log_recovery=ON")},
	{"semi-sync-lossless", 2, bySetting("rpl_semi_sync_source_timeout", "500", "1000000000")},
	{"binlog-error-action", 1, bySetting("binlog_error_action", "IGNORE_ERROR", "ABORT_SERVER")},
	{"replica-exec-mode", 1, bySetting("replica_exec_mode", "IDEMPOTENT", "STRICT")},
	{"replica-skip-errors", 1, byRestart("replica_skip_errors=all")},
	{"filters", 5, byApplier(filterSQL, noFilterSQL)},
	{"filters/restart", 2, byRestart("replicate_wild_ignore_table=shop.led%")},
	{"binlog-filters", 2, byRestart("binlog_ignore_db=shop")},
	{"boots-closed", 1, byPersisting("super_read_only", "OFF", "ON")},
	{"boots-unarmed", 1, byPersisting("rpl_semi_sync_replica_enabled", "ON", "OFF")},
	{"replica-net-timeout", 1, bySetting("replica_net_timeout", "20", "4")},
	{"commit-order", 1, byApplier("SET GLOBAL replica_preserve_commit_order = OFF", "SET GLOBAL replica_preserve_commit_order = ON")},
	{"binlog-row-metadata", 1, bySetting("binlog_row_metadata", "MINIMAL", "FULL")},
	{"clone", 1, byRestart("clone=OFF")},
	{"one-channel", 2, way{anywhere, (*round).addChannel, "a second replication channel"}},
	{"auto-position", 1, byLink("", "SOURCE_AUTO_POSITION", "0", "1")},
	{"heartbeat", 1, byLink("IO_THREAD", "SOURCE_HEARTBEAT_PERIOD", "3", "0.5")},
	{"source-delay", 1, byLink("SQL_THREAD", "SOURCE_DELAY", "3600", "0")},
	{"receiver", 1, byStopping("IO_THREAD")},
	{"applier", 1, byStopping("SQL_THREAD")},
	{"logins", 1, way{replicas, (*round).lockOut, "an account of the master is locked there"}},
	{"control-account", 1, byLocking(testenv.Accounts.Control)},
	{"replication-account", 1, byLocking(testenv.Accounts.Replication)},
}

func breachOperations() (out []operation) {
	for _, b := range breaches {
		out = append(out, operation{b.name, breaks, b.weight, b.seats, b.do, b.what})
	}
	return out
}

// by runs one text now and the other one afterwards.
func by(seats []string, run func(context.Context, *testenv.Server, string) error, broken, mended string) way {
	return way{seats, func(r *round, ctx context.Context, s *testenv.Server) error {
		r.afterwards(func(ctx context.Context) error { return run(ctx, s, mended) })
		return run(ctx, s, broken)
	}, broken}
}

func bySQL(broken, mended string) way { return by(anywhere, asRoot, broken, mended) }

func bySetting(name, broken, mended string) way {
	return bySQL("SET GLOBAL "+name+" = "+broken, "SET GLOBAL "+name+" = "+mended)
}

func byPersisting(name, broken, mended string) way {
	return bySQL("SET PERSIST_ONLY "+name+" = "+broken, "SET PERSIST_ONLY "+name+" = "+mended)
}

// byApplier is for what MySQL changes only while the applier stands.
func byApplier(broken, mended string) way { return by(anywhere, withoutApplier, broken, mended) }

// withoutApplier tries again, because failoverd may start the applier in between.
func withoutApplier(ctx context.Context, s *testenv.Server, statement string) error {
	return testenv.Poll(ctx, 10*time.Second, func(ctx context.Context) error {
		return errors.Join(ifReplica(ctx, s, "STOP REPLICA SQL_THREAD"), asRoot(ctx, s, statement),
			ifReplica(ctx, s, "START REPLICA SQL_THREAD"))
	})
}

// byLink changes an option of the link while a thread stands, or both.
func byLink(thread, option, broken, mended string) way {
	return by(replicas, func(ctx context.Context, s *testenv.Server, change string) error {
		return ifReplica(ctx, s, "STOP REPLICA "+thread, "CHANGE REPLICATION SOURCE TO "+change, "START REPLICA "+thread)
	}, option+" = "+broken, option+" = "+mended)
}

func byStopping(thread string) way {
	return by(replicas, func(ctx context.Context, s *testenv.Server, statement string) error {
		return ifReplica(ctx, s, statement)
	},
		"STOP REPLICA "+thread, "START REPLICA "+thread)
}

// ifReplica runs statements for the unnamed channel, unless the server has none: it may have become the master.
func ifReplica(ctx context.Context, s *testenv.Server, statements ...string) error {
	if linked, err := hasChannel(ctx, s, ""); !linked {
		return err
	}
	const channel = " FOR CHANNEL ''"
	return asRoot(ctx, s, strings.Join(statements, channel+"; ")+channel)
}

func hasChannel(ctx context.Context, s *testenv.Server, name string) (bool, error) {
	return holds(ctx, s, "SELECT COUNT(*) FROM mysql.slave_master_info WHERE Host <> '' AND Channel_name = '"+name+"'")
}

func byRestart(line string) way {
	return way{anywhere, func(r *round, ctx context.Context, s *testenv.Server) error {
		reboot := func(ctx context.Context, lines []string) error {
			r.config[s] = lines
			return errors.Join(s.Configure(lines...), restart(ctx, s))
		}
		r.afterwards(func(ctx context.Context) error {
			return reboot(ctx, slices.DeleteFunc(r.config[s], func(l string) bool { return l == line }))
		})
		return reboot(ctx, append(r.config[s], line))
	}, "a restart with " + line}
}

// byLocking locks an account at one server. Its sessions stay.
func byLocking(a testenv.Account) way {
	alter := "SET SESSION sql_log_bin = OFF; ALTER USER " + a.User
	return way{anywhere, func(r *round, ctx context.Context, s *testenv.Server) error {
		r.afterwardsEverywhere(func(ctx context.Context, s *testenv.Server) error {
			if locked, err := holds(ctx, s, "SELECT COUNT(*) FROM mysql.user WHERE account_locked = 'Y' AND User = '"+a.User+"'"); !locked {
				return err
			}
			return despiteReadOnly(ctx, s, alter+" ACCOUNT UNLOCK")
		})
		return despiteReadOnly(ctx, s, alter+" ACCOUNT LOCK")
	}, "the account " + a.User + " is locked"}
}

// lockOut locks an account at s that the workloads do not use, so that writes go on if s is promoted.
func (r *round) lockOut(ctx context.Context, s *testenv.Server) error {
	visitor := testenv.Account{User: "visitor"}
	// Each server gets it by itself: a commit at the master may wait for as long as the round lasts.
	for _, at := range r.stage.Chain.Servers {
		if !at.Ended() {
			if err := despiteReadOnly(ctx, at, "SET SESSION sql_log_bin = OFF; CREATE USER IF NOT EXISTS "+visitor.User); err != nil {
				return err
			}
		}
	}
	return byLocking(visitor).do(r, ctx, s)
}

func (r *round) addChannel(ctx context.Context, s *testenv.Server) error {
	r.afterwardsEverywhere(func(ctx context.Context, s *testenv.Server) error {
		if there, err := hasChannel(ctx, s, "outside"); !there {
			return err
		}
		return asRoot(ctx, s, "STOP REPLICA FOR CHANNEL 'outside'; RESET REPLICA ALL FOR CHANNEL 'outside'")
	})
	return asRoot(ctx, s, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = 'feed', "+
		"SOURCE_AUTO_POSITION = 1 FOR CHANNEL 'outside'", r.stage.spare.Host, r.stage.spare.Port))
}

// afterwardsEverywhere is for what a clone takes along to other servers.
func (r *round) afterwardsEverywhere(undo func(context.Context, *testenv.Server) error) {
	r.afterwards(func(ctx context.Context) (failed error) {
		for _, s := range r.stage.Chain.Servers {
			if !s.Ended() {
				failed = errors.Join(failed, undo(ctx, s))
			}
		}
		return failed
	})
}
