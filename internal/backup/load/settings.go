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

// checkStartupOptions checks the settings that only a server restart can change, before anything is modified. It refuses a server that
// cannot hold the snapshot, and warns of settings that make the result differ.
func (s *Server) checkStartupOptions(ctx context.Context, cn *sql.Conn) error {
	here, err := variables.Globals(ctx, cn)
	if err != nil {
		return err
	}
	engines, err := conn.Column[string](ctx, cn, enginesSQL)
	if err != nil {
		return err
	}
	disabled := strings.Split(strings.ToLower(strings.ReplaceAll(here["disabled_storage_engines"], " ", "")), ",")
	for _, t := range s.job.Schema.Tables {
		switch engine := strings.ToLower(t.Engine); {
		case engine == "":
		case slices.Contains(disabled, engine):
			return fmt.Errorf("table %s has the engine %s: start the server without it in disabled_storage_engines", t.ID(), t.Engine)
		case !slices.Contains(engines, engine):
			return fmt.Errorf("table %s has the engine %s, which this server lacks: enable or install that engine", t.ID(), t.Engine)
		}
	}
	if skipped := here["replica_skip_errors"]; s.opts.ReplayFollows && skipped != "OFF" && skipped != "" {
		return fmt.Errorf("replica_skip_errors is %s, so a replay could lose rows unnoticed: start the server without it", skipped)
	}
	for _, v := range variables.All {
		want, recorded := s.job.Schema.Settings[v.Name]
		have, known := here[v.Name]
		if v.Effect != "" && recorded && known && have != want && slices.ContainsFunc(s.job.Schema.Tables, definitionHas(v.Concerns)) {
			s.notify(snapshot.Note{Text: fmt.Sprintf("%[1]s is %[2]s here and %[3]s at the source, so that %[4]s: to have it alike, "+
				"start an empty server with %[1]s=%[3]s", v.Name, have, want, v.Effect)})
		}
	}
	return s.checkKeyring(ctx, cn)
}

// definitionHas returns a test for tables whose CREATE TABLE contains text outside quotes.
func definitionHas(text string) func(snapshot.Table) bool {
	return func(t snapshot.Table) bool { return sqltext.IndexUnquoted(t.Create, text) >= 0 }
}

// applyStopwords rebuilds InnoDB's FULLTEXT indexes with the source's own stopword table, which was empty when they were first built.
func (s *Server) applyStopwords(ctx context.Context, cn *sql.Conn) error {
	table := s.job.Schema.Settings[variables.StopwordTable]
	if table == "" {
		return nil
	}
	_, refused, err := variables.Change(ctx, cn, []variables.Setting{{Name: variables.StopwordTable, Value: table}})
	if err != nil || len(refused) > 0 {
		return err // settle notes that it differs
	}
	for _, t := range s.job.Schema.Tables {
		if t.IsInnoDB() && definitionHas("FULLTEXT KEY")(t) {
			if err := execf(ctx, cn, alterSQL, t.ID().Quoted(), rebuildClause); err != nil {
				return fmt.Errorf("table %s: %s: %w", t.ID(), rebuildClause, err)
			}
		}
	}
	return nil
}

// reconcileSettings persists the source's settings if the server was set up for this restore (Options.PersistSettings), and adds a note for
// each that still differs.
func (s *Server) reconcileSettings(ctx context.Context, cn *sql.Conn) error {
	here, err := variables.Globals(ctx, cn)
	if err != nil {
		return err
	}
	persisted := variables.Kept(variables.Persisted, s.job.Schema.Settings)
	if len(s.job.Schema.Databases) == 0 { // the accounts are restored alone: it may need what is left out, and then nobody logs in
		persisted = slices.DeleteFunc(persisted, func(v variables.Setting) bool { return v.Name == variables.InitConnect })
	}
	for _, want := range variables.Kept(variables.Persisted|variables.Noted, s.job.Schema.Settings) {
		have, known := here[want.Name]
		if !known || have == want.Value {
			continue
		}
		note := snapshot.Note{Text: fmt.Sprintf("%s is %q here and %q at the source", want.Name, have, want.Value),
			SQL: fmt.Sprintf(persistSQL, want.Name, want.SQL())}
		if s.opts.PersistSettings && slices.Contains(persisted, want) {
			err := exec(ctx, cn, note.SQL)
			if err == nil {
				if here, err = variables.Globals(ctx, cn); err != nil { // one variable may set another
					return err
				}
				continue
			} else if conn.ErrorNumber(err) == 0 {
				return err
			}
			note.Text += ": " + err.Error()
		}
		s.addNote(note)
	}
	return nil
}
