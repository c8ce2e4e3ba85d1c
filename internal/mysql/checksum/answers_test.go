package checksum

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/testenv"
)

// ask returns the answer of a server to a query, as the mysql client prints it.
func (l lab) ask(s *testenv.Server, query string) string {
	l.Helper()
	return strings.TrimSpace(l.client(s.Install().Mysql, s, query, "-N"))
}

// repairs requires these findings at the last replica, runs the repair as it is printed, and requires that nothing is left.
func (l lab) repairs(result journal.Equality, want ...string) {
	l.Helper()
	got := l.compare()
	require.ElementsMatch(l, want, findings(got))
	assert.Equal(l, result, got.Result)
	assert.Equal(l, result == journal.DataUnknown, got.UnprovedObjects() != "")
	l.repair(got)
	require.Equal(l, journal.ComparedReplica{Server: "last", Result: journal.DataEqual}, l.compare())
}

// atEach runs statements at these servers without the binary log, and at the end of the test what takes them back at all servers.
func (l lab) atEach(servers []*testenv.Server, undo []string, statements ...string) {
	l.Helper()
	unlogged := []string{"SET GLOBAL super_read_only = 0", "SET sql_log_bin = 0"}
	for _, s := range servers {
		l.at(s, slices.Concat(unlogged, statements)...)
	}
	l.Cleanup(func() {
		for _, s := range []*testenv.Server{l.master, l.middle, l.last} {
			script := strings.Join(slices.Concat(unlogged, undo), ";\n")
			cmd := exec.Command(s.Install().Mysql, "--no-defaults", "-uroot", "-S", s.Socket, "--force")
			cmd.Stdin = strings.NewReader(script)
			_ = cmd.Run() // a server may lack what is taken back
		}
	})
}

func (l lab) others() []*testenv.Server { return []*testenv.Server{l.master, l.middle} }

func TestChecksAndPartitionsAreComparedAndRepaired(t *testing.T) {
	l := newLab(t)
	const ranges = " PARTITION BY RANGE (id) SUBPARTITION BY HASH (id) SUBPARTITIONS 2 (PARTITION a VALUES LESS THAN (10), " +
		"PARTITION b VALUES LESS THAN MAXVALUE)"
	l.everywhere("USE v", `CREATE TABLE checked (id INT PRIMARY KEY, a VARCHAR(9) CHARSET utf8mb4, CHECK (a NOT IN ('it''s', 'é', 'b\\c')),
		CONSTRAINT positive CHECK (id > 0), CONSTRAINT wish CHECK (id < 9) NOT ENFORCED)`, "INSERT INTO checked VALUES (9, 'x')",
		"CREATE TABLE bounded (id INT PRIMARY KEY CHECK (id < 5))",
		"CREATE TABLE plain (id INT PRIMARY KEY)", "CREATE TABLE ranges (id INT PRIMARY KEY) COMMENT 'two\nlines'"+ranges,
		"INSERT INTO ranges VALUES (1), (11)", "CREATE TABLE words (w VARCHAR(9) CHARSET utf8mb4 PRIMARY KEY, CHECK (w <> 'secret')) "+
			"PARTITION BY LIST COLUMNS (w) (PARTITION a VALUES IN ('é', 'it''s'), PARTITION b VALUES IN ('b'))")
	dump := l.client(l.master.Install().Mysqldump, l.master, "", "--set-gtid-purged=OFF", "--databases", "v")
	l.damage("DROP DATABASE v")
	l.client(l.last.Install().Mysql, l.last, "SET sql_log_bin = 0;\n"+dump)
	l.damage("ALTER TABLE v.words DROP CHECK words_chk_1", "SET NAMES latin1",
		"ALTER TABLE v.words ADD CONSTRAINT other CHECK (w <> 'secret')")
	assert.Empty(t, findings(l.compare()), "a dump, another name and another client's character set change nothing")

	l.damage("USE v", "ALTER TABLE checked ALTER CHECK positive NOT ENFORCED", "ALTER TABLE words DROP CHECK other",
		"ALTER TABLE bounded DROP CHECK bounded_chk_1", "ALTER TABLE bounded ADD CHECK (id < 6)",
		"ALTER TABLE plain ADD CHECK (id <> 7)", "ALTER TABLE plain PARTITION BY HASH (id) PARTITIONS 2",
		"ALTER TABLE ranges REMOVE PARTITIONING", "ALTER TABLE words DROP PARTITION b")
	l.repairs(journal.DataDiffers, "checks of `v`.`checked`: definition differs", "checks of `v`.`words`: missing",
		"checks of `v`.`bounded`: definition differs",
		"checks of `v`.`plain`: extra", "partitions of `v`.`plain`: extra", "partitions of `v`.`ranges`: missing",
		"partitions of `v`.`words`: definition differs")
	assert.Equal(t, "11", l.ask(l.last, "SELECT id FROM v.ranges PARTITION (b)"))
	l.damage()
	assert.ErrorContains(t, l.last.Exec(t.Context(), "INSERT INTO v.checked VALUES (1, 'é')"), "Error 3819")
}

