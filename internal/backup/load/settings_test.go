package load

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// settled are definitions and rows that another server's settings would refuse or change.
var settled = []string{
	"CREATE DATABASE d CHARACTER SET latin1", "USE d",
	"SET sql_mode = ''",
	// without a key
	"CREATE TABLE dates (day DATE NOT NULL DEFAULT '0000-00-00', at DATETIME DEFAULT '2026-00-00', word CHAR(9) DEFAULT \"a 'b' \\\\ c\")",
	"INSERT INTO dates VALUES (DEFAULT, DEFAULT, DEFAULT), ('2026-02-00', '0000-00-00 00:00:00', 'x  ')",
	"CREATE TABLE stamps (id INT PRIMARY KEY, first TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP, plain TIMESTAMP NULL, word TEXT, " +
		"kind ENUM('a', 'b') NOT NULL)",
	"INSERT INTO stamps VALUES (1, '2026-12-17 20:00:00', NULL, 'ä', 'a'), (2, '2026-03-29 02:30:00', '2026-12-17 20:00:00', 'two', 'none')",
	"CREATE TABLE computed (id INT AUTO_INCREMENT PRIMARY KEY, n INT, at TIMESTAMP NOT NULL, day DATE AS (DATE(at)) STORED, " +
		"month VARCHAR(20) AS (DATE_FORMAT(at, '%M')) STORED, week INT AS (WEEK(at)) STORED, part VARCHAR(40) AS (n / 7) STORED)",
	"SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'",
	"INSERT INTO computed (id, n, at) VALUES (0, 1, '2026-01-02 23:30:00'), (3, 2, '2026-07-01 00:30:00')", "SET sql_mode = ''",
	"SET innodb_strict_mode = OFF", "CREATE TABLE odd_format (id INT PRIMARY KEY, v INT) ROW_FORMAT = FIXED", "SET innodb_strict_mode = ON",
	"CREATE TABLE plain (id INT PRIMARY KEY) ENGINE = MyISAM", "INSERT INTO plain VALUES (1)",
	"CREATE TABLE parent (id INT PRIMARY KEY, code INT NOT NULL, UNIQUE KEY (code))",
	"CREATE TABLE child (code INT, FOREIGN KEY (code) REFERENCES parent (code))", "INSERT INTO parent VALUES (1, 1)",
	"INSERT INTO child VALUES (1)",
	"CREATE VIEW joined AS SELECT CONCAT(\"a\", word) AS w, 1 || 0 AS either FROM stamps",
	"CREATE FUNCTION twice (n INT) RETURNS INT DETERMINISTIC RETURN n || 0",
	"SET sql_mode = 'ANSI_QUOTES,PIPES_AS_CONCAT,NO_BACKSLASH_ESCAPES'", `CREATE PROCEDURE ansi () SELECT '\' || "word" FROM "stamps"`,
	"SET sql_mode = ''",
	"CREATE TRIGGER tidy BEFORE INSERT ON stamps FOR EACH ROW SET NEW.word = \"x\"",
	"CREATE EVENT later ON SCHEDULE EVERY 1 DAY STARTS '2036-01-01 00:00:00' DO SELECT \"x\"",
	"CREATE USER old IDENTIFIED BY 'simple'", "GRANT SELECT ON d.* TO old",
}

// TestRestoredDataDoesNotDependOnTargetSettings restores into a server that is otherwise set in one
// way after the other, as its owner may have it.
func TestRestoredDataDoesNotDependOnTargetSettings(t *testing.T) {
	source, target := loadtest.Servers(t)
	conn, err := source.DB().Conn(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	for _, statement := range settled {
		require.NoError(t, exec(t.Context(), conn, statement), statement)
	}
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, wanted := loadtest.TakeSnapshot(t, source, store, codec)

	for name, settings := range map[string]map[string]string{
		"strict and in ANSI's quotes": {"sql_mode": "ANSI,TRADITIONAL,NO_BACKSLASH_ESCAPES,NO_UNSIGNED_SUBTRACTION,PAD_CHAR_TO_FULL_LENGTH"},
		"another time zone and language": {"time_zone": "+05:30", "lc_time_names": "de_DE", "default_week_format": "3",
			"div_precision_increment": "9"},
		"tables need a key": {"sql_require_primary_key": "ON"},
		"tables get a key":  {"sql_generate_invisible_primary_key": "ON"},
		"another character set": {"character_set_server": "utf16", "collation_server": "utf16_bin", "character_set_client": "latin1",
			"collation_connection": "latin1_bin", "character_set_database": "koi8r"},
		"timestamps of old": {"explicit_defaults_for_timestamp": "OFF"},
		"another engine and format": {"default_storage_engine": "MyISAM", "innodb_default_row_format": "redundant",
			"innodb_strict_mode": "ON", "innodb_file_per_table": "OFF"},
		"encrypted unless told": {"default_table_encryption": "ON", "table_encryption_privilege_check": "ON"},
		"clients are kept short": {"autocommit": "OFF", "completion_type": "RELEASE", "transaction_read_only": "ON",
			"sql_safe_updates": "ON", "sql_select_limit": "0", "max_join_size": "1", "max_execution_time": "1", "lock_wait_timeout": "1",
			"group_concat_max_len": "4", "max_allowed_packet": "16384"},
		"passwords have rules": {"default_password_lifetime": "1", "password_history": "9", "password_reuse_interval": "9",
			"password_require_current": "ON"},
	} {
		t.Run(name, func(t *testing.T) {
			before := globals(t, target, settings)
			t.Cleanup(func() { setAll(t, target, before) })
			setAll(t, target, settings)
			set := globals(t, target, settings)
			into := newTarget(t, target, Options{Workers: 2})
			report, err := restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: m, Target: into, Workers: 2})
			require.NoError(t, err)
			for _, note := range report.Notes {
				assert.False(t, note.Differs, note.Text)
			}
			assert.Equal(t, set, globals(t, target, settings), "the owner's settings are back")
			setAll(t, target, before)
			copied, got := loadtest.TakeSnapshot(t, target, store, codec)
			assert.Empty(t, restore.CompareSchemas(wanted, got))
			for i, table := range m.Tables {
				assert.Equal(t, table.Sum.String(), copied.Tables[i].Sum.String(), table.TableID.String())
			}
			for _, table := range wanted.Tables {
				assert.Equal(t, loadtest.Checksum(t, source, table.ID().Quoted()), loadtest.Checksum(t, target, table.ID().Quoted()),
					"%s, computed columns included", table.ID())
			}
			loadtest.Empty(t, target)
		})
	}
}

// globals are the values of the variables that settings has.
func globals(t *testing.T, s *testenv.Server, settings map[string]string) map[string]string {
	t.Helper()
	values := map[string]string{}
	for name := range settings {
		values[name] = loadtest.Words(t, s, "SELECT /*+ MAX_EXECUTION_TIME(60000) */ VARIABLE_VALUE FROM performance_schema.global_variables "+
			"WHERE VARIABLE_NAME = '"+name+"' LIMIT 1")[0]
	}
	return values
}

// setAll sets global variables, as sessions have them that begin afterwards.
func setAll(t *testing.T, s *testenv.Server, settings map[string]string) {
	t.Helper()
	var all []string
	for name, value := range settings {
		all = append(all, fmt.Sprintf("GLOBAL %s = %s", name, variables.Setting{Name: name, Value: value}.SQL()))
	}
	require.NoError(t, s.Exec(context.WithoutCancel(t.Context()), "SET "+strings.Join(all, ", "))) // also in a clean-up
}
