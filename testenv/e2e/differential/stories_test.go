package differential

import (
	"fmt"
	"slices"
	"strings"
)

// story is what people do to some objects, step by step. A step has statements with "; " between them. "#" begins the story's names.
type story []string

// act is a stretch of a history. A snapshot or a moment that is restored lies between any two.
type act int

const (
	beforeFirstSnapshot act = iota
	beforeSecondSnapshot
	beforeEarly
	beforeLastSnapshot
	beforeLate
	beforeEnd
)

// script has the statements of each act.
type script [beforeEnd + 1][]string

// newScript spreads the steps of all stories over the acts.
func newScript(d dice, p plan) (s script) {
	for i, steps := range slices.Concat(brokenViews(d), brokenPrograms(d), brokenGrants(d), brokenKeys(d), migrations(d)) {
		acts := steps.spread(d, p)
		database := pick(d, "shop", "blog")
		for step, text := range steps {
			s.add(acts[step], "USE "+database+"; "+strings.ReplaceAll(text, "#", fmt.Sprintf("s%d_", i)))
		}
	}
	// The definition that MySQL prints of this column would create it with DEFAULT NULL.
	s.add(beforeSecondSnapshot, "CREATE TABLE blog.files (n INT PRIMARY KEY, at BINARY(14) DEFAULT '')")
	s.add(beforeSecondSnapshot, "ALTER TABLE blog.files ALTER at DROP DEFAULT")
	for i, r := range repairs(d) {
		named := strings.NewReplacer("#", fmt.Sprintf("%s.t%d", repairedDatabase, i))
		s.add(beforeFirstSnapshot, named.Replace(r.create+"; "+unlogged(r.drift)))
		// The log cannot lead past an unlogged change, so no moment is restored between a repair and the next snapshot.
		repaired := pick(d, beforeSecondSnapshot, beforeLastSnapshot)
		if p.physical() { // a base is not used if the snapshot after it finds a repair
			repaired = beforeSecondSnapshot
		}
		s.add(repaired, named.Replace(unlogged(r.repair)+"; "+r.waiting))
		s.add(beforeLate, named.Replace("UPDATE # SET v = v + 1 WHERE n BETWEEN 70 AND 80"))
	}
	return s
}

// spread returns an act for each step.
func (steps story) spread(d dice, p plan) []act {
	acts := make([]act, len(steps))
	for step := range acts {
		acts[step] = act(d.IntN(int(beforeEnd) + 1))
	}
	acts[0] = min(acts[0], beforeLastSnapshot)
	slices.Sort(acts)
	// Most restores load the last snapshot, and replay what follows it.
	var loaded int
	switch {
	case p.exports():
		// The mysql client stops at a statement on what an export has left out, or on an index that MySQL would have replaced.
		loaded = pick(d, when(steps[0] == alreadyThere, len(steps)), len(steps))
	case d.oneIn(2):
		loaded = 1 + d.IntN(len(steps)-1)
	default:
		return acts
	}
	for step, a := range acts {
		if acts[step] = min(a, beforeLastSnapshot); step >= loaded {
			acts[step] = max(a, beforeLate)
		}
	}
	return acts
}

func (s *script) add(a act, step string) { s[a] = append(s[a], strings.Split(step, "; ")...) }

// play runs an act, and remembers what it has broken.
func (h *history) play(a act) {
	h.must(h.script[a]...)
	h.must("USE shop")
	h.flaws = append(h.flaws, findFlaws(h.t, h.source.DB())...)
}

func unlogged(step string) string { return "SET sql_log_bin = OFF; " + step + "; SET sql_log_bin = ON" }

func unchecked(step string) string {
	return "SET foreign_key_checks = OFF; " + step + "; SET foreign_key_checks = ON"
}

const (
	// alreadyThere begins a story about the random site's own tables.
	alreadyThere = "DO 'nothing'"
	createTable  = "CREATE TABLE #t (id INT PRIMARY KEY, a VARCHAR(9), fax VARCHAR(9)) COLLATE utf8mb4_general_ci"
	filledTable  = createTable + "; INSERT INTO #t VALUES (1, 'a', 'a'), (2, 'b', 'c')"
	otherTable   = "CREATE DATABASE #db; CREATE TABLE #db.t (id INT PRIMARY KEY)"
	function     = "CREATE FUNCTION #f (x INT) RETURNS INT DETERMINISTIC RETURN x + 1"
)

