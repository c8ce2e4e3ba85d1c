package mysql

import (
	"context"
	"database/sql"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
)

// Inspection is one reading of a server for "failoverd doctor": its status, and the results of the slower checks (see Survey).
type Inspection struct {
	Facts topology.Facts
	Boot  BootValues // the variables that predict the settings after the next restart
	// FiltersKnown is true if the account may read binlog_do_db and binlog_ignore_db. TablesKnown is true if the tables were listed.
	FiltersKnown, TablesKnown bool
	// PreparedXA are the XIDs of the prepared XA transactions. PreparedXAKnown is true if the account may list them.
	PreparedXA      []string
	PreparedXAKnown bool
	// Late is true if something is unknown because the server did not answer in time.
	Late bool
}

// Inspect reads a server's status, and its variables after the next restart. cn is the connection of session s. next lists queries that the
// caller runs later; they are prefetched in the same round trip.
func Inspect(ctx context.Context, s *conn.Session, cn *sql.Conn, next ...string) (i Inspection, err error) {
	s.Expect(append([]string{factsByName, bootSQL}, next...)...)
	if i.Facts, err = ReadFacts(ctx, cn); err != nil {
		return i, err
	}
	if i.Boot, err = queryBootValues(ctx, cn); i.Boot.keepsRelayLog() {
		i.Facts.Settings = withoutRelayLogRecovery(i.Facts.Settings)
	}
	return i, err
}

// Survey adds to i the server's variables, databases, non-InnoDB tables, accounts and prepared XA transactions. It may wait for a lock,
// so call it last. What it cannot read stays unknown. cn is the connection of session s.
func (i *Inspection) Survey(ctx context.Context, s *conn.Session, cn *sql.Conn) {
	s.Expect(variables.ComparedSQL, databasesSQL, logStatusSQL, foreignTablesSQL, recoverXASQL, accountsSQL, accountsPositionSQL,
		logWrittenSQL)
	var found surveyResult
	found.readVariables(ctx, cn)
	read := func(err error) bool {
		i.Late = i.Late || conn.Late(err)
		return err == nil
	}
	i.TablesKnown = read(found.readDatabases(ctx, cn)) && read(found.readNonInnoDBTables(ctx, cn))
	prepared, err := preparedXA(ctx, cn)
	i.PreparedXA, i.PreparedXAKnown = prepared, read(err)
	read(found.readLogins(ctx, cn))
	found.addTo(&i.Facts)
	var written sql.NullInt64
	err = cn.QueryRowContext(ctx, logWrittenSQL).Scan(&written, new(int))
	i.Facts.LogUncounted = err == nil && written.Int64 == 0 || conn.ErrorNumber(err) == conn.CodeTableDenied
	i.FiltersKnown, i.Facts.BootsOpen, i.Facts.BootsArmed = found.unloggedKnown, i.Boot.startsWritable(), i.Boot.startsAsAcker()
}

// CheckHeartbeatAccess returns an error if the account could not write to the heartbeat table. It writes nothing.
func CheckHeartbeatAccess(ctx context.Context, login conn.Login) error {
	return conn.WithSession(ctx, login, "heartbeat", func(ctx context.Context, cn *sql.Conn) error {
		_, err := cn.ExecContext(ctx, explainBeatSQL, "doctor")
		if conn.ErrorNumber(err) == conn.CodeReadOnly { // which says nothing of the table
			var rows int
			return cn.QueryRowContext(ctx, heartbeatsSQL).Scan(&rows)
		}
		return err
	})
}
