package replace

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// This file is about the replicas of a server in use. Their filters judge a row by its table, and a statement by its default database and
// the first of its tables that a rule matches (MySQL manual, "How Servers Evaluate Replication Filtering Rules"). So a work table is in
// the database of its table and begins with its name, and each statement is about one table and runs after a USE of its database.
// For a filter that lists the table itself, see own_plan.go.

// chainFacts are what a partial restore must know for the sake of the server's replicas.
type chainFacts struct {
	replicas int  // how many are connected
	inPlace  bool // one of them lists the tables in replicate-do-table, as the operator says
	logsRows bool // binlog_format is ROW
	// otherSettings are the source's settings that the sessions may not take over, and that this server does not have.
	otherSettings []string
}

func (l *Live) readChainFacts(ctx context.Context, cn *sql.Conn) (f chainFacts, err error) {
	if f.replicas, err = load.CountReplicas(ctx, cn); err != nil {
		return f, err
	}
	f.inPlace = l.opts.InPlace
	if f.logsRows, err = conn.Value[bool](ctx, cn, logsRowsSQL); err != nil {
		return f, err
	}
	own := map[string]string{}
	var name, value string
	if err := conn.EachRow(ctx, cn, sessionValuesSQL, []any{&name, &value}, func() { own[name] = value }); err != nil {
		return f, err
	}
	for _, v := range variables.All {
		was, recorded := l.server.Job().Schema.Settings[v.Name]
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
		return t.HasExpressions() || slices.ContainsFunc(p.restored[t.ID()].Items, sqltext.IsFulltext)
	}
	if other := p.live.chain.otherSettings; len(other) > 0 && slices.ContainsFunc(p.job.Schema.Tables, computes) {
		p.note("generated columns, checks and full-text keys are computed with this server's settings, as at its replicas: "+
			strings.Join(other, ", "), "")
	}
}

// use sets the session's default database.
func use(ctx context.Context, cn *sql.Conn, database string) error {
	return conn.Exec(ctx, cn, fmt.Sprintf(useSQL, sqltext.Identifier(database)))
}

// inWorkDatabase runs do in a session whose default database is that of a table's work table. If one of the server's settings may have
// refused the table, the error says how to change it.
func (l *Live) inWorkDatabase(ctx context.Context, t snapshot.Table, do func(cn *sql.Conn) error) error {
	return l.namedSession(ctx, func(cn *sql.Conn) error {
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
