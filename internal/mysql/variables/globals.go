package variables

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// Server is a MySQL session, or a pool of sessions, whose account has SYSTEM_VARIABLES_ADMIN.
type Server interface {
	conn.Querier
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

const (
	// ValueSQL selects a value from performance_schema.global_variables. It reads init_connect directly, because that table truncates values
	// at 1,024 characters.
	ValueSQL = `IF(VARIABLE_NAME = 'init_connect', @@GLOBAL.init_connect, VARIABLE_VALUE)`
	// GlobalsSQL reads the name and value of each global variable.
	GlobalsSQL   = `SELECT LOWER(VARIABLE_NAME), COALESCE(` + ValueSQL + `, '') FROM performance_schema.global_variables`
	globalSQL    = `SELECT VARIABLE_VALUE FROM performance_schema.global_variables WHERE VARIABLE_NAME = ?`
	setGlobalSQL = `SET GLOBAL %s = %s`

	// restoreStamp is set to its own value after a restore has set others. MySQL notes when, which tells the variables that
	// were put back from those that a person set with SET GLOBAL.
	restoreStamp = "myisam_data_pointer_size"
	stampSQL     = `SET GLOBAL ` + restoreStamp + ` = @@GLOBAL.` + restoreStamp
)

// RecordedSQL reads the name and value of each setting that a backup records: variables, and whether a built-in plugin is on. 8.0.
// Privilege: SELECT on performance_schema.
var RecordedSQL = fmt.Sprintf(`SELECT LOWER(VARIABLE_NAME), COALESCE(%s, '') FROM performance_schema.global_variables
WHERE VARIABLE_NAME IN ('%s')
UNION ALL SELECT PLUGIN_NAME, 'ON' FROM information_schema.PLUGINS
WHERE PLUGIN_NAME = '%s' AND PLUGIN_STATUS = 'ACTIVE' AND PLUGIN_LIBRARY IS NULL`,
	ValueSQL, strings.Join(Names(func(v Variable) bool { return !v.Unrecorded }), "', '"), NativePassword)

// Global reads one global variable, which needs no privilege. The value is empty if the server has no such variable.
func Global(ctx context.Context, server conn.Querier, name string) (value string, err error) {
	if err := conn.EachRow(ctx, server, globalSQL, []any{&value}, func() {}, name); err != nil {
		return "", fmt.Errorf("server variable %s: %w", name, err)
	}
	return value, nil
}

// Globals reads a server's global variables. One that is DISABLED since its start is left out, for it cannot be set.
func Globals(ctx context.Context, server Server) (map[string]string, error) {
	all := map[string]string{}
	var name, value string
	err := conn.EachRow(ctx, server, GlobalsSQL, []any{&name, &value}, func() {
		if value != "DISABLED" {
			all[name] = value
		}
	})
	return all, err
}

// Change sets the wanted global variables until the server restarts. It skips those that the server lacks or that already have the value.
// before holds the old values, even after an error, so that the caller can restore them. refused has a message for each value that the
// server does not know, such as a time zone.
func Change(ctx context.Context, server Server, wanted []Setting) (before []Setting, refused []string, err error) {
	have, err := Globals(ctx, server)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range wanted {
		was, known := have[s.Name]
		if !known || was == s.Value {
			continue
		}
		before = append(before, Setting{s.Name, was})
		if _, err := server.ExecContext(ctx, fmt.Sprintf(setGlobalSQL, s.Name, s.SQL())); slices.Contains(badValue, conn.ErrorNumber(err)) {
			before = before[:len(before)-1]
			refused = append(refused, fmt.Sprintf("%s stays %q, for this server refuses %q: %s", s.Name, was, s.Value, err))
		} else if err != nil {
			return before, refused, fmt.Errorf("set %s: %w", s.Name, err)
		}
	}
	return before, refused, stamp(ctx, server, before)
}

// stamp notes at the server that a restore has set variables, unless changed is empty.
func stamp(ctx context.Context, server Server, changed []Setting) (err error) {
	if len(changed) > 0 {
		_, err = server.ExecContext(ctx, stampSQL)
	}
	return err
}

// badValue lists MySQL's errors for an unknown value: the generic one, and those for an engine, a time zone and a locale.
var badValue = []uint16{1231, 1286, 1298, 1649}

// PutBack sets global variables back to their old values in before. It continues after a failure, and returns all errors.
func PutBack(ctx context.Context, server Server, before []Setting) (all error) {
	for _, s := range slices.Backward(before) {
		if _, err := server.ExecContext(ctx, fmt.Sprintf(setGlobalSQL, s.Name, s.SQL())); err != nil {
			all = errors.Join(all, fmt.Errorf("put %s back to %s: %w", s.Name, s.SQL(), err))
		}
	}
	return errors.Join(all, stamp(ctx, server, before))
}

// KeyringsSQL counts the active keyrings, components and plugins. 8.0.24.
const KeyringsSQL = `SELECT (SELECT COUNT(*) FROM performance_schema.keyring_component_status
  WHERE STATUS_KEY = 'Component_status' AND STATUS_VALUE = 'Active')
 + (SELECT COUNT(*) FROM information_schema.PLUGINS WHERE PLUGIN_TYPE = 'KEYRING' AND PLUGIN_STATUS = 'ACTIVE')`

// HasKeyring reports whether a server can encrypt tables.
func HasKeyring(ctx context.Context, server Server) (bool, error) {
	counts, err := conn.Column[int](ctx, server, KeyringsSQL)
	return err == nil && counts[0] > 0, err
}
