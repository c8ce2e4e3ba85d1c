package load

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// This file is about the replicas of a server in use. Their filters judge a row by its table, and a statement by its default database and
// the first of its tables that a rule matches (MySQL manual, "How Servers Evaluate Replication Filtering Rules"). So a work table is in
// the database of its table and begins with its name, and each statement is about one table and runs after a USE of its database.
// For a filter that lists the table itself, see live_own_plan.go.

// Session variables that a restore may set at a server with replicas. Any other could let the server do what a replica then refuses, or
// does in another way.
var (
	// loggedVariables are written to the binary log with each statement. An applier generates no invisible primary key either, and
	// takes foreign keys to columns that are not unique.
	loggedVariables = []string{"sql_mode", "time_zone", "foreign_key_checks", "lc_time_names", "explicit_defaults_for_timestamp",
		"default_collation_for_utf8mb4", "sql_require_primary_key", "default_table_encryption", "sql_generate_invisible_primary_key",
		"restrict_fk_on_non_standard_key"}
	// clientVariables change only what the session is shown, and how it waits.
	clientVariables = []string{"character_set_results", "show_gipk_in_create_table_and_information_schema", "sql_quote_show_create",
		"show_create_table_verbosity", "information_schema_stats_expiry", "transaction_isolation", "lock_wait_timeout", "max_error_count",
		"net_read_timeout", "net_write_timeout", "wait_timeout"}
)

// maySet reports whether the restore's sessions may set a variable. A partial restore is logged, also on a server that was set up for it.
func (s *Server) maySet(name string) bool {
	return !s.job.Partial || slices.Contains(loggedVariables, name) || slices.Contains(clientVariables, name) ||
		s.opts.PersistSettings && name != "sql_log_bin" && name != "unique_checks"
}

// chainFacts are what a partial restore must know for the sake of the server's replicas.
type chainFacts struct {
	replicas int  // how many are connected
	inPlace  bool // one of them lists the tables in replicate-do-table, as the operator says
	logsRows bool // binlog_format is ROW
	// otherSettings are the source's settings that the sessions may not take over, and that this server does not have.
	otherSettings []string
}

func (s *Server) readChainFacts(ctx context.Context, cn *sql.Conn) (f chainFacts, err error) {
	if f.replicas, err = one[int](ctx, cn, countReplicasSQL); err != nil {
		return f, err
	}
	f.inPlace = s.opts.InPlace
	if f.logsRows, err = one[bool](ctx, cn, logsRowsSQL); err != nil {
		return f, err
	}
	own := map[string]string{}
	var name, value string
	if err := conn.EachRow(ctx, cn, sessionValuesSQL, []any{&name, &value}, func() { own[name] = value }); err != nil {
		return f, err
	}
	for _, v := range variables.All {
		was, recorded := s.job.Schema.Settings[v.Name]
		if now, known := own[v.Name]; v.When&variables.Session != 0 && v.Value == variables.AsAtSource && recorded && known && now != was {
			f.otherSettings = append(f.otherSettings, fmt.Sprintf("%s is %s and was %s", v.Name, now, was))
		}
	}
	return f, nil
}

// renamedNote warns of a table whose rows are logged only under the name of its work table, and says why. The restore logs in to no
// replica, and the master does not know their filters.
func renamedNote(to snapshot.TableID, why string) snapshot.Note {
	pattern := strings.NewReplacer(`\`, `\\`, "_", `\_`, "%", `\%`).Replace(to.Database+"."+workTablePrefix(to.Name)) + "%"
	return snapshot.Note{Text: fmt.Sprintf("%s is put in place by RENAME TABLE: %s. The replicas' filters are not known here. One that lists "+
		"it in replicate-do-table stops there, unless it has also had replicate-wild-do-table=%s since the restore began", to, why, pattern)}
}

// noteSettings says which of the source's settings the restore does not take over, because the replicas would not.
func (p *planner) noteSettings() {
	computes := func(t snapshot.Table) bool {
		return hasExpressions(t) || slices.ContainsFunc(p.restored[t.ID()].Items, sqltext.IsFulltext)
	}
	if other := p.live.chain.otherSettings; len(other) > 0 && slices.ContainsFunc(p.job.Schema.Tables, computes) {
		p.note("generated columns, checks and full-text keys are computed with this server's settings, as at its replicas: "+
			strings.Join(other, ", "), "")
	}
}

// use sets the session's default database.
func use(ctx context.Context, cn *sql.Conn, database string) error {
	return execf(ctx, cn, useSQL, sqltext.Identifier(database))
}

// inWorkDatabase runs do in a session whose default database is that of a table's work table. If one of the server's settings may have
// refused the table, the error says how to change it.
func (l *Live) inWorkDatabase(ctx context.Context, t snapshot.Table, do func(cn *sql.Conn) error) error {
	return l.server.namedSession(ctx, func(cn *sql.Conn) error {
		if err := use(ctx, cn, l.work[t.ID()].Database); err != nil {
			return err
		}
		const advice = "%w. Replicas would refuse it too: %s at each replica, restart its applier, and then do so here"
		switch err := do(cn); {
		case conn.ErrorNumber(err) == errRowTooLarge || conn.ErrorNumber(err) == errBadOption:
			return fmt.Errorf(advice, err, "run SET GLOBAL innodb_strict_mode = OFF")
		case conn.ErrorNumber(err) == errTableFull && strings.EqualFold(t.Engine, "MEMORY"):
			return fmt.Errorf(advice, err, "raise the global max_heap_table_size")
		default:
			return err
		}
	})
}
