package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// Apply makes those changes in c that need no restart. It does not disturb clients, and writes nothing to the binary log.
func (s Server) Apply(ctx context.Context, c Changes) error {
	var statements, install []string
	for _, name := range c.Persisted {
		statements = append(statements, "RESET PERSIST IF EXISTS "+name)
	}
	for _, setting := range c.Online {
		statements = append(statements, setting.setSQL())
	}
	for _, plugin := range c.Plugins {
		name, library, _ := strings.Cut(plugin, "=")
		// The option file loads it from the next start on. With its row too, each start would log an error.
		install = append(install, fmt.Sprintf("INSTALL PLUGIN %s SONAME %s", name, sqltext.String(library)),
			"DELETE FROM mysql.plugin WHERE name = "+sqltext.String(name))
	}
	if err := s.exec(ctx, append(statements, "DO 0")...); err != nil || len(install) == 0 {
		return err
	}
	return s.execWithoutBinlogFresh(ctx, install)
}

// setSQL returns the statement that gives the running server the setting.
func (s Setting) setSQL() string {
	value := s.Value
	if _, err := strconv.ParseUint(value, 10, 64); err != nil {
		value = sqltext.String(value)
	}
	return fmt.Sprintf("SET GLOBAL %s = %s", s.variableName(), value)
}

// ApplyPaused sets Changes.Paused. It stops only one thread of the link at a time, which keeps the relay log. Ctrl-C leaves none stopped.
func (s Server) ApplyPaused(ctx context.Context, settings Settings) error {
	ctx = context.WithoutCancel(ctx)
	for _, setting := range settings {
		thread, statements := "SQL_THREAD", []string{setting.setSQL()}
		if setting.variableName() == "replica_net_timeout" { // an idle source must be heard within it
			thread, statements = "IO_THREAD", append(statements, "CHANGE REPLICATION SOURCE TO SOURCE_HEARTBEAT_PERIOD = 0.5")
		}
		err := s.exec(ctx, slices.Insert(statements, 0, "STOP REPLICA "+thread)...)
		if err := errors.Join(err, s.exec(ctx, "START REPLICA "+thread)); err != nil {
			return err
		}
	}
	return nil
}

// execWithoutBinlog runs statements with sql_log_bin off. It lifts super_read_only meanwhile if that is set, and read_only still keeps
// clients from writing. secrets are masked in errors.
func (s Server) execWithoutBinlog(ctx context.Context, f Facts, statements []string, secrets ...string) error {
	statements = slices.Concat([]string{"SET SESSION sql_log_bin = OFF"}, statements)
	if f.Variables["super_read_only"] != "ON" {
		_, err := s.run(ctx, statements, secrets...)
		return err
	}
	lift, closeAgain := []string{"SET GLOBAL super_read_only = OFF"}, []string{"SET GLOBAL super_read_only = ON"}
	events, err := s.queryColumn(ctx, "SELECT 1 FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' AND @@event_scheduler = 'ON' LIMIT 1")
	if err != nil {
		return err
	}
	if len(events) > 0 { // read_only does not stop an event whose definer is root
		lift, closeAgain = slices.Insert(lift, 0, "SET GLOBAL event_scheduler = OFF"), append(closeAgain, "SET GLOBAL event_scheduler = ON")
	}
	_, err = s.run(ctx, slices.Concat(lift, statements, closeAgain), secrets...)
	if err != nil {
		err = errors.Join(err, s.exec(context.WithoutCancel(ctx), closeAgain...))
	}
	return err
}

// StartReadOnly persists settings so that the server restarts read-only, with its relay log and with replica semi-sync off, whatever is
// set at run time.
func (s Server) StartReadOnly(ctx context.Context) error {
	f, err := s.Facts(ctx)
	if err != nil {
		return err
	}
	statements := []string{"RESET PERSIST IF EXISTS read_only", "SET PERSIST_ONLY super_read_only = ON"}
	if f.Variables["relay_log_recovery"] == "ON" || slices.Contains(f.Persisted, "relay_log_recovery") { // it acts only at a start
		statements = append(statements, "SET PERSIST_ONLY relay_log_recovery = OFF")
	}
	for _, name := range replicaSemiSyncVars {
		if _, exists := f.Variables[name]; exists {
			statements = append(statements, "SET PERSIST_ONLY "+name+" = OFF")
		}
	}
	return s.exec(ctx, statements...)
}

