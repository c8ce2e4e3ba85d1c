package inherited

import (
	"fmt"
	"strings"
)

// password passes the validation component.
const password = "'Inherited-in-2016!'"

// schema is what applications and their migrations have left.
var schema = []Trait{
	{Name: "view-of-dropped-table",
		SQL:   []string{"CREATE TABLE gone (id INT PRIMARY KEY)", "CREATE VIEW of_gone AS SELECT id FROM gone", "DROP TABLE gone"},
		Holds: []string{table("of_gone")}},
	{Name: "view-of-dropped-column",
		SQL: []string{"CREATE TABLE slimmed (id INT PRIMARY KEY, fax INT)", "CREATE VIEW of_fax AS SELECT fax FROM slimmed",
			"ALTER TABLE slimmed DROP fax"},
		Holds: []string{table("of_fax")}},
	{Name: "trigger-of-dropped-column",
		SQL: []string{"CREATE TABLE faxed (id INT PRIMARY KEY, fax INT)",
			"CREATE TRIGGER sends BEFORE INSERT ON faxed FOR EACH ROW SET @number = NEW.fax", "ALTER TABLE faxed DROP fax"},
		Holds: []string{exists("information_schema.TRIGGERS WHERE TRIGGER_NAME = 'sends'")}},
	{Name: "view-of-dropped-database",
		SQL: []string{"CREATE DATABASE archive", "CREATE TABLE archive.t (id INT PRIMARY KEY)",
			"CREATE VIEW of_archive AS SELECT id FROM archive.t", "DROP DATABASE archive"},
		Holds: []string{table("of_archive")}},
	{Name: "view-without-definer", SQL: []string{"CREATE DEFINER = left_in_2019@localhost VIEW of_nobody AS SELECT 1 AS one"},
		Holds: []string{exists("information_schema.VIEWS WHERE TABLE_NAME = 'of_nobody' AND DEFINER LIKE 'left_in_2019@%'")}},
	{Name: "view-broken-by-collation",
		SQL: []string{"CREATE TABLE tags (a VARCHAR(9) PRIMARY KEY, b VARCHAR(9)) COLLATE utf8mb4_general_ci",
			"CREATE VIEW same_tags AS SELECT a FROM tags WHERE a = b", "ALTER TABLE tags MODIFY b VARCHAR(9) COLLATE utf8mb4_unicode_ci"},
		Holds: []string{table("same_tags")}},
	{Name: "programs-of-other-modes",
		SQL: []string{"CREATE TABLE notes (id INT PRIMARY KEY, body VARCHAR(20))", "SET NAMES latin1", "SET sql_mode = 'ANSI'",
			`CREATE FUNCTION "glued" (a CHAR(1)) RETURNS CHAR(2) DETERMINISTIC RETURN a || 'x'`,
			`CREATE TRIGGER "signed" BEFORE INSERT ON "notes" FOR EACH ROW BEGIN SET NEW."body" = NEW."body" || '!'; END`,
			"INSERT INTO notes VALUES (1, 'hi')"},
		Holds: []string{"HEX(legacy.glued('a')) = '6178'", exists("legacy.notes WHERE body = 'hi!'"),
			exists("information_schema.TRIGGERS WHERE TRIGGER_NAME = 'signed' AND CHARACTER_SET_CLIENT = 'latin1'")}},
	{Name: "events",
		SQL: []string{"CREATE TABLE carts (id INT PRIMARY KEY)",
			"CREATE EVENT sweep ON SCHEDULE EVERY 1 DAY STARTS CURRENT_TIMESTAMP + INTERVAL 1 DAY DO DELETE FROM carts WHERE id > 0"},
		Holds: []string{exists("information_schema.EVENTS WHERE EVENT_NAME = 'sweep'")}},
	{Name: "no-key", SQL: []string{"CREATE TABLE hits (page INT, at FLOAT)", "INSERT INTO hits VALUES (1, 0.1), (1, 0.1), (NULL, NULL)"},
		Holds: []string{"(SELECT COUNT(*) FROM legacy.hits) = 3"}},
	{Name: "myisam-table", Group: "engines", Notes: []string{"engines"}, Cure: []string{"ALTER TABLE legacy.search ENGINE = InnoDB"},
		SQL:   []string{"CREATE TABLE search (id INT PRIMARY KEY) ENGINE = MyISAM", "INSERT INTO search VALUES (1)"},
		Holds: []string{exists("legacy.search")}},
	{Name: "memory-table", Scope: Demanding,
		SQL: []string{"CREATE TABLE online (id INT PRIMARY KEY) ENGINE = MEMORY"}, Holds: []string{table("online")}},
	{Name: "zero-dates",
		SQL: []string{"CREATE TABLE posts (id INT PRIMARY KEY, made DATETIME NOT NULL DEFAULT '0000-00-00 00:00:00', born DATE)",
			"INSERT INTO posts (id, born) VALUES (1, '1980-00-00')", "ALTER TABLE posts ALTER born DROP DEFAULT"},
		Holds: []string{exists("legacy.posts WHERE CONCAT(made, born) = '0000-00-00 00:00:001980-00-00'")}},
	{Name: "utf8-in-latin1",
		SQL: []string{"CREATE TABLE people (id INT PRIMARY KEY, a VARCHAR(9), b VARCHAR(9) CHARACTER SET utf8mb3) CHARACTER SET latin1",
			"INSERT INTO people VALUES (1, x'C3A9819D', 'é')"},
		Holds: []string{exists("legacy.people WHERE HEX(a) = 'C3A9819D' AND HEX(b) = 'C3A9'")}},
	{Name: "half-converted-key",
		SQL: []string{"CREATE TABLE lands (code CHAR(2) PRIMARY KEY) CHARACTER SET utf8mb3",
			"CREATE TABLE towns (id INT PRIMARY KEY, land CHAR(2), FOREIGN KEY (land) REFERENCES lands (code)) CHARACTER SET utf8mb3",
			"CREATE TABLE ports (id INT PRIMARY KEY, land VARCHAR(255), FOREIGN KEY (land) REFERENCES lands (code)) " +
				"CHARACTER SET utf8mb3 ROW_FORMAT = COMPACT",
			"SET foreign_key_checks = OFF", "ALTER TABLE lands CONVERT TO CHARACTER SET utf8mb4"},
		Holds: []string{table("towns")}},
	{Name: "orphans",
		SQL: []string{"CREATE TABLE parents (id INT PRIMARY KEY)",
			"CREATE TABLE children (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES parents (id))",
			"SET foreign_key_checks = OFF", "INSERT INTO children VALUES (1, 404)"},
		Holds: []string{exists("legacy.children WHERE parent = 404")}},
	{Name: "too-wide-today", Scope: Demanding, // a replica refuses it unless its own innodb_strict_mode is off
		Config: []string{"innodb_strict_mode = OFF"},
		SQL: []string{"CREATE TABLE wide (id INT PRIMARY KEY, " + joined(40, ", ", "c%d TEXT") + ") ROW_FORMAT = COMPACT",
			"INSERT INTO wide (id) VALUES (1)"},
		Holds: []string{exists("legacy.wide")}},
	{Name: "schema-change-leftovers",
		SQL: []string{"CREATE TABLE orders (id INT PRIMARY KEY)", "CREATE TABLE _orders_new LIKE orders", "CREATE TABLE _orders_old LIKE orders",
			"CREATE TRIGGER pt_osc_legacy_orders_ins AFTER INSERT ON orders FOR EACH ROW REPLACE INTO _orders_new VALUES (NEW.id)",
			"INSERT INTO orders VALUES (1)"},
		Holds: []string{exists("legacy._orders_new"), exists("information_schema.TRIGGERS WHERE TRIGGER_NAME LIKE 'pt_osc%'")}},
	{Name: "odd-names",
		SQL: []string{"CREATE TABLE `order list-2014 (größe).bak` (`select` INT PRIMARY KEY, `it's 5%` INT)",
			"INSERT INTO `order list-2014 (größe).bak` VALUES (1, 2)"},
		Holds: []string{exists("information_schema.TABLES WHERE TABLE_SCHEMA = 'legacy' AND HEX(TABLE_NAME) LIKE '%6772C3B6C39F65292E62616B'")}},
	{Name: "partitions",
		SQL: []string{"CREATE TABLE history (at INT PRIMARY KEY) PARTITION BY RANGE (at) " +
			"(PARTITION old VALUES LESS THAN (10), PARTITION rest VALUES LESS THAN MAXVALUE)", "INSERT INTO history VALUES (1), (11)"},
		Holds: []string{exists("legacy.history PARTITION (old)")}},
	{Name: "thousands-of-tables", Scope: Costly,
		SQL:   numbered(2000, "CREATE TABLE tenant_%d (id INT PRIMARY KEY) TABLESPACE innodb_system"),
		Holds: []string{table("tenant_1999")}},
}

