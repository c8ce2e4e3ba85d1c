package local

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// ackTimeout is how long the ackers may take to acknowledge a test commit.
const ackTimeout = 10 * time.Second

// ErrNotAcknowledged means that no acker acknowledged a commit in time.
var ErrNotAcknowledged = errors.New("a commit was not acknowledged within " + ackTimeout.String())

// WaitsForAcks reports whether source semi-sync is on, so that commits wait for acknowledgements.
func (f Facts) WaitsForAcks() bool { return f.firstEnabled(sourceSemiSyncVars) != "" }

// Acknowledges reports whether replica semi-sync is on.
func (f Facts) Acknowledges() bool { return f.firstEnabled(replicaSemiSyncVars) != "" }

// firstEnabled returns the first of the variables that is ON, or "".
func (f Facts) firstEnabled(names []string) string {
	if at := slices.IndexFunc(names, func(name string) bool { return f.Variables[name] == "ON" }); at >= 0 {
		return names[at]
	}
	return ""
}

// ProveAcknowledged commits a transaction that changes no data, to check that ackers still acknowledge. A master that was replaced by a
// failover gets ErrNotAcknowledged.
func (s Server) ProveAcknowledged(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	err := s.exec(limited, "SET SESSION sql_log_bin = ON", "FLUSH OPTIMIZER_COSTS")
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		return ErrNotAcknowledged
	}
	return err
}

// RecentClient returns the host from which the user has a session that was used within 70 s, or "". The limit tells a leading watcher,
// which uses its sessions every minute, from a host that lost power, whose sessions stay for hours.
func (s Server) RecentClient(ctx context.Context, user string) (string, error) {
	hosts, err := s.queryColumn(ctx, "SELECT HOST FROM information_schema.PROCESSLIST WHERE TIME < 70 AND USER = "+sqltext.String(user))
	if len(hosts) == 0 {
		return "", err
	}
	return hosts[0], nil
}

// FilesInUse returns the file paths in the server's variables and in the TLS settings of its replication channels.
func (s Server) FilesInUse(ctx context.Context) ([]string, error) {
	const link = " FROM performance_schema.replication_connection_configuration"
	return s.queryColumn(ctx, "SELECT VARIABLE_VALUE FROM performance_schema.global_variables WHERE VARIABLE_VALUE LIKE '/%'",
		"SELECT SSL_CA_FILE"+link, "SELECT SSL_CERTIFICATE"+link, "SELECT SSL_KEY"+link)
}

// queryColumn runs the queries and returns the first column of their rows.
func (s Server) queryColumn(ctx context.Context, queries ...string) (values []string, err error) {
	rows, err := s.run(ctx, queries)
	for _, row := range rows {
		values = append(values, row[0])
	}
	return values, err
}

// StopWaiting switches semi-sync off at a master, which releases the waiting commits.
func (s Server) StopWaiting(ctx context.Context) error {
	f, err := s.Facts(ctx)
	if err != nil || !f.WaitsForAcks() {
		return err
	}
	return s.exec(ctx, "SET GLOBAL "+f.firstEnabled(sourceSemiSyncVars)+" = OFF")
}

// ForgetSources ends replication on all channels, and deletes their settings and passwords.
func (s Server) ForgetSources(ctx context.Context) error {
	return s.exec(ctx, "STOP REPLICA", "RESET REPLICA ALL")
}

// DropAccounts drops the users and the heartbeat database, and kills the users' sessions. At a writable server the statements replicate.
func (s Server) DropAccounts(ctx context.Context, users []string) error {
	return s.drop(ctx, users, true)
}

// DropUsers is like DropAccounts, but keeps the heartbeat database.
func (s Server) DropUsers(ctx context.Context, users []string) error {
	return s.drop(ctx, users, false)
}

func (s Server) drop(ctx context.Context, users []string, heartbeat bool) error {
	f, err := s.Facts(ctx)
	if err != nil {
		return err
	}
	drop := func(statement string) error {
		if f.Writable() {
			return s.exec(ctx, "SET SESSION sql_log_bin = ON", statement)
		}
		return s.execWithoutBinlog(ctx, f, []string{statement})
	}
	var accounts, names []string
	for _, user := range users {
		accounts, names = append(accounts, conn.Grantee(conn.Account{User: user})), append(names, sqltext.String(user))
	}
	if err := drop("DROP USER IF EXISTS " + strings.Join(accounts, ", ")); err != nil {
		return err
	}
	sessions, err := s.queryColumn(ctx, "SELECT ID FROM information_schema.PROCESSLIST WHERE USER IN ("+strings.Join(names, ", ")+")")
	if err != nil {
		return err
	}
	for _, id := range sessions {
		_ = s.exec(ctx, "KILL "+id) // it may have ended
	}
	if !heartbeat || slices.Contains(f.Databases, "failoverd") { // it has other contents
		return nil
	}
	return drop("DROP DATABASE IF EXISTS failoverd")
}

// ForgetPersisted runs RESET PERSIST for the given settings and for the read-only and semi-sync variables, so that the option files apply.
func (s Server) ForgetPersisted(ctx context.Context, settings Settings) error {
	var statements []string
	for _, name := range slices.Concat(settings.replacedVariables(), sourceSemiSyncVars) {
		statements = append(statements, "RESET PERSIST IF EXISTS "+name)
	}
	return s.exec(ctx, statements...)
}

// UnmanagedMasterSettings returns the settings with which a master starts writable, without failoverd.
func UnmanagedMasterSettings() Settings {
	return Settings{{"read_only", "OFF"}, {"super_read_only", "OFF"}}
}

// ReplicaAlone returns the option file settings with which a replica starts without failoverd. They omit super_read_only, because it makes
// the scripts of Debian's package hang. read_only alone does not stop the events of an administrator, so the scheduler is off. If acks is
// true, an acker stays one.
func (f Facts) ReplicaAlone(acks bool) Settings {
	settings := Settings{{"read_only", "ON"}}
	if f.HasEvents {
		settings = append(settings, Setting{"event_scheduler", "OFF"})
	}
	if acks && f.Acknowledges() {
		settings = append(settings, Setting{"loose_" + f.firstEnabled(replicaSemiSyncVars), "ON"})
	}
	return settings
}

// replacedVariables returns the variables whose old values must be removed before these settings apply: the settings' own variables, and
// those for read-only mode and replica semi-sync.
func (all Settings) replacedVariables() []string {
	names := slices.Concat(readOnlyVariables, replicaSemiSyncVars)
	for _, s := range all {
		names = append(names, s.variableName())
	}
	return names
}

// Replace returns options, the text of an option file, with these settings appended. It removes comment lines, the settings' old values,
// and the old read-only and replica semi-sync settings.
func (all Settings) Replace(options string) string {
	var kept strings.Builder
	for line := range strings.Lines(options) {
		name, _, _ := strings.Cut(line, "=")
		variable := Setting{Name: strings.TrimSpace(name)}.variableName()
		if !strings.HasPrefix(line, "#") && !slices.Contains(all.replacedVariables(), variable) {
			kept.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return kept.String() + strings.TrimPrefix(all.Group(), "[mysqld]\n")
}
