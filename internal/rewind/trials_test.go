package rewind

// trial is a statement to try on a real server, in a database of its own that has the table t. Statements are separated
// by "; ", and DB stands for the name of the database.
type trial struct {
	// given is committed before. The last statement of sql waits for its acknowledgement.
	given, sql string
	// last says that no trial can follow it before the kill: that would wait for its lock, or be logged as if it had committed.
	last bool
	// not are the series that lack the feature.
	not series
}

const (
	table  = "CREATE TABLE t (id INT PRIMARY KEY, v INT, s VARCHAR(20), KEY k (v)); INSERT INTO t VALUES (1, 1, 'one'), (12, 2, 'two')"
	ranges = "PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (10), PARTITION b VALUES LESS THAN (20), " +
		"PARTITION c VALUES LESS THAN (30))"
	partitioned = "ALTER TABLE t " + ranges
	child       = "CREATE TABLE c (id INT PRIMARY KEY, CONSTRAINT f FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE); " +
		"INSERT INTO c VALUES (1)"
	counted   = "ALTER TABLE t MODIFY id INT AUTO_INCREMENT"
	shared    = "CREATE TABLESPACE DB; ALTER TABLE t TABLESPACE DB"
	fullText  = "CREATE FULLTEXT INDEX f ON t (s)"
	view      = "CREATE VIEW w AS SELECT id FROM t"
	trigger   = "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.v = 7"
	procedure = "CREATE PROCEDURE p() SELECT 1"
	function  = "CREATE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1"
	event     = "CREATE EVENT e ON SCHEDULE EVERY 1 DAY DISABLE DO DELETE FROM t"
	myISAM    = "CREATE TABLE m (v INT) ENGINE = MyISAM; INSERT INTO m VALUES (1)"
	insert    = "INSERT INTO t VALUES (3, 3, 'three')"
)

