package load

import (
	"context"
	"database/sql"
	"maps"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// prepareGlobals sets the global variables for the load. The first attempt saves the values that a load or a binary log replay changes, so
// that a later attempt can restore them if this one is killed. resumed is true in such a later attempt.
func (s *Server) prepareGlobals(ctx context.Context, cn *sql.Conn, resumed bool) error {
	if s.sealed { // it is ready and closed, but a replay may have been killed
		return s.cleanKilledReplay(ctx, cn)
	}
	wanted := loadGlobals(s.job.Schema.Settings)
	changed := variables.During(variables.Load|variables.Replay|variables.Haste, s.job.Schema.Settings)
	if err := s.allowAdminWrites(ctx, cn); err != nil {
		return err
	}
	if err := s.installComponents(ctx, cn); err != nil {
		return err
	}
	if !resumed {
		if err := exec(ctx, cn, dropHeartbeatSQL); err != nil {
			return err
		}
		if err := s.createStateDB(ctx, cn, changed); err != nil {
			return err
		}
	}
	var err error
	if s.before, err = readSavedGlobals(ctx, cn); err != nil {
		return err
	}
	_, refused, err := variables.Change(ctx, cn, wanted)
	for _, text := range refused {
		s.notify(snapshot.Note{Text: text})
	}
	return err
}

// loadGlobals returns the global variables for the load of a snapshot with these settings.
func loadGlobals(recorded map[string]string) []variables.Setting {
	recorded = maps.Clone(recorded)
	delete(recorded, variables.FilePerTable)
	return variables.During(variables.Load, recorded)
}

// createStateDB creates the database that records this job's progress, and saves there the current values of changed, the global variables
// that the restore will set.
func (s *Server) createStateDB(ctx context.Context, cn *sql.Conn, changed []variables.Setting) error {
	if err := conn.Exec(ctx, cn, makeStateSQL...); err != nil {
		return err
	}
	have, err := variables.Globals(ctx, cn)
	if err != nil {
		return err
	}
	statements := [][]any{{"START TRANSACTION"}}
	for _, v := range changed {
		if value, known := have[v.Name]; known {
			statements = append(statements, []any{addSettingSQL, v.Name, value})
		}
	}
	for _, statement := range append(statements, []any{addJobSQL, s.job.ID}, []any{"COMMIT"}) {
		if err := exec(ctx, cn, statement[0].(string), statement[1:]...); err != nil {
			return err
		}
	}
	return nil
}

// readSavedGlobals returns the global variables as they were before the first attempt, in the order in which to restore them.
func readSavedGlobals(ctx context.Context, cn *sql.Conn) (before []variables.Setting, err error) {
	values := map[string]string{}
	var name, value string
	err = conn.EachRow(ctx, cn, settingsSQL, []any{&name, &value}, func() { values[name] = value })
	for _, v := range slices.Backward(variables.All) {
		if value, known := values[v.Name]; known {
			before = append(before, variables.Setting{Name: v.Name, Value: value})
		}
	}
	return before, err
}

// cleanKilledReplay stops the replication that a killed binary log replay has left, and restores the global variables that the replay had
// set.
func (s *Server) cleanKilledReplay(ctx context.Context, cn *sql.Conn) error {
	links, err := conn.Value[int](ctx, cn, replayLinksSQL)
	if err != nil || links == 0 {
		return err
	}
	if err := exec(ctx, cn, stopReplicaSQL); err != nil {
		return err
	}
	if id, err := variables.Global(ctx, cn, "server_id"); err != nil {
		return err
	} else if id != variables.ReplayServerID && !s.opts.TemporaryLogin {
		s.notify(snapshot.Note{Text: "the server was restarted during the replay, which does not sync each commit. If its machine lost " +
			"power or crashed, rows may be missing: restore into an empty server then"})
	}
	before, err := readSavedGlobals(ctx, cn)
	if err != nil {
		return err
	}
	replayed := variables.During(variables.Replay|variables.Haste, s.job.Schema.Settings)
	s.before = slices.DeleteFunc(before, func(b variables.Setting) bool {
		return !slices.ContainsFunc(replayed, func(r variables.Setting) bool { return r.Name == b.Name })
	})
	return s.resetGlobals(ctx, cn)
}

// resetGlobals restores the global variables that were changed for the load.
func (s *Server) resetGlobals(ctx context.Context, cn *sql.Conn) error {
	_, refused, err := variables.Change(ctx, cn, s.before)
	for _, text := range refused {
		s.addNote(snapshot.Note{Text: text})
	}
	if err == nil {
		s.before = nil
	}
	return err
}
