package mysql

import (
	"context"
	"database/sql"
	"time"

	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
)

// surveyResult holds the findings of the surveys of one server: slow checks that run in the background.
type surveyResult struct {
	complete              bool     // the filters and databases were read since mysqld started
	unlogged              []string // binlog_do_db and binlog_ignore_db
	unloggedKnown         bool     // the account may read these filters; otherwise denied has the reason
	databases             []string
	foreignTables         []string           // tables outside InnoDB
	logins                *topology.Logins   // which accounts can log in; nil if unknown
	variables             topology.Variables // those that the servers of a chain must agree on
	bootsOpen, bootsArmed bool               // after a restart: is writable (Open), has replica semi-sync on (Armed)
	refused               string             // why the login of the status probes was denied
	denied                topology.Denials   // why the control or replication account is unusable
	noLogin               string             // why the latest login failed, through no fault of its account
	failedLogins          int                // how many did so in a row
	lacksDropIn           bool
	keepsRelayLog         bool
	corruption            corruptionReport
	tablesDue, probeDue   time.Time // when to list the tables, and to test the probe account's login, again
}

// addTo copies the survey's findings into f.
func (s *surveyResult) addTo(f *topology.Facts) {
	f.Unsurveyed, f.Databases, f.ForeignTables = !s.complete, s.databases, s.foreignTables
	if f.Refuses, f.Denied = s.refused, s.denied; s.failedLogins > 1 { // a single one may have met a short stall
		f.NoLogin = s.noLogin
	}
	if s.complete { // else they are those of before a restart
		f.Unlogged, f.BootsOpen, f.BootsArmed = s.unlogged, s.bootsOpen, s.bootsArmed
		f.Logins, f.Variables, f.LacksDropIn = s.logins, s.variables, s.lacksDropIn
		f.Corruption = s.corruption.since(f.Clone)
		addPartial(f, s.unlogged)
		if s.keepsRelayLog {
			f.Settings = withoutRelayLogRecovery(f.Settings)
		}
	}
}

// refresh runs the slow checks of one server and updates s. A value that it cannot read stays as it was. Before it lists the tables, which
// may take long, it calls publish so that the caller can use the results so far.
func (s *surveyResult) refresh(ctx context.Context, cfg Config, publish func()) {
	cfg.Timeout = spareLoginTimeout
	var by *conn.Session // the control account where possible, for the probe account sees no tables
	if cfg.checksLogins() {
		as := cfg
		as.Account = cfg.Control
		by = conn.Open(ctx, as.Login(), conn.ForReading)
		defer by.Close()
		if s.recordLogin(by.Err); conn.ContactOf(by.Err).Missed() { // the other accounts would only wait as long
			return
		}
		checkControlAccount(ctx, by, &s.denied.Control)
		checkReplicaAccount(ctx, by, cfg.Replication.Account, &s.denied.Replication)
	}
	fallback := by == nil || by.Err != nil || s.denied.Control != ""
	if fallback || s.refused != "" || !s.probeDue.IsZero() && time.Now().After(s.probeDue) {
		own := conn.Open(ctx, cfg.Login(), conn.ForReading)
		defer own.Close()
		recordDenial(&s.refused, own.Err)
		if s.probeDue = (time.Time{}); fallback {
			by = own
		}
	}
	if s.probeDue.IsZero() {
		s.probeDue = time.Now().Add(surveyRarely)
	}
	by.Login.Timeout = neverHeard // a statement that hangs stays at the server: one is enough
	_ = by.Do(ctx, "survey", func(ctx context.Context, cn *sql.Conn) error {
		if cfg.checksLogins() {
			_, _ = cn.ExecContext(ctx, conn.QuietSQL) // doctor names the missing privilege
			by.Expect(bootSQL, variables.ComparedSQL, lacksDropInSQL, corruptionSQL, databasesSQL)
			if boot, err := queryBootValues(ctx, cn); err == nil {
				s.bootsOpen, s.bootsArmed, s.keepsRelayLog = boot.startsWritable(), boot.startsAsAcker(), boot.keepsRelayLog()
			}
			s.readVariables(ctx, cn)
			_ = cn.QueryRowContext(ctx, lacksDropInSQL).Scan(&s.lacksDropIn) // else it stays as it was
			s.readCorruption(ctx, cn)
		}
		if err := s.readDatabases(ctx, cn); err != nil {
			return err
		}
		if !fallback {
			_ = s.readLogins(ctx, cn)
		}
		if time.Now().Before(s.tablesDue) || fallback && cfg.checksLogins() {
			return nil
		}
		publish()
		return s.readNonInnoDBTables(ctx, cn)
	})
}

// recordLogin counts the logins in a row that failed for another reason than the account, offline mode or max_connections. Facts tell of
// those by themselves.
func (s *surveyResult) recordLogin(err error) {
	if err == nil || conn.Denied(err) || conn.ContactOf(err) == topology.Offline || isTooManyConnections(err) {
		s.failedLogins = 0
		return
	}
	s.noLogin, s.failedLogins = cause.Plain(err).Error(), s.failedLogins+1
}

// lacksDropInSQL is true if mysqld lacks a mark that deploy/mysqld-stop.conf leaves within seconds of a start. 8.0. Privilege: SELECT on
// performance_schema.
const lacksDropInSQL = `SELECT (SELECT COUNT(*) FROM performance_schema.setup_actors
  WHERE USER IN ('` + conn.MarkStop + `', '` + conn.MarkHandOver + `')) < 2
 AND (SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Uptime') > 60`

// readVariables reads the variables that the servers of a chain must agree on.
func (s *surveyResult) readVariables(ctx context.Context, cn *sql.Conn) {
	if all, err := variables.Compared(ctx, cn); err == nil {
		s.variables = all
	}
}

// readDatabases reads the database names and, once after each server start, the binary log filters.
func (s *surveyResult) readDatabases(ctx context.Context, cn *sql.Conn) error {
	databases, err := conn.Column[string](ctx, cn, databasesSQL)
	if err != nil {
		return err
	}
	s.databases = databases
	if !s.complete || !s.unloggedKnown {
		unlogged, err := queryBinlogFilters(ctx, cn)
		if err != nil && !conn.Denied(err) {
			return err
		}
		s.unlogged, s.unloggedKnown, s.complete = unlogged, err == nil, true
	}
	return nil
}

// readNonInnoDBTables lists the tables that CLONE would leave empty. It then backs off for a thousand times as long as the query took, so
// that a server with very many tables is seldom asked.
func (s *surveyResult) readNonInnoDBTables(ctx context.Context, cn *sql.Conn) error {
	began := time.Now()
	tables, err := conn.Column[string](ctx, cn, foreignTablesSQL)
	s.tablesDue = time.Now().Add(min(1000*time.Since(began), surveyRarely))
	if err == nil {
		s.foreignTables = tables
	}
	return err
}