// trials has those of each row of kinds. Outside "make test-long" only the first of a row is tried.
var trials = map[string][]trial{
	"row changes": {
		{sql: "BEGIN; " + insert + "; UPDATE t SET v = 9; DELETE FROM t WHERE id = 1; COMMIT"},
		{sql: "SET binlog_transaction_compression = ON; " + insert},
		{sql: "SET binlog_rows_query_log_events = ON; " + insert},
		{sql: "SET gtid_next = 'AUTOMATIC:tag'; " + insert, not: mysql80},
		{given: "CREATE TABLE b (v LONGTEXT)", sql: "INSERT INTO b VALUES (REPEAT('x', 3000000))"},
		{given: "CREATE TABLE j (id INT PRIMARY KEY, v JSON); INSERT INTO j VALUES (1, JSON_OBJECT('a', 1, 'b', REPEAT('x', 500)))",
			sql: "SET binlog_row_value_options = PARTIAL_JSON; UPDATE j SET v = JSON_SET(v, '$.a', 2)"},
		{given: child, sql: "DELETE FROM t"},
		{given: fullText, sql: insert},
	},
	"SAVEPOINT": {
		{sql: "BEGIN; " + insert + "; SAVEPOINT a; UPDATE t SET v = 9; SAVEPOINT b; DELETE FROM t; ROLLBACK TO b; RELEASE SAVEPOINT a; COMMIT"},
		{sql: "SET binlog_transaction_compression = ON, sql_mode = ANSI; BEGIN; " + insert + "; SAVEPOINT `é \"x`; DELETE FROM t; COMMIT"},
	},
	"INSERT, UPDATE, DELETE, REPLACE in statement format": {
		{given: "CREATE TABLE a (id INT, v DOUBLE)", sql: "SET binlog_format = STATEMENT, @v = 5; BEGIN; " +
			"INSERT INTO a VALUES (LAST_INSERT_ID(), RAND()); " +
			"UPDATE t SET v = @v; DELETE FROM t WHERE id = 1; REPLACE INTO t VALUES (12, 0, ''); COMMIT"},
	},
	"CREATE TABLE ... SELECT": {{sql: "CREATE TABLE n SELECT * FROM t"}},
	"CREATE TABLE": {
		{sql: "/* deploy */ create table if not exists DB.`né` (id SERIAL) /*!50100 ENGINE=InnoDB */ DEFAULT CHARSET=utf8mb4 COMMENT 'it\\'s'"},
		{sql: "CREATE TABLE n LIKE t"},
		{sql: "CREATE TABLE n (id INT) " + ranges},
		{sql: "CREATE TABLE n (id INT, s TEXT, FULLTEXT (s), FOREIGN KEY (id) REFERENCES t (id)) ROW_FORMAT=COMPRESSED KEY_BLOCK_SIZE=8"},
	},
	"DROP TABLE": {
		{sql: "DROP TABLE t"}, {given: child + "; " + fullText, sql: "DROP TABLE c, t"},
		{given: partitioned, sql: "DROP TABLE t"}, {given: shared, sql: "DROP TABLE t"},
	},
	"RENAME TABLE": {
		{given: "CREATE TABLE n LIKE t", sql: "RENAME TABLE t TO old, n TO t"},
		{sql: "RENAME TABLE t TO shop.try_moved"},
		{given: view, sql: "RENAME TABLE w TO x"},
	},
	"TRUNCATE TABLE": {
		{given: counted, sql: "TRUNCATE t"}, {given: partitioned, sql: "TRUNCATE TABLE t"},
		{given: fullText, sql: "TRUNCATE t"}, {given: shared, sql: "TRUNCATE t"},
	},
	"CREATE, DROP INDEX": {
		{sql: "CREATE UNIQUE INDEX u ON t (s)"}, {sql: "CREATE INDEX u ON t (s)"}, {sql: "DROP INDEX k ON t"},
		{sql: fullText}, {given: fullText, sql: "DROP INDEX f ON t"},
		{given: "CREATE TABLE g (p POINT NOT NULL SRID 0); INSERT INTO g VALUES (POINT(1, 1))", sql: "CREATE SPATIAL INDEX i ON g (p)"},
	},
	"CREATE, ALTER, DROP VIEW": {
		{sql: view}, {given: view, sql: "CREATE OR REPLACE VIEW w AS SELECT v FROM t"},
		{given: view, sql: "ALTER VIEW w AS SELECT v FROM t"}, {given: view, sql: "DROP VIEW w"},
	},
	"CREATE, DROP TRIGGER": {{sql: trigger}, {given: trigger, sql: "DROP TRIGGER g"}},
	"CREATE, ALTER, DROP PROCEDURE": {
		{sql: procedure}, {given: procedure, sql: "ALTER PROCEDURE p COMMENT 'new'"}, {given: procedure, sql: "DROP PROCEDURE p"},
	},
	"CREATE, ALTER FUNCTION (stored)": {{sql: function}, {given: function, sql: "ALTER FUNCTION f COMMENT 'new'"}},
	"CREATE, ALTER, DROP EVENT":       {{sql: event}, {given: event, sql: "ALTER EVENT e COMMENT 'new'"}, {given: event, sql: "DROP EVENT e"}},
	"CREATE DATABASE":                 {{sql: "CREATE DATABASE DB_new CHARACTER SET latin1", last: true}},
	"CREATE, ALTER, DROP USER": {
		{sql: "CREATE USER DB IDENTIFIED BY 'one'", last: true},
		{given: "CREATE USER DB", sql: "ALTER USER DB IDENTIFIED BY 'two'", last: true},
		{given: "CREATE USER DB", sql: "DROP USER DB", last: true},
	},
	"GRANT, REVOKE": {
		{given: "CREATE USER DB", sql: "GRANT SELECT ON DB.* TO DB", last: true},
		{given: "CREATE USER DB; GRANT SELECT ON t TO DB", sql: "REVOKE SELECT ON t FROM DB", last: true},
	},
	"ALTER TABLE: ADD, DROP, TRUNCATE, REORGANIZE PARTITION": {
		{given: partitioned, sql: "ALTER TABLE t DROP PARTITION a, b"},
		{given: partitioned, sql: "ALTER TABLE t ADD PARTITION (PARTITION d VALUES LESS THAN (40))"},
		{given: "ALTER TABLE t PARTITION BY HASH (id) PARTITIONS 2", sql: "ALTER TABLE t ADD PARTITION PARTITIONS 1"},
		{given: counted + "; " + partitioned, sql: "ALTER TABLE t TRUNCATE PARTITION b", last: true},
		{given: partitioned, sql: "ALTER TABLE t REORGANIZE PARTITION a, b INTO (PARTITION ab VALUES LESS THAN (20))"},
	},
	"ALTER TABLE: PARTITION BY, REMOVE PARTITIONING": {{sql: partitioned}, {given: partitioned, sql: "ALTER TABLE t REMOVE PARTITIONING"}},
	"ALTER TABLE: ADD, DROP, ALTER a column, index or constraint": {
		{sql: "ALTER TABLE t ADD COLUMN w INT"}, {sql: "ALTER TABLE t DROP s"}, {sql: "ALTER TABLE t ADD w INT AS (v + 1)"},
		{sql: "ALTER TABLE t ADD INDEX (s), DROP INDEX k"}, {sql: "ALTER TABLE t DROP PRIMARY KEY, ADD PRIMARY KEY (id, s)"},
		{sql: "ALTER TABLE t ALTER v SET DEFAULT 5, ALTER INDEX k INVISIBLE"}, {sql: "ALTER TABLE t ADD CHECK (v > 0)"},
		{given: child, sql: "ALTER TABLE c DROP FOREIGN KEY f"},
		{given: "CREATE TABLE c (id INT)", sql: "ALTER TABLE c ADD FOREIGN KEY (id) REFERENCES t (id)"},
	},
	"ALTER TABLE: MODIFY, CHANGE": {
		{sql: "SET sql_mode = 'NO_BACKSLASH_ESCAPES'; ALTER TABLE t MODIFY v BIGINT COMMENT 'a\\'"},
		{sql: `SET sql_mode = 'ANSI_QUOTES'; ALTER TABLE t CHANGE s "z\" VARCHAR(30)`},
	},
	"ALTER TABLE: RENAME": {{sql: "ALTER TABLE t RENAME TO n"}, {sql: "ALTER TABLE t RENAME COLUMN s TO z, RENAME INDEX k TO l"}},
	"ALTER TABLE: CONVERT TO, FORCE, table options": {
		{sql: "ALTER TABLE t CONVERT TO CHARACTER SET latin1"}, {sql: "ALTER TABLE t FORCE"}, {sql: "ALTER TABLE t ENGINE = InnoDB"},
		{sql: "ALTER TABLE t COMMENT 'new' STATS_PERSISTENT = 0, DEFAULT CHARSET latin1 COLLATE latin1_bin"},
		{sql: "ALTER TABLE t ROW_FORMAT = COMPRESSED KEY_BLOCK_SIZE = 8"},
		{given: "CREATE TABLE a (id SERIAL); INSERT INTO a VALUES (5)", sql: "ALTER TABLE a AUTO_INCREMENT = 1000"},
	},
	"ALTER TABLE: ALGORITHM, LOCK": {
		{sql: "ALTER TABLE t ADD w INT, ALGORITHM = INPLACE, LOCK = NONE"}, {sql: "ALTER TABLE t ALGORITHM COPY, ADD w INT"},
	},
}

// refused are never cut off. None leaves a table outside InnoDB behind, so the binary log alone must tell.
var refused = []trial{
	{sql: "ALTER TABLE t DISCARD TABLESPACE"},
	{sql: "alter/**/table`t`/*!99999 ADD w INT, */ /*!50000discard*/-- ADD w INT\n/*!tablespace*/"},
	{given: partitioned, sql: "ALTER TABLE t DISCARD PARTITION a TABLESPACE"},
	{sql: "CREATE TABLESPACE DB"},
	{sql: "OPTIMIZE TABLE t"},
	{given: myISAM, sql: "DROP DATABASE DB"},
	{given: myISAM, sql: "DROP TABLE m"},
	{given: myISAM, sql: "ALTER TABLE m ENGINE = InnoDB"},
	{given: "CREATE TABLE m (v INT) ENGINE = MEMORY", sql: "RENAME TABLE t TO u, m TO n"},
	{given: "CREATE TABLE m (v INT) ENGINE = MEMORY", sql: "INSERT INTO m VALUES (1)"},
	{sql: "SET default_storage_engine = MEMORY; CREATE TABLE m (v INT)"},
	{sql: "XA START 'x'; " + insert + "; XA END 'x'; XA COMMIT 'x' ONE PHASE"},
}