// Open makes the server writable.
func (s Server) Open(ctx context.Context) error { return s.exec(ctx, "SET GLOBAL read_only = OFF") }

// Close makes the server read-only, for root too.
func (s Server) Close(ctx context.Context) error {
	return s.exec(ctx, "SET GLOBAL super_read_only = ON")
}

// HasGTIDs reports whether gtid_mode is ON.
func (f Facts) HasGTIDs() bool { return f.Variables["gtid_mode"] == "ON" }

// MarkOrigin adds one artificial GTID to gtid_purged, which stands for all data that is older than the binary log. A server without this
// GTID cannot replicate from this one, so nobody can become a replica by the log alone and silently lack the older rows.
func (s Server) MarkOrigin(ctx context.Context, f Facts) error {
	return s.exec(ctx, "SET GLOBAL gtid_purged = "+sqltext.String("+"+f.Origin()))
}

// Origin returns the GTID of MarkOrigin.
func (f Facts) Origin() string {
	uuid, _, _ := strings.Cut(f.Variables["server_uuid"], "-")
	return uuid + "-0000-0000-0000-000000000000:1"
}

// HasOrigin reports whether gtid_purged is set, so that a new replica needs more than the server's binary log.
func (f Facts) HasOrigin() bool { return f.Variables["gtid_purged"] != "" }

// accountStatements returns the statements that create failoverd's accounts with their passwords, followed by the statements in more.
func accountStatements(f Facts, accounts conn.Accounts, more []string) []string {
	statements := conn.Grants(accounts)
	if f.version().HasPrivilege("SET_USER_ID") {
		statements = append(statements, conn.GrantsBefore82(accounts)...)
	}
	return append(statements, more...)
}

// CreateAccounts creates the accounts at a master, from which they replicate. more are further statements to run, and secrets are masked in
// errors. An account that exists keeps its password. A replication account that "failoverd leave" has kept gets the new password in
// addition, because the replicas still use the old one.
func (s Server) CreateAccounts(ctx context.Context, f Facts, accounts conn.Accounts, more []string, secrets ...string) error {
	statements := accountStatements(f, accounts, more)
	if kept := accounts.Replication; f.HasAccount(kept.User) && !f.HasAccount(accounts.Control.User) {
		statements = slices.Insert(statements, 0,
			"ALTER USER "+conn.Grantee(kept)+" IDENTIFIED BY "+sqltext.String(kept.Password)+" RETAIN CURRENT PASSWORD")
	}
	_, err := s.run(ctx, statements, append(passwords(accounts), secrets...)...)
	return err
}

func passwords(a conn.Accounts) []string {
	return []string{a.Probe.Password, a.Control.Password, a.Replication.Password}
}

// ReadyForClone makes an empty server read-only, gives it the accounts, and removes the transactions that its installation wrote.
// It refuses a server that is not empty. users are all of failoverd's accounts.
func (s Server) ReadyForClone(ctx context.Context, accounts conn.Accounts, users []string) error {
	f, err := s.closeEmpty(ctx, users)
	if err != nil {
		return err
	}
	statements := []string{f.ResetGTIDsSQL()}
	for _, account := range []conn.Account{accounts.Probe, accounts.Control, accounts.Replication} {
		statements = append(statements, "DROP USER IF EXISTS "+conn.Grantee(account)) // it may have another installation's password
	}
	return s.execWithoutBinlog(ctx, f, append(statements, accountStatements(f, accounts, nil)...), passwords(accounts)...)
}

// closeEmpty makes an empty server read-only, and returns its facts. It refuses a server that is not empty.
func (s Server) closeEmpty(ctx context.Context, users []string) (Facts, error) {
	f, err := s.Facts(ctx)
	if err == nil {
		err = f.checkEmpty(users)
	}
	if err == nil {
		err = s.Close(ctx)
	}
	if err != nil {
		return f, err
	}
	if f, err = s.Facts(ctx); err != nil { // nobody can write now
		return f, err
	}
	return f, f.checkEmpty(users)
}

// checkEmpty returns an error if the server has databases, a source, a replica, or accounts other than users (failoverd's own).
func (f Facts) checkEmpty(users []string) error {
	if contents := f.Contents(users); contents != "" || f.InChain() {
		return fmt.Errorf("the server is no longer empty, and is left as it is: it has %s", strings.TrimSpace(contents+" "+f.Source))
	}
	return nil
}
