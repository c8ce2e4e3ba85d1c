package mysql

import (
	"context"
	"database/sql"
	"maps"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// BootValues holds, by name, the variables from which a server's settings after its next restart are predicted. Semi-sync variables appear
// under their new names (source, replica).
type BootValues map[string]BootValue

// BootValue is one variable's current value, the source of that value, and its persisted value.
type BootValue struct {
	Source    string // VARIABLE_SOURCE, such as COMPILED, GLOBAL, DYNAMIC
	Now       string // the current value
	Persisted string // the value from SET PERSIST; empty if there is none
}

// queryBootValues reads the variables that predict the server's settings after its next restart.
func queryBootValues(ctx context.Context, cn *sql.Conn) (BootValues, error) {
	out := BootValues{}
	var name string
	var b BootValue
	var persisted sql.NullString
	err := conn.EachRow(ctx, cn, bootSQL, []any{&name, &b.Source, &b.Now, &persisted}, func() {
		b.Persisted = persisted.String
		out[conn.NewSemiSyncNames(name)] = b
	})
	return out, err
}

// Next returns the variable's value after the next restart, or "" if that is not certain.
func (v BootValues) Next(name string) string {
	switch b := v[name]; {
	case b.Persisted != "":
		return b.Persisted
	case b.Source == "DYNAMIC", b.Source == "PERSISTED": // either hides my.cnf
		return ""
	case name == "super_read_only" && b.Now == "OFF" && v["read_only"].Source == "DYNAMIC" && b.Source != "COMPILED":
		return "" // setting read_only OFF takes super_read_only along without changing its source
	default:
		return b.Now
	}
}

// startsWritable reports whether super_read_only is certain to be OFF after the server's next restart.
func (v BootValues) startsWritable() bool { return v.Next("super_read_only") == "OFF" }

// keepsRelayLog reports whether relay_log_recovery = OFF is persisted. That variable acts only at a start, so the running value means
// nothing then.
func (v BootValues) keepsRelayLog() bool { return v[relayLogRecovery].Persisted == "OFF" }

const relayLogRecovery = "relay_log_recovery"

// withoutRelayLogRecovery returns the settings with relay_log_recovery = OFF. It does not change its argument.
func withoutRelayLogRecovery(settings map[string]string) map[string]string {
	if settings[relayLogRecovery] == "ON" {
		settings = maps.Clone(settings)
		settings[relayLogRecovery] = "OFF"
	}
	return settings
}

// startsAsAcker reports whether the server will have replica semi-sync on after its next restart.
func (v BootValues) startsAsAcker() bool { return v.Next("rpl_semi_sync_replica_enabled") == "ON" }