func TestPasswordsThatAreNotProvedAreSentFromTheMaster(t *testing.T) {
	l := newLab(t)
	l.atEach(nil, []string{"DROP USER shop", "DROP USER shop@'10.%'"})
	l.everywhere("CREATE USER shop IDENTIFIED BY 'Old-1'", "GRANT SELECT ON v.* TO shop",
		"ALTER USER shop IDENTIFIED BY 'New-2' RETAIN CURRENT PASSWORD")
	const (
		hashes   = "SELECT HEX(authentication_string), HEX(User_attributes ->> '$.additional_password') FROM mysql.user WHERE User = 'shop'"
		unproved = " `shop`@`%`: unproved: it was set at each server, and the hashes cannot show whether it is the same"
	)
	before := l.ask(l.master, hashes)

	l.damage("ALTER USER shop DISCARD OLD PASSWORD")
	l.repairs(journal.DataDiffers, "second password of `shop`@`%`: missing")
	l.damage("ALTER USER shop IDENTIFIED BY 'Other-3'")
	l.repairs(journal.DataUnknown, "password of"+unproved)
	l.damage("ALTER USER shop IDENTIFIED BY 'Old-1'", "ALTER USER shop IDENTIFIED BY 'New-2' RETAIN CURRENT PASSWORD")
	l.repairs(journal.DataUnknown, "password of"+unproved, "second password of"+unproved)
	l.damage("ALTER USER shop IDENTIFIED BY ''")
	l.repairs(journal.DataDiffers, "password of `shop`@`%`: definition differs", "second password of `shop`@`%`: missing")
	l.damage("CREATE USER shop@'10.%'")
	l.repairs(journal.DataUnknown, "account `shop`@`10.%`: unproved: only the replica has it, and it may take logins of that user")

	assert.Equal(t, before, l.ask(l.master, hashes))
	for _, password := range []string{"Old-1", "New-2"} {
		assert.Equal(t, "shop@%\n", l.client(l.last.Install().Mysql, l.last, "SELECT CURRENT_USER()", "-N", "-ushop", "-p"+password))
	}
}

func TestComponentsAndLoadableFunctionsAreComparedAndRepaired(t *testing.T) {
	l := newLab(t)
	const component, forLogs = "COMPONENT 'file://component_query_attributes'", "COMPONENT 'file://component_log_sink_json'"
	l.atEach(l.others(), []string{"UNINSTALL " + forLogs}, "INSTALL "+forLogs)
	assert.Empty(t, findings(l.compare()), "a component for the log serves no application")

	l.atEach(l.others(), []string{"UNINSTALL " + component, "DROP FUNCTION service_release_locks"}, "INSTALL "+component,
		"CREATE FUNCTION service_release_locks RETURNS INT SONAME 'locking_service.so'")
	l.repairs(journal.DataDiffers, "component 'file://component_query_attributes': missing",
		"loadable function `service_release_locks`: missing")
	assert.Equal(t, "1\tNULL", l.ask(l.last, "SELECT service_release_locks('a'), mysql_query_attribute_string('a')"))
}

var emptyZones = []string{"DELETE FROM mysql.time_zone", "DELETE FROM mysql.time_zone_name", "DELETE FROM mysql.time_zone_transition",
	"DELETE FROM mysql.time_zone_transition_type"}