// accounts are the logins that have gathered.
var accounts = []Trait{
	{Name: "grants-on-dropped-things",
		SQL: []string{newAccount("auditor"), "CREATE DATABASE books", "CREATE TABLE books.t (id INT PRIMARY KEY)",
			"CREATE PROCEDURE books.p () SELECT 1", "GRANT SELECT (id) ON books.t TO auditor", "GRANT EXECUTE ON PROCEDURE books.p TO auditor",
			"DROP DATABASE books"},
		Holds: []string{account("auditor", "TRUE")}},
	{Name: "root-from-anywhere", SQL: []string{newAccount("root@'%'"), "GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION"},
		Holds: []string{account("root", "Host = '%' AND Grant_priv = 'Y'")}},
	{Name: "accounts-of-single-hosts",
		SQL: []string{newAccount("cron@'192.0.2.7'"), newAccount("cron@'192.0.2.0/255.255.255.0'"),
			"GRANT SELECT ON legacy.* TO cron@'192.0.2.7'"},
		Holds: []string{account("cron", "Host = '192.0.2.7'"), account("cron", "Host LIKE '%/255%'")}},
	{Name: "expired-and-locked", SQL: []string{newAccount("intern") + " PASSWORD EXPIRE", newAccount("former_dba") + " ACCOUNT LOCK"},
		Holds: []string{account("intern", "password_expired = 'Y'"), account("former_dba", "account_locked = 'Y'")}},
	{Name: "roles", Config: []string{"activate_all_roles_on_login = ON"},
		SQL: []string{"CREATE ROLE IF NOT EXISTS reading", "GRANT SELECT ON legacy.* TO reading", newAccount("analyst"),
			"GRANT reading TO analyst", "SET DEFAULT ROLE reading TO analyst"},
		Holds: []string{exists("mysql.default_roles WHERE USER = 'analyst'")}},
}