// brokenViews lose what they select from. Later somebody may mend, replace, rename or drop them.
func brokenViews(d dice) []story {
	then := func(mend string) string {
		return pick(d, mend, mend, "DO 0", "DO 0", "DROP VIEW #v", "CREATE OR REPLACE VIEW #v AS SELECT 1 AS id",
			"ALTER VIEW #v AS SELECT 2 AS id", "RENAME TABLE #v TO #old")
	}
	above := func() string { return pick(d, "", "; CREATE VIEW #above AS SELECT id FROM #v") }
	return []story{
		{filledTable + "; CREATE VIEW #v AS SELECT id, a FROM #t" + above(), pick(d, "DROP TABLE #t", "RENAME TABLE #t TO #moved"),
			then(filledTable)},
		{filledTable + "; CREATE VIEW #v AS SELECT id, fax FROM #t" + pick(d, "", " AS x WHERE x.fax > ''") + above(),
			"ALTER TABLE #t " + pick(d, "DROP fax", "RENAME COLUMN fax TO phone"), then("ALTER TABLE #t ADD fax VARCHAR(9)")},
		{function + "; CREATE VIEW #v AS SELECT #f(1) AS id" + above(), "DROP FUNCTION #f", then(function)},
		{otherTable + "; CREATE VIEW #v AS SELECT id FROM #db.t" + above(), "DROP DATABASE #db", then(otherTable)},
		{filledTable + "; CREATE VIEW #v AS SELECT id FROM #t WHERE a = fax" + above(),
			"ALTER TABLE #t MODIFY fax VARCHAR(9) COLLATE utf8mb4_unicode_ci",
			then("ALTER TABLE #t MODIFY a VARCHAR(9) COLLATE utf8mb4_unicode_ci")},
	}
}

// brokenPrograms lose what their bodies name. MySQL refuses to create a trigger that names a missing column of its own table.
func brokenPrograms(d dice) []story {
	return []story{
		{filledTable + "; CREATE TRIGGER #stale BEFORE UPDATE ON #t FOR EACH ROW SET NEW.a = " + pick(d, "NEW.fax", "OLD.fax") +
			"; CREATE TRIGGER #sound BEFORE " + pick(d, "INSERT", "UPDATE") + " ON #t FOR EACH ROW SET NEW.a = 'set'",
			"ALTER TABLE #t DROP fax; INSERT INTO #t VALUES (3, 'c')",
			pick(d, "DELETE FROM #t WHERE id = 1", "DROP TRIGGER #stale", "ALTER TABLE #t ADD fax VARCHAR(9); UPDATE #t SET fax = id")},
		{filledTable + "; " + otherTable + "; " + function +
			"; CREATE TRIGGER #copies AFTER DELETE ON #t FOR EACH ROW INSERT INTO #db.t VALUES (#f(OLD.id))" +
			"; CREATE PROCEDURE #p () SELECT #f(id) FROM #db.t" +
			"; CREATE FUNCTION #count () RETURNS INT READS SQL DATA RETURN (SELECT COUNT(*) FROM #db.t)",
			pick(d, "DROP DATABASE #db", "DROP TABLE #db.t", "DROP FUNCTION #f"),
			"UPDATE #t SET a = 'later'; " + pick(d, "DO 0", "DROP TRIGGER #copies", "ALTER PROCEDURE #p COMMENT 'unused'")},
	}
}

// brokenGrants outlive what they are on.
func brokenGrants(d dice) []story {
	return []story{
		{"CREATE USER #user; " + filledTable + "; GRANT SELECT (id, fax), UPDATE (a), DELETE ON #t TO #user",
			pick(d, "DROP TABLE #t", "ALTER TABLE #t DROP fax", "ALTER TABLE #t DROP fax"),
			pick(d, "DO 0", "REVOKE SELECT (fax) ON #t FROM #user", "REVOKE DELETE ON #t FROM #user", "DROP USER #user")},
		{"CREATE USER #user; " + otherTable + "; CREATE PROCEDURE #db.p () SELECT 1; GRANT INSERT ON #db.* TO #user" +
			"; GRANT SELECT (id) ON #db.t TO #user; GRANT EXECUTE ON PROCEDURE #db.p TO #user", "DROP DATABASE #db",
			pick(d, "DO 0", otherTable, "REVOKE ALL PRIVILEGES, GRANT OPTION FROM #user")},
	}
}