// zoneSQL returns the statements that add a zone. types are (number, offset, is_dst, abbreviation), and transitions (time, type).
func zoneSQL(id int, name, types, transitions string) []string {
	withID := strings.NewReplacer("(", fmt.Sprintf("(%d, ", id))
	all := []string{fmt.Sprintf("INSERT INTO mysql.time_zone VALUES (%d, 'N')", id),
		fmt.Sprintf("INSERT INTO mysql.time_zone_name VALUES ('%s', %d)", name, id),
		"INSERT INTO mysql.time_zone_transition_type VALUES " + withID.Replace(types)}
	if transitions != "" {
		all = append(all, "INSERT INTO mysql.time_zone_transition VALUES "+withID.Replace(transitions))
	}
	return all
}

func TestTimeZonesAreComparedByTheirAnswers(t *testing.T) {
	l := newLab(t)
	fixed := slices.Concat(zoneSQL(2, "Test/East", "(0, 32400, 0, 'JST')", ""), zoneSQL(3, "Test/West", "(0, -3600, 0, 'W')", ""))
	l.atEach(l.others(), emptyZones, slices.Concat(fixed, zoneSQL(4, "posix/Test/East", "(0, 32400, 0, 'JST')", ""),
		zoneSQL(1, "Test/Isle", "(0, -1521, 0, 'LMT'), (1, 0, 0, 'GMT'), (2, 3600, 1, 'IST')",
			"(-2000000000, 1), (1000000000, 2), (1010000000, 1)"))...)
	otherBuild := zoneSQL(9, "Test/Isle", "(0, 3600, 0, 'IST'), (1, 0, 1, 'GMT'), (2, 0, 0, 'X')",
		"(-100, 1), (500, 2), (1000000000, 0), (1010000000, 1), (2147483647, 0)")
	l.damage(slices.Concat(fixed, otherBuild, zoneSQL(5, "Test/Newer", "(0, 0, 0, 'N')", ""))...)
	assert.Empty(t, findings(l.compare()), "another build of tzdata gives the same answers")

	l.damage("UPDATE mysql.time_zone_transition SET Transition_time = 1000003600 WHERE Transition_time = 1000000000")
	l.repairs(journal.DataUnknown, "time zone tables: unproved: the replica lacks, or has other offsets for, 1 of 3 zones: Test/Isle")
	l.damage("DELETE FROM mysql.time_zone_name WHERE Name LIKE '%st'")
	l.repairs(journal.DataDiffers,
		"time zone tables: missing: the replica lacks, or has other offsets for, 2 of 3 zones: Test/East, Test/West")
	l.damage(emptyZones...)
	l.repairs(journal.DataDiffers, "time zone tables: missing")
	assert.Equal(t, "2001-09-09 02:46:40\t2001-09-09 00:46:39", l.ask(l.last,
		"SELECT CONVERT_TZ('2001-09-09 01:46:40', '+00:00', 'Test/Isle'), CONVERT_TZ('2001-09-09 01:46:39', 'Test/Isle', 'Test/West')"))
}

func TestRepairOfAllTimeZonesGivesTheMastersAnswers(t *testing.T) {
	l := newLab(t)
	const zoneinfo = "/usr/share/zoneinfo"
	program := filepath.Join(filepath.Dir(l.master.Install().Mysql), "mysql_tzinfo_to_sql")
	if _, err := os.Stat(zoneinfo); err != nil {
		t.Skip("needs tzdata")
	}
	load, err := exec.CommandContext(t.Context(), program, zoneinfo).Output()
	if err != nil {
		t.Skip("needs mysql_tzinfo_to_sql: ", err)
	}
	l.atEach(nil, emptyZones)
	l.client(l.master.Install().Mysql, l.master, "SET sql_log_bin = 0;\n"+string(load), "mysql")

	got := l.compareObjects(l.last)
	require.Equal(t, []string{"time zone tables: missing"}, findings(got))
	t.Logf("the repair has %d bytes", len(got.Findings[0].Repair))
	l.repair(got)

	assert.Empty(t, findings(l.compareObjects(l.last)))
	const answers = `WITH RECURSIVE s (at) AS (SELECT TIMESTAMP '1970-01-02 02:30:00' UNION ALL SELECT at + INTERVAL 1001 HOUR FROM s
		WHERE at < '2037-10-01') SELECT COUNT(CONVERT_TZ(at, '+00:00', Name)), SUM(CRC32(CONCAT(Name, CONVERT_TZ(at, '+00:00', Name),
		CONVERT_TZ(at, Name, '+00:00')))) FROM s, (SELECT Name` + zoneNamesFrom + `) z`
	assert.Equal(t, l.ask(l.master, answers), l.ask(l.last, answers))
}
