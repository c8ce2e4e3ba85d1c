package differential

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// picture is what mysqldump, CHECKSUM TABLE and the grant tables say of a server.
type picture struct {
	gtids string
	// objects has the lines of each "database.table", and under "database." those of the database, its routines and events.
	// An account has its grants. A view's first line is from information_schema, and is the only one if it is broken.
	objects map[string][]string
	// counters are the tables' AUTO_INCREMENT. The binary log lacks the values that a rollback used up, so only a snapshot has them.
	counters map[string]string
	// flaws are what is or was broken at a source, and notes what the restore of a target said.
	flaws []flaw
	notes notes
}

const userDatabasesSQL = "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA " +
	"WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') ORDER BY 1"

const (
	accountsSQL = "SELECT User, Host FROM mysql.user"
	// objectGrantsSQL has a row for each column, where SHOW GRANTS has one line for a table.
	objectGrantsSQL = `SELECT User, Host, Db, Table_name, '', Table_priv FROM mysql.tables_priv WHERE Table_priv <> ''
		UNION ALL SELECT User, Host, Db, Table_name, Column_name, Column_priv FROM mysql.columns_priv
		UNION ALL SELECT User, Host, Db, CONVERT(Routine_name USING utf8mb4) COLLATE utf8mb4_bin, '', Proc_priv FROM mysql.procs_priv
		ORDER BY 1, 2, 3, 4, 5`
	viewsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, VIEW_DEFINITION, CHECK_OPTION, DEFINER, SECURITY_TYPE, CHARACTER_SET_CLIENT,
		COLLATION_CONNECTION FROM information_schema.VIEWS WHERE TABLE_SCHEMA <> 'sys'`
)

var (
	objectGrant = regexp.MustCompile("^GRANT .* ON (PROCEDURE |FUNCTION )?`[^`]*`\\.`")
	heading     = regexp.MustCompile("^-- (?:Current Database: `(.*)`|.* for (?:table|view) `(.*)`|Dumping (?:routines|events) .*)$")
	counter     = regexp.MustCompile(` AUTO_INCREMENT=\d+`)
	keyLine     = regexp.MustCompile(`^  (PRIMARY KEY|UNIQUE KEY|KEY|CONSTRAINT) `)
	// With innodb_file_per_table = 0, MySQL prints the system tablespace or not, by how the table was last altered.
	systemTablespace = regexp.MustCompile(" /\\*!50100 TABLESPACE `innodb_system` \\*/| TABLESPACE = `innodb_system`")
	// MySQL prints a column's character set or not, by how the column got its collation. The collation implies it.
	impliedCharset = regexp.MustCompile(` CHARACTER SET \w+ COLLATE`)
	// MySQL prints a column's collation, too, if that was named and is the table's.
	tableCollation = regexp.MustCompile(`^\) ENGINE=.* COLLATE=(\w+)`)
)

// picture looks at the server on a socket, to which nobody writes meanwhile.
func (l *lab) picture(t *testing.T, socket string) picture {
	t.Helper()
	db := e2e.Must(sql.Open("mysql", "root@unix("+socket+")/?sql_mode=''"))
	defer db.Close()
	values := func(query string) []string {
		found, err := conn.Column[string](t.Context(), db, query)
		require.NoError(t, err, query)
		return found
	}
	p := picture{gtids: values("SELECT @@GLOBAL.gtid_executed")[0], objects: map[string][]string{}, counters: map[string]string{}}
	p.readGrants(t, db)
	arguments := append([]string{"--events", "--databases"}, values(userDatabasesSQL)...)
	for _, view := range rowsOf(t, db, viewsSQL) {
		if !strings.Contains(view[2], snapshot.BrokenViewTable) { // a stand-in needs the same excuse as a missing view
			p.objects[view[0]+"."+view[1]] = []string{strings.Join(view, " ")}
		}
	}
	for _, view := range findBrokenViews(t, db) { // mysqldump stops at them
		arguments = append(arguments, "--ignore-table="+view.object)
	}
	var complaints strings.Builder
	dump := exec.CommandContext(t.Context(), l.install.Mysqldump, append([]string{"--no-defaults", "-uroot", "-S", socket, "--routines",
		"--hex-blob", "--skip-extended-insert", "--skip-lock-tables", "--skip-add-locks", "--skip-disable-keys", "--set-gtid-purged=OFF",
		"--column-statistics=0", "--default-character-set=utf8mb4"}, arguments...)...)
	dump.Stderr = &complaints
	lines := bufio.NewScanner(e2e.Must(dump.StdoutPipe()))
	lines.Buffer(make([]byte, 1<<20), 64<<20)
	require.NoError(t, dump.Start())
	p.read(lines)
	require.NoError(t, lines.Err())
	require.NoError(t, dump.Wait(), &complaints)
	for _, r := range rowsOf(t, db, standInTriggersSQL) {
		p.objects[r[0]] = flaw{kind: brokenTrigger, name: r[1]}.cut(p.objects[r[0]])
	}
	for _, name := range values("SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES " +
		"WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA IN (" + userDatabasesSQL + ")") {
		var sum string
		quoted := "`" + strings.Replace(name, ".", "`.`", 1) + "`"
		require.NoError(t, db.QueryRowContext(t.Context(), "CHECKSUM TABLE "+quoted+" EXTENDED").Scan(new(string), &sum), name)
		p.objects[name] = append(p.objects[name], "CHECKSUM TABLE: "+sum)
	}
	return p
}

func (p picture) readGrants(t *testing.T, db *sql.DB) {
	for _, account := range rowsOf(t, db, accountsSQL) {
		for _, grant := range rowsOf(t, db, "SHOW GRANTS FOR "+quoteAccount(account)) {
			if !objectGrant.MatchString(grant[0]) {
				p.objects[accountObject(account)] = append(p.objects[accountObject(account)], grant[0])
			}
		}
	}
	for _, grant := range rowsOf(t, db, objectGrantsSQL) {
		p.objects[accountObject(grant)] = append(p.objects[accountObject(grant)], strings.Join(grant, " "))
	}
}

// accountObject and quoteAccount take a row that begins with a user and a host.
func accountObject(row []string) string { return "account " + quoteAccount(row) }

func quoteAccount(row []string) string {
	return sqltext.Identifier(row[0]) + "@" + sqltext.Identifier(row[1])
}

// rowsOf returns the result of a query that has no NULL.
func rowsOf(t *testing.T, db *sql.DB, query string) (all [][]string) {
	t.Helper()
	rows, err := db.QueryContext(t.Context(), query)
	require.NoError(t, err, query)
	defer rows.Close()
	for rows.Next() {
		row := make([]string, len(e2e.Must(rows.Columns())))
		var into []any
		for i := range row {
			into = append(into, &row[i])
		}
		require.NoError(t, rows.Scan(into...), query)
		all = append(all, row)
	}
	require.NoError(t, rows.Err(), query)
	return all
}

// read takes a dump apart. It sorts the rows, whose order a table without a key does not keep, and abridges long ones.
func (p picture) read(lines *bufio.Scanner) {
	var database, object string
	rows := map[string][]string{}
	for lines.Scan() {
		if row := lines.Bytes(); bytes.HasPrefix(row, []byte("INSERT INTO ")) {
			rows[object] = append(rows[object], fmt.Sprintf("%s… %x", row[:min(len(row), 200)], sha256.Sum256(row)))
			continue
		}
		line := systemTablespace.ReplaceAllString(lines.Text(), "")
		if found := heading.FindStringSubmatch(line); found != nil {
			if found[1] != "" {
				database = found[1]
			}
			object = database + "." + found[2]
		}
		if object == "" || line == "" || strings.HasPrefix(line, "--") || strings.Contains(line, "=@OLD_") {
			continue
		}
		if keyLine.MatchString(line) { // the next line may be excused
			line = strings.TrimSuffix(line, ",")
		}
		if strings.HasPrefix(line, ") ENGINE=") {
			p.counters[object], line = counter.FindString(line), counter.ReplaceAllString(line, "")
		}
		p.objects[object] = append(p.objects[object], impliedCharset.ReplaceAllString(line, " COLLATE"))
		if found := tableCollation.FindStringSubmatch(line); found != nil {
			for i, earlier := range p.objects[object] {
				p.objects[object][i] = strings.Replace(earlier, " COLLATE "+found[1], "", 1)
			}
		}
	}
	for object, of := range rows {
		slices.Sort(of)
		p.objects[object] = append(p.objects[object], of...)
	}
}

// assertEqual compares two whole servers.
func (p picture) assertEqual(t *testing.T, got picture) {
	t.Helper()
	assert.Equal(t, p.gtids, got.gtids, "gtid_executed")
	p.assertPartEqual(t, got, func(string) bool { return true })
}

// assertPartEqual compares some objects, and prints the first lines that only one side has.
func (p picture) assertPartEqual(t *testing.T, got picture, counts func(object string) bool) {
	t.Helper()
	all := maps.Clone(p.objects)
	maps.Copy(all, got.objects)
	compared := 0
	for _, object := range slices.Sorted(maps.Keys(all)) {
		if !counts(object) {
			continue
		}
		compared++
		if source, restored := p.excuse(object, got); !slices.Equal(source, restored) {
			t.Errorf("%s differs: %d lines at the source, %d restored\nonly at the source: %s\nonly restored: %s", object, len(source),
				len(restored), surplus(source, restored), surplus(restored, source))
		}
	}
	require.NotZero(t, compared)
	if t.Failed() || *printSQL {
		for _, n := range got.notes {
			t.Log("note:", n)
		}
	}
}

func surplus(lines, others []string) string {
	left := map[string]int{}
	for _, line := range others {
		left[line]++
	}
	var extra []string
	for _, line := range lines {
		if left[line]--; left[line] < 0 {
			extra = append(extra, fmt.Sprintf("\n  %q", line))
		}
	}
	return fmt.Sprintf("%d lines%s", len(extra), strings.Join(extra[:min(len(extra), 3)], ""))
}