// byHand is what DBAs did at night.
var byHand = []Trait{
	{Name: "repaired-row", SQL: []string{"CREATE TABLE prices (id INT PRIMARY KEY, cents INT)", "INSERT INTO prices VALUES (1, 100)"},
		AtReplica: []string{"SET sql_log_bin = OFF", "DELETE FROM legacy.prices", "INSERT INTO legacy.prices VALUES (1, 100)"},
		Holds:     []string{exists("legacy.prices WHERE cents = 100")}},
	{Name: "skipped-transaction",
		AtReplica: []string{"SET gtid_next = '5c1bbed0-dead-11e5-8000-00163e000000:7'", "BEGIN", "COMMIT", "SET gtid_next = AUTOMATIC"},
		Refusals:  []string{"errant"}},
	{Name: "errant-alter-user", SQL: []string{newAccount("maintenance@localhost")}, Refusals: []string{"errant"},
		AtReplica: []string{"ALTER USER maintenance@localhost IDENTIFIED BY 'Package-upgrade-8!'"},
		Holds:     []string{account("maintenance", "TRUE")}},
	{Name: "index-at-one-replica", SQL: []string{"CREATE TABLE sales (id INT PRIMARY KEY, day INT)", "INSERT INTO sales VALUES (1, 1)"},
		AtReplica: []string{"SET sql_log_bin = OFF", "CREATE INDEX for_reports ON legacy.sales (day)"}, Holds: []string{exists("legacy.sales")}},
	{Name: "loaded-mysqldump",
		Local: []string{"CREATE DATABASE imported", "CREATE TABLE imported.t (id INT PRIMARY KEY)", "INSERT INTO imported.t VALUES (1)",
			"SET GLOBAL gtid_purged = '+10aded00-dead-11e5-8000-00163e000000:1-500'"},
		Holds: []string{exists("imported.t")}},
}

func exists(from string) string { return "EXISTS (SELECT 1 FROM " + from + ")" }

func table(name string) string {
	return exists("information_schema.TABLES WHERE TABLE_SCHEMA = 'legacy' AND TABLE_NAME = '" + name + "'")
}

func account(user, condition string) string {
	return exists("mysql.user WHERE User = '" + user + "' AND " + condition)
}

func newAccount(name string) string {
	return "CREATE USER IF NOT EXISTS " + name + " IDENTIFIED BY " + password
}

// numbered fills the numbers from 0 into a format.
func numbered(count int, format string) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprintf(format, i))
	}
	return all
}

func joined(count int, separator, format string) string {
	return strings.Join(numbered(count, format), separator)
}
