// Package variables says what a backup does with each server variable that changes what a definition, a load, an index or a replay does. A
// snapshot records them, and a restore sets them before the first row and puts them back afterwards. The same list says on which variables
// the servers of a chain must agree. The package must not know snapshots or stores.
package variables

import (
	"regexp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// Variable is a server variable that a restore or a promotion depends on. A server of another version may not have it.
type Variable struct {
	Name string
	// When is the set of restore phases in which the variable is set. It is 0 for a variable that is only kept or compared.
	When Phase
	// Value is the value during those phases. AsAtSource stands for the value that the backup recorded.
	Value string
	// Default is assumed as the backed-up server's value if an older backup did not record the variable.
	Default string
	// Keep is how a newly created server permanently gets the backed-up server's value.
	Keep Keep
	// Effect describes the consequence of a different value, for a variable that can be set only at startup. A restore warns of it before it
	// loads any row, if a table's definition contains the text Concerns.
	Effect, Concerns string
	// Alike is how the servers of a chain must agree on the variable. It is 0 if they may differ, or if another requirement compares them.
	Alike topology.Likeness
	// GlobalOnly is true for a variable with Alike that can be set at run time, but not for one session.
	GlobalOnly bool
	// Unrecorded is true if a snapshot leaves the variable out.
	Unrecorded bool
}

// The values of Variable.Alike.
const (
	results     = topology.Everywhere // it changes what a query returns
	writes      = topology.AtHeirs    // it changes what the application's sessions do at the master
	harmless    = topology.KeepsResults
	limit       = topology.AtLeast
	limitOrNone = topology.AtLeast | topology.ZeroIsMost
	cuts        = topology.AtLeast | topology.CutsResults
	cloned      = topology.ForClone
	fixed       = topology.AtStart
	inData      = results | cloned | fixed
)

// AsAtSource is a placeholder for Variable.Value: the variable is set to its value at the backed-up server.
const AsAtSource = "\x00source"

// Phase is a bit set of the restore phases in which a variable is set.
type Phase int

// The phases of a restore.
const (
	Session Phase = 1 << iota // the sessions that load rows and make definitions
	Load                      // the whole server, while a snapshot is loaded
	Replay                    // the whole server, while the binary log is replayed
	Haste                     // like Replay, but skipped if every commit must be synced to disk
)

// Keep is a bit set of the ways in which a restored server permanently gets a variable's value from the backed-up server.
type Keep int

// The ways to keep a value. At a server that is not new, the restore only reports each Persisted or Noted variable that differs.
const (
	InFile    Keep = 1 << iota // in its my.cnf
	Persisted                  // by SET PERSIST, once the snapshot is loaded
	Noted                      // by the operator, from SQL in the restore's notes: the value could lock out the restore or the watchers
)

// The maximums of max_allowed_packet and of the binary log cache sizes, and the warning for full-text settings that differ.
const (
	largestPacket = "1073741824"
	largestCache  = "18446744073709547520"
	otherWords    = "full-text keys find other words"
)

// All lists the server variables that a restore or a promotion depends on. They are set in this order, and reset in reverse order.
//
// The binary log itself has these for each statement, so a replay needs nothing for them: sql_mode, the character sets and
// collations, auto_increment_increment and _offset, foreign_key_checks, unique_checks, explicit_defaults_for_timestamp,
// default_collation_for_utf8mb4, sql_require_primary_key and default_table_encryption.
var All = []Variable{
	// These refuse what the source may have accepted, under its own or a session's value.
	{Name: "innodb_strict_mode", When: Session | Replay, Value: "OFF", Keep: InFile, Alike: writes},
	{Name: "restrict_fk_on_non_standard_key", When: Session | Replay, Value: "OFF", Keep: InFile, Alike: writes},
	{Name: "log_bin_trust_function_creators", When: Load | Replay, Value: "ON", Keep: InFile, Alike: limit, GlobalOnly: true},
	{Name: "sql_require_primary_key", When: Session, Value: "OFF", Keep: Persisted, Alike: writes},
	{Name: "table_encryption_privilege_check", When: Load | Replay, Value: "OFF"},
	{Name: "max_allowed_packet", When: Load | Replay, Value: largestPacket, Keep: InFile, Alike: limit, GlobalOnly: true},
	{Name: "replica_max_allowed_packet", When: Replay, Value: largestPacket},
	{Name: "max_binlog_cache_size", When: Replay, Value: largestCache, Alike: limit, GlobalOnly: true},
	{Name: "max_binlog_stmt_cache_size", When: Replay, Value: largestCache, Alike: limit, GlobalOnly: true},
	{Name: "parser_max_mem_size", When: Session | Replay, Value: "18446744073709551615", Alike: limit},
	{Name: "max_heap_table_size", When: Session | Replay, Value: "68719476736", Keep: InFile, Alike: limit},
	{Name: "replica_allow_higher_version_source", When: Replay, Value: "ON"},
	{Name: "local_infile", When: Load, Value: "ON", Alike: limit, GlobalOnly: true},
	{Name: "disabled_storage_engines", Alike: writes | fixed | harmless}, // a restore refuses a server that lacks the engine of a table

	// These change what a definition means.
	{Name: "lower_case_table_names", Keep: InFile, Alike: inData},         // a restore refuses a server with another value
	{Name: "sql_mode", Keep: InFile | Persisted, Alike: results},          // see SQLMode
	{Name: "character_set_server", Keep: InFile, Alike: results | cloned}, // never persisted: see topology.Variables.Settable
	{Name: "collation_server", Keep: InFile | Persisted, Alike: results | cloned},
	{Name: "default_collation_for_utf8mb4", When: Session, Value: "utf8mb4_0900_ai_ci", Keep: InFile, Alike: results},
	{Name: "explicit_defaults_for_timestamp", When: Session, Value: "ON", Keep: InFile | Persisted, Alike: writes},
	{Name: "sql_generate_invisible_primary_key", When: Session, Value: "OFF", Keep: InFile, Alike: writes},
	{Name: "default_table_encryption", When: Session, Value: "OFF", Alike: writes}, // not kept: a new server has no keyring
	{Name: "default_storage_engine", When: Replay, Value: AsAtSource, Keep: InFile | Persisted, Alike: writes},
	{Name: "innodb_default_row_format", When: Load | Replay, Value: AsAtSource, Keep: InFile, Alike: writes | harmless,
		GlobalOnly: true},
	// Without it, a table that is altered is given to the system's tablespace by name.
	{Name: FilePerTable, When: Load | Replay, Value: AsAtSource, Default: "ON"},
	{Name: "myisam_data_pointer_size", When: Load | Replay, Value: AsAtSource},
	// Decides the types of a view's columns.
	{Name: "group_concat_max_len", When: Replay, Value: AsAtSource, Keep: InFile | Persisted, Alike: cuts},
	{Name: "innodb_page_size", Keep: InFile, Effect: "other rows and keys are too long", Concerns: "ENGINE=InnoDB",
		Alike: inData | harmless},
	{Name: NativeForeignKeys}, // a requirement asks for ON
	{Name: "enable_cascade_triggers", Keep: Persisted, Alike: writes},

	// These change what generated columns, functional keys and checks compute.
	{Name: "time_zone", When: Replay, Value: AsAtSource, Keep: Persisted, Alike: results}, // a load sets it for each table that computes
	{Name: "system_time_zone"},
	{Name: "lc_time_names", When: Session | Replay, Value: AsAtSource, Default: "en_US", Keep: InFile | Persisted, Alike: results},
	{Name: "default_week_format", When: Session | Replay, Value: AsAtSource, Default: "0", Keep: InFile | Persisted, Alike: results},
	{Name: "div_precision_increment", When: Session | Replay, Value: AsAtSource, Default: "4", Keep: InFile | Persisted, Alike: results},
	{Name: "block_encryption_mode", When: Session | Replay, Value: AsAtSource, Keep: Persisted, Alike: results},
	{Name: "max_points_in_geometry", When: Session | Replay, Value: AsAtSource, Alike: limit},
	{Name: "regexp_time_limit", When: Load | Replay, Value: AsAtSource, Keep: InFile, Alike: limitOrNone, GlobalOnly: true},
	{Name: "regexp_stack_limit", When: Load | Replay, Value: AsAtSource, Keep: InFile, Alike: limit, GlobalOnly: true},

	// These change only what the application's statements return or store.
	{Name: "transaction_isolation", Keep: Persisted, Alike: writes},
	{Name: "auto_increment_increment", Keep: Persisted, Alike: writes},
	{Name: "auto_increment_offset", Keep: Persisted},
	{Name: "sql_auto_is_null", Keep: Persisted, Alike: results},
	{Name: "max_sort_length", Keep: Persisted, Alike: cuts},
	{Name: "cte_max_recursion_depth", Keep: Persisted, Alike: limit},
	{Name: "max_sp_recursion_depth", Keep: Persisted, Alike: limit},
	{Name: "windowing_use_high_precision", Keep: Persisted, Alike: results},
	{Name: "ft_boolean_syntax", Keep: Persisted, Alike: results, GlobalOnly: true},
	{Name: "autocommit", Keep: Persisted, Alike: writes},
	{Name: "completion_type", Keep: Persisted, Alike: writes},
	{Name: "xa_detach_on_prepare", Keep: Persisted, Alike: writes},
	{Name: "sql_safe_updates", Keep: Persisted, Alike: writes},
	{Name: "updatable_views_with_limit", Keep: Persisted, Alike: writes},
	{Name: "sql_select_limit", Keep: Persisted, Alike: writes}, // no limit: a larger one gives other results
	{Name: "max_join_size", Keep: Persisted, Alike: limit},     // also sets the next one
	{Name: "sql_big_selects", Keep: Persisted},
	{Name: "max_execution_time", Keep: Persisted, Alike: limitOrNone},
	{Name: "default_tmp_storage_engine", Keep: Persisted, Alike: writes},
	{Name: "transaction_read_only", Keep: Noted}, // it may be on only because the source was a replica
	{Name: "innodb_rollback_on_timeout", Keep: InFile, Effect: "a lock wait timeout rolls back more or less", Concerns: "ENGINE=InnoDB",
		Alike: writes | fixed},
	{Name: "innodb_autoinc_lock_mode", Keep: InFile, Effect: "inserts get other ids", Concerns: " AUTO_INCREMENT", Alike: writes | fixed},
	{Name: "ft_query_expansion_limit", Keep: InFile, Effect: "query expansion finds other rows", Concerns: "FULLTEXT KEY",
		Alike: results | fixed},

	// These change which words a full-text key holds.
	{Name: "innodb_ft_enable_stopword", When: Session | Replay, Value: AsAtSource, Keep: Persisted, Alike: results},
	// A load sets it once that table has its rows.
	{Name: StopwordTable, When: Replay, Value: AsAtSource, Keep: Persisted, Alike: results, GlobalOnly: true},
	{Name: "innodb_ft_min_token_size", Keep: InFile, Effect: otherWords, Concerns: "FULLTEXT KEY", Alike: results | fixed},
	{Name: "innodb_ft_max_token_size", Keep: InFile, Effect: otherWords, Concerns: "FULLTEXT KEY", Alike: results | fixed},
	{Name: "ngram_token_size", Keep: InFile, Effect: otherWords, Concerns: "FULLTEXT KEY", Alike: results | fixed},
	{Name: "ft_min_word_len", Keep: InFile, Effect: otherWords, Concerns: "FULLTEXT KEY", Alike: results | fixed},
	{Name: "ft_max_word_len", Keep: InFile, Effect: otherWords, Concerns: "FULLTEXT KEY", Alike: results | fixed},
	{Name: "ft_stopword_file", Effect: otherWords, Concerns: "FULLTEXT KEY"}, // not kept: the file is on the source's machine

	// These change what accounts are accepted, or may do.
	// A restore refuses a server without it, for it cannot be put back.
	{Name: "partial_revokes", Keep: InFile | Persisted, Alike: writes, GlobalOnly: true},
	{Name: "mandatory_roles", When: Load, Value: "", Keep: Persisted, Alike: writes, GlobalOnly: true}, // such a role cannot be dropped
	{Name: "activate_all_roles_on_login", Keep: Persisted, Alike: writes, GlobalOnly: true},
	{Name: "activate_mandatory_roles", Keep: Persisted, Alike: writes, GlobalOnly: true},
	{Name: "automatic_sp_privileges", When: Replay, Value: AsAtSource, Keep: InFile, Alike: writes, GlobalOnly: true},
	{Name: "authentication_policy", When: Load | Replay, Value: AsAtSource, Keep: Persisted},
	{Name: "default_authentication_plugin", Keep: InFile, Alike: writes | fixed | harmless},
	{Name: NativePassword, Keep: InFile},
	{Name: "skip_name_resolve", Keep: InFile}, // with it, accounts that were made for host names cannot log in
	{Name: "check_proxy_users", Keep: Persisted, Alike: writes, GlobalOnly: true},
	{Name: "mysql_native_password_proxy_users", Keep: Persisted, Alike: writes},
	{Name: "sha256_password_proxy_users", Keep: Persisted, Alike: writes, GlobalOnly: true},
	{Name: "caching_sha2_password_proxy_users", Keep: Persisted},
	{Name: InitConnect, Keep: Persisted, Alike: writes, GlobalOnly: true}, // the restore's account has CONNECTION_ADMIN, and does not run it
	{Name: "require_secure_transport", Keep: Persisted},                   // the restore's sessions use TLS, which a new server offers
	{Name: "max_user_connections", Keep: Noted, Alike: limitOrNone, GlobalOnly: true},
	{Name: "caching_sha2_password_storage_format", Keep: Noted},
	{Name: "caching_sha2_password_enforce_storage_format", Keep: Noted},
	{Name: "disconnect_on_expired_password", Keep: InFile, Alike: writes | fixed},
	{Name: "default_password_lifetime", Keep: Persisted, Alike: writes, GlobalOnly: true},
	{Name: "password_history", When: Load | Replay, Value: "0", Keep: InFile},
	{Name: "password_reuse_interval", When: Load | Replay, Value: "0", Keep: InFile},
	{Name: "password_require_current", When: Load | Replay, Value: "OFF", Keep: InFile},
	// A policy refuses accounts without a password. Its plugin writes _ for the dot. The length is at least the sum of the counts.
	{Name: "validate_password.policy", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},
	{Name: "validate_password.special_char_count", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},
	{Name: "validate_password.number_count", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},
	{Name: "validate_password.mixed_case_count", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},
	{Name: "validate_password.length", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},
	{Name: "validate_password_policy", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},
	{Name: "validate_password_special_char_count", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},
	{Name: "validate_password_number_count", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},
	{Name: "validate_password_mixed_case_count", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},
	{Name: "validate_password_length", When: Load | Replay, Value: "0", Keep: Persisted, Alike: writes | harmless},

	// These change what a replica applies, and whether anything else writes meanwhile.
	{Name: "event_scheduler", When: Load | Replay, Value: "OFF", Keep: InFile},
	{Name: "replica_exec_mode", When: Replay, Value: "STRICT"},
	{Name: "replica_type_conversions", When: Replay, Value: AsAtSource},
	{Name: "replica_preserve_commit_order", When: Replay, Value: "ON"}, // a replay that stops has all before that, and nothing after
	{Name: "replica_compressed_protocol", When: Replay, Value: "OFF"},
	{Name: "init_replica", When: Replay, Value: ""},
	// A replica skips what came from its own number, as the log of the master that it replaces may say.
	{Name: "server_id", When: Replay, Value: ReplayServerID},
	// The replica waits for a slow store. The replay itself notices when nothing comes.
	{Name: "replica_net_timeout", When: Replay, Value: "86400"},

	// These change the speed. With 2, a crash of mysqld alone loses no commit that its binary log has.
	{Name: "innodb_flush_log_at_trx_commit", When: Load | Haste, Value: "2"},
	{Name: "sync_binlog", When: Haste, Value: "0"},
	{Name: "sync_relay_log", When: Replay, Value: "0"},
	{Name: "sync_source_info", When: Replay, Value: "0"},
	{Name: "binlog_group_commit_sync_delay", When: Replay, Value: "0"},
	{Name: "replica_parallel_workers", When: Haste, Value: "4"}, // or more, by the server's processors and disk

	// Only the servers of a chain are compared in these.
	{Name: "character_set_filesystem", Unrecorded: true, Alike: results | cloned},
	{Name: dataFilePath, Unrecorded: true, Alike: inData | harmless},
	{Name: "foreign_key_checks", Unrecorded: true, Alike: limit}, // OFF is for emergencies, and is not to be spread
	{Name: "unique_checks", Unrecorded: true, Alike: limit},
	{Name: "binlog_row_image", Unrecorded: true, Alike: writes | harmless},
	{Name: "show_gipk_in_create_table_and_information_schema", Unrecorded: true, Alike: writes},
	{Name: "max_connections", Unrecorded: true, Alike: limit, GlobalOnly: true},
	{Name: "max_prepared_stmt_count", Unrecorded: true, Alike: limit, GlobalOnly: true},
	{Name: "connection_memory_limit", Unrecorded: true, Alike: limit},
	{Name: "wait_timeout", Unrecorded: true, Alike: limit},
	{Name: "interactive_timeout", Unrecorded: true, Alike: limit},
	{Name: "net_read_timeout", Unrecorded: true, Alike: limit},
	{Name: "net_write_timeout", Unrecorded: true, Alike: limit},
	{Name: "lock_wait_timeout", Unrecorded: true, Alike: limit},
	{Name: "innodb_lock_wait_timeout", Unrecorded: true, Alike: limit},

	{Name: "version"},
}

const (
	// StopwordTable names the table of the words that InnoDB's full-text keys leave out.
	StopwordTable = "innodb_ft_server_stopword_table"
	// InitConnect holds the statements that each login runs. If they fail, so does the login.
	InitConnect = "init_connect"
	// ReplayServerID is the server_id of a server during a replay.
	ReplayServerID = "4294967293"
	// NativePassword names a startup option, not a variable. A backup records it as ON if that plugin is active.
	NativePassword = "mysql_native_password"
	// FilePerTable is ON during a load, where each definition names any other place of its table. A logged statement does not.
	FilePerTable = "innodb_file_per_table"
	// NativeForeignKeys lets InnoDB enforce foreign keys, as it always does before MySQL 9.6.
	NativeForeignKeys = "innodb_native_foreign_keys"

	dataFilePath = "innodb_data_file_path"
)

// Setting is a value of a variable, as performance_schema shows it.
type Setting struct{ Name, Value string }

// During returns the settings for the given phases of a restore. source holds the variables that the backup recorded.
func During(phases Phase, source map[string]string) (all []Setting) {
	for _, v := range All {
		value, known := v.Value, true
		if value == AsAtSource {
			if value, known = source[v.Name]; !known {
				value, known = v.Default, v.Default != ""
			}
		}
		if v.When&phases != 0 && known {
			all = append(all, Setting{v.Name, value})
		}
	}
	return all
}

// Kept returns the settings in source, a backup's variables, that a restored server keeps in the given way.
func Kept(way Keep, source map[string]string) (all []Setting) {
	for _, v := range All {
		if value, known := source[v.Name]; known && v.Keep&way != 0 {
			all = append(all, Setting{v.Name, value})
		}
	}
	return all
}

// FiresCascadeTriggers reports whether cascades fire triggers at a server with these variables. NativeForeignKeys would silently end that.
func FiresCascadeTriggers(all map[string]string) bool {
	return all["enable_cascade_triggers"] == "ON" && all[NativeForeignKeys] == "OFF"
}

// Names returns the names of the variables for which the filter such returns true.
func Names(such func(Variable) bool) (names []string) {
	for _, v := range All {
		if such(v) {
			names = append(names, v.Name)
		}
	}
	return names
}

// SQLMode returns mode plus the flags of the backed-up server's sql_mode that affect the result of expressions. source holds that server's
// variables.
func SQLMode(mode string, source map[string]string) string {
	for _, flag := range []string{"NO_UNSIGNED_SUBTRACTION", "TIME_TRUNCATE_FRACTIONAL"} {
		if slices.Contains(strings.Split(source["sql_mode"], ","), flag) {
			mode += "," + flag
		}
	}
	return mode
}

var number = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?$`)

// SQL returns the value as a literal for a SET statement.
func (s Setting) SQL() string {
	switch {
	case number.MatchString(s.Value):
		return s.Value
	case s.Name == StopwordTable && s.Value == "":
		return "NULL"
	}
	return sqltext.String(s.Value)
}
