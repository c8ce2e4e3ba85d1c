package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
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
		value := setting.Value
		if _, err := strconv.ParseUint(value, 10, 64); err != nil {
			value = sqltext.String(value)
		}
		statements = append(statements, fmt.Sprintf("SET GLOBAL %s = %s", setting.variableName(), value))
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

// StartReadOnly persists settings so that the server restarts read-only and with replica semi-sync off, whatever is set at run time.
func (s Server) StartReadOnly(ctx context.Context) error {
	f, err := s.Facts(ctx)
	if err != nil {
		return err
	}
	statements := []string{"RESET PERSIST IF EXISTS read_only", "SET PERSIST_ONLY super_read_only = ON"}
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

// gtidModes are the values of gtid_mode in the order in which a running server must pass them.
var gtidModes = []string{"OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"}

// HasGTIDs reports whether gtid_mode is ON.
func (f Facts) HasGTIDs() bool { return f.Variables["gtid_mode"] == "ON" }

// EnableGTIDs switches GTIDs on at a server without source and replicas, while its clients go on writing. It continues from any mode. It
// calls waits with a progress message while transactions without a GTID are still running.
func (s Server) EnableGTIDs(ctx context.Context, f Facts, waits func(string)) error {
	statements := []string{"RESET PERSIST IF EXISTS gtid_mode", "RESET PERSIST IF EXISTS enforce_gtid_consistency",
		"SET GLOBAL enforce_gtid_consistency = ON"}
	for _, mode := range gtidModes[min(slices.Index(gtidModes, f.Variables["gtid_mode"])+1, 3):3] {
		statements = append(statements, "SET GLOBAL gtid_mode = "+mode)
	}
	if err := s.exec(ctx, statements...); err != nil {
		return err
	}
	for giveUp := time.Now().Add(clientTimeout); ; {
		rows, err := s.run(ctx, []string{"SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'"})
		switch {
		case err != nil:
			return err
		case len(rows) == 0 || rows[0][len(rows[0])-1] == "0":
			return s.exec(ctx, "SET GLOBAL gtid_mode = ON", "FLUSH LOCAL BINARY LOGS") // replicas then read only files with GTIDs
		case time.Now().After(giveUp):
			return errors.New("transactions that began without a GTID have not ended for a minute: SHOW PROCESSLIST names them")
		}
		waits("MySQL waits for transactions that began without a GTID")
		if !retry.Sleep(ctx, 200*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// MarkOrigin adds one artificial GTID to gtid_purged, which stands for all data that is older than the binary log. A server without this
// GTID cannot replicate from this one, so nobody can become a replica by the log alone and silently lack the older rows.
func (s Server) MarkOrigin(ctx context.Context, f Facts) error {
	const tail = "-0000-0000-0000-000000000000:1"
	uuid, _, _ := strings.Cut(f.Variables["server_uuid"], "-")
	return s.exec(ctx, "SET GLOBAL gtid_purged = "+sqltext.String("+"+uuid+tail))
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
