package conn

import (
	"maps"
	"slices"
	"strings"
)

// SessionSettings returns a copy of the session variables (name to SQL value) that failoverd sets to override globals and init_connect.
func SessionSettings() map[string]string { return maps.Clone(sessionSettings) }

// sessionSettings maps each session variable that failoverd relies on to its value in SQL.
var sessionSettings = map[string]string{
	// With 0 the first status probe would begin a transaction that never ends. In it neither super_read_only (error 1192) nor
	// gtid_next can be set.
	"autocommit":            "1",
	"completion_type":       "'NO_CHAIN'", // else COMMIT begins a transaction, or ends the session
	"transaction_isolation": "'REPEATABLE-READ'",
	"transaction_read_only": "0",
	"sql_mode":              "''", // sqltext.String and the statements are written for it
	"time_zone":             "'+00:00'",
	"sql_select_limit":      "18446744073709551615", // DEFAULT would be the global value
	"sql_big_selects":       "1",                    // else max_join_size refuses joins
	"sql_safe_updates":      "0",
	"max_execution_time":    "0",
	// A server with character-set-client-handshake=OFF ignores the driver's character set.
	"character_set_client":  "utf8mb4",
	"character_set_results": "utf8mb4",
	"collation_connection":  "utf8mb4_general_ci",
	// Otherwise information_schema caches row counts for a day, and may show a table as empty.
	"information_schema_stats_expiry": "0",
	// Otherwise a query of information_schema.TABLES can compute the statistics of every table.
	"optimizer_switch": "'derived_merge=on'",
	// The pool's sessions are idle between operations: a new session costs time and a confirmation by the majority of watchers.
	"wait_timeout":      "28800",
	"net_read_timeout":  "30",
	"net_write_timeout": "60",
}

// defaultParams is the driver's Config.Params for every Login. It limits lock waits and query time, so that abandoned statements end soon.
var defaultParams = Params("50")

// Params returns the driver's Config.Params: SessionSettings plus time limits. lockWait is innodb_lock_wait_timeout, in seconds.
// All assignments are joined into one map entry, which is cheaper when the driver copies the map for each connection.
func Params(lockWait string) map[string]string {
	all := SessionSettings()
	all["lock_wait_timeout"] = "1"
	all["innodb_lock_wait_timeout"] = lockWait
	all["max_execution_time"] = "2000"
	all["wait_timeout"] = "31536000" // some only stand by, for as long as all is well
	names := slices.Sorted(maps.Keys(all))
	var rest strings.Builder
	rest.WriteString(all[names[0]])
	for _, name := range names[1:] {
		rest.WriteString(", " + name + " = " + all[name])
	}
	return map[string]string{names[0]: rest.String()}
}

// QuietPrivilege lets an account keep its statements out of the slow log.
const QuietPrivilege = "SESSION_VARIABLES_ADMIN"

// QuietSQL does so for a session, also with log_queries_not_using_indexes. It fails for an account without QuietPrivilege.
const QuietSQL = "SET SESSION min_examined_row_limit = 4294967295"

// HoldLinksSQL keeps the links that a clone brings from starting with the server. ReleaseLinksSQL undoes that for the next start.
const (
	HoldLinksSQL    = "SET PERSIST_ONLY skip_replica_start = ON"
	ReleaseLinksSQL = "RESET PERSIST IF EXISTS skip_replica_start"
)