// brokenKeys do not fit their parents. No row cascades through them: a restore that lacks such a key may then refuse.
func brokenKeys(d dice) []story {
	const key = "CONSTRAINT #key FOREIGN KEY (parent) REFERENCES #lands (code)"
	const lands = "CREATE TABLE #lands (code CHAR(2) PRIMARY KEY) CHARACTER SET utf8mb3; INSERT INTO #lands VALUES ('de'), ('fr')"
	const both = lands + "; CREATE TABLE #towns (id INT PRIMARY KEY, parent CHAR(2), " + key + ") CHARACTER SET utf8mb3" +
		"; INSERT INTO #towns VALUES (1, 'de'), (2, 'fr')"
	const write, drop = "DELETE FROM #towns WHERE id = 1", "ALTER TABLE #towns DROP FOREIGN KEY #key"
	convert := []string{"ALTER TABLE #lands CONVERT TO CHARACTER SET utf8mb4", "ALTER TABLE #towns CONVERT TO CHARACTER SET utf8mb4"}
	if d.oneIn(2) {
		slices.Reverse(convert)
	}
	return []story{
		{both, unchecked(convert[0]), unchecked(write + "; " + pick(d, "DO 0", convert[1], drop, drop+"; "+convert[1]+
			"; ALTER TABLE #towns ADD "+key))},
		{both, unchecked("DROP TABLE #lands"), unchecked(write + "; " + pick(d, "DO 0", lands, drop))},
	}
}

// migrations change foreign keys whose indexes MySQL has made. Rows cascade between the steps.
func migrations(d dice) []story {
	key := func(name, parent string) string {
		return "CONSTRAINT " + name + " FOREIGN KEY (parent) REFERENCES " + parent + " (id) ON UPDATE CASCADE ON DELETE CASCADE"
	}
	remake := func(table, old, parent string) string {
		step := "ALTER TABLE " + table + " DROP FOREIGN KEY " + old + pick(d, ", ", "; ALTER TABLE "+table+" ") + "ADD " + key("#new", parent)
		return pick(d, step, unchecked(step))
	}
	create := func(name string) string {
		return "CREATE TABLE #p (PRIMARY KEY (id)) SELECT CAST(n AS SIGNED) AS id FROM " + numbers(9) +
			"; CREATE TABLE #c (n INT PRIMARY KEY, parent BIGINT, " + key(name, "#p") + "); INSERT INTO #c SELECT id, id FROM #p"
	}
	const cascade, alter = "; DELETE FROM #p ORDER BY id LIMIT 1", "ALTER TABLE #c "
	return []story{
		{create("#old"), remake("#c", "#old", "#p") + cascade, alter + "RENAME INDEX #new TO #index" + cascade},
		{create(""), remake("#c", "#c_ibfk_1", "#p") + cascade, alter + "DROP FOREIGN KEY #new; " + alter + "DROP INDEX #new" + cascade},
		{create("#old"), alter + "RENAME INDEX #old TO #index" + cascade,
			pick(d, remake("#c", "#old", "#p"), alter+"ADD INDEX #wide (parent, n)") + cascade},
		{create(pick(d, "", "#old")), alter + "ADD " + pick(d, "INDEX #index (parent)", "INDEX #index (parent, n)", "UNIQUE #index (parent)") +
			cascade, alter + pick(d, "RENAME INDEX #index TO #old", "RENAME TO #renamed", "ADD INDEX #old (n)") + cascade},
		{create(""), alter + "ADD INDEX " + pick(d, "", "parent ") + "(parent, n)" + cascade,
			alter + "RENAME INDEX parent TO #index" + cascade},
		{alreadyThere, "USE shop; " + remake("items", "items_ibfk_1", "orders"), "ALTER TABLE shop.items RENAME INDEX #new TO #index"},
	}
}

// repairedDatabase has the tables that are changed past the log.
const repairedDatabase = "repaired"

// repair is how a DBA gets a replica past error 1032 or 1062. The table "#" has drifted before the first snapshot. The DBA repairs the
// row without the log, and then the transaction that waited is applied.
type repair struct{ create, drift, repair, waiting string }

func repairs(d dice) []repair {
	create := func() string {
		return "CREATE DATABASE IF NOT EXISTS " + repairedDatabase + "; CREATE TABLE # (PRIMARY KEY (" + pick(d, "n", "name", "name, n") +
			")) SELECT n, CONCAT('row', n) AS name, 0 AS v FROM " + numbers(300)
	}
	const remove, insert = "DELETE FROM # WHERE n = 77", "INSERT INTO # VALUES (77, 'row77', 0)"
	const update = "UPDATE # SET v = v + 5 WHERE n = 77"
	return []repair{
		{create(), remove, insert, pick(d, update, update, remove)},
		{create(), "UPDATE # SET v = -1 WHERE n = 77", "UPDATE # SET v = 0 WHERE n = 77", pick(d, update, remove)},
		{create(), update, remove, insert},
	}
}
