package mysql

import (
	"context"
	"database/sql"
	"time"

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
	tablesDue, probeDue   time.Time          // when to list the tables, and to test the probe account's login, again
}

// addTo copies the survey's findings into f.
func (s *surveyResult) addTo(f *topology.Facts) {
	f.Unsurveyed, f.Databases, f.ForeignTables = !s.complete, s.databases, s.foreignTables
	f.Refuses, f.Denied = s.refused, s.denied
	if s.complete { // else they are those of before a restart
		f.Unlogged, f.BootsOpen, f.BootsArmed = s.unlogged, s.bootsOpen, s.bootsArmed
		f.Logins, f.Variables = s.logins, s.variables
		addPartial(f, s.unlogged)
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
			by.Expect(bootSQL, variables.ComparedSQL, databasesSQL)
			if boot, err := queryBootValues(ctx, cn); err == nil {
				s.bootsOpen, s.bootsArmed = boot.startsWritable(), boot.startsAsAcker()
			}
			s.readVariables(ctx, cn)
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
