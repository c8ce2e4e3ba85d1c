package local

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func profileOf(t *testing.T, s Server) variables.Profile {
	t.Helper()
	p, err := s.Profile(t.Context())
	require.NoError(t, err)
	return p
}

// hasAllLibraries is a host that limits nothing.
var hasAllLibraries = Host{HasLibrary: func(string) bool { return true }}

// restartLike does what enroll does to make a server like its master.
func restartLike(t *testing.T, mysqld *testenv.Server, s Server, l Likeness) {
	t.Helper()
	require.NoError(t, s.BeforeRestart(t.Context(), l))
	require.NoError(t, mysqld.Configure(slices.Concat(l.Options, l.UntilClone).Group()))
	require.NoError(t, mysqld.Restart(t.Context()))
	require.NoError(t, s.Persist(t.Context(), l))
}

func TestServerStartsWithEveryVariableThatItsMasterCanPassOn(t *testing.T) {
	ctx := t.Context()
	master, atMaster := unprepared(t)
	mysqld, s := unprepared(t)
	require.NoError(t, master.Configure("collation_server=utf8mb4_unicode_ci", "sql_mode=", "innodb_ft_min_token_size=2", "sysdate-is-now",
		"federated", "loose_mysql_native_password=ON", "plugin-load-add=mysql_no_login.so", "binlog_ignore_db=scratch", "report_password=sesame"))
	require.NoError(t, master.Restart(ctx))
	require.NoError(t, atMaster.Open(ctx))
	const awkward = "SET @a = 'x # \"é\" \\\\n';\n\tSET @b = 1"
	roles := strings.Repeat("a_role_with_a_long_name,", 200) + "last"
	require.NoError(t, atMaster.CreateAccounts(ctx, factsOf(t, atMaster), mysqltest.Accounts, nil))
	require.NoError(t, atMaster.exec(ctx, "INSERT INTO mysql.time_zone VALUES (1, 'N')",
		"INSERT INTO mysql.time_zone_name VALUES ('Asia/Tokyo', 1)", "INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 32400, 0, 'JST')",
		"CREATE TABLE shop.words (value VARCHAR(30))", "INSTALL PLUGIN connection_control SONAME 'connection_control.so'",
		"INSTALL COMPONENT 'file://component_validate_password'",
		"SET GLOBAL validate_password.length = 40, GLOBAL connection_control_min_connection_delay = 1234, GLOBAL time_zone = 'Asia/Tokyo', "+
			"GLOBAL innodb_ft_server_stopword_table = 'shop/words', GLOBAL default_collation_for_utf8mb4 = 'utf8mb4_general_ci', "+
			"GLOBAL long_query_time = 0.25, GLOBAL general_log = ON, GLOBAL ft_boolean_syntax = ' +-><()~*:\"\"&|', "+
			"GLOBAL init_connect = "+sqltext.String(awkward)+", GLOBAL mandatory_roles = '"+roles+"'"))
	require.NoError(t, s.exec(ctx, "SET PERSIST long_query_time = 7"))

	theirs, err := variables.ProfileAt(ctx, conn.Login{Addr: master.Addr(), Account: mysqltest.Accounts.Control, Timeout: clientTimeout})
	require.NoError(t, err)
	byRoot := profileOf(t, atMaster)
	assert.Positive(t, theirs.TableBytes)
	byRoot.Sources, byRoot.TableBytes = theirs.Sources, theirs.TableBytes // each session changes the sources
	assert.Equal(t, byRoot, theirs, "a watcher and root read the same")
	assert.Equal(t, []string{awkward, roles, variables.Hidden},
		[]string{theirs.Variables["init_connect"], theirs.Variables["mandatory_roles"], theirs.Variables["report_password"]})
	own := ParseSettings(deploy.MyCnf)
	l := LikenessOf(theirs, profileOf(t, s), "db1", own, hasAllLibraries)
	assert.Empty(t, l.Obstacles)
	assert.Regexp(t, "debugging: general_log = ON.*rows out: binlog_ignore_db = scratch", strings.Join(l.Notes, " "))
	assert.Equal(t, []string{"connection_control", "component_validate_password", "mysql_no_login"}, l.Added)

	for name := range theirs.Variables { // as if its my.cnf named them all
		theirs.Sources[name] = "GLOBAL"
	}
	l = LikenessOf(theirs, profileOf(t, s), "db1", own, hasAllLibraries)
	assert.Greater(t, len(l.Options), 350)
	restartLike(t, mysqld, s, l)
	lacks, err := s.AfterClone(ctx, l)
	require.NoError(t, err)
	assert.Empty(t, lacks)
	assert.Equal(t, "OFF", profileOf(t, s).Variables["general_log"])
	if testenv.IsLong() {
		require.NoError(t, mysqld.Restart(ctx))
		assert.Empty(t, l.Lacks(profileOf(t, s)), "a restart loses nothing")
	}

	require.NoError(t, s.SuspendUntilClone(ctx))
	require.NoError(t, s.execWithoutBinlogFresh(ctx, []string{"CREATE USER short IDENTIFIED BY 'short-1A'"}))
	assert.Contains(t, l.Lacks(profileOf(t, s)), "init_connect is empty, not …")
}

func TestEmptyServerGetsANewDataDirectoryAndKeepsItsLogins(t *testing.T) {
	testenv.Long(t)
	ctx := t.Context()
	mysqld, s := unprepared(t)
	here, master := profileOf(t, s), profileOf(t, s)
	master.Variables["lower_case_table_names"], master.Variables["innodb_page_size"] = "1", "8192"
	master.Variables["innodb_data_file_path"], master.Variables["time_zone"] = "ibdata1:20M:autoextend", "Asia/Tokyo"
	l := LikenessOf(master, here, "db1", ParseSettings(deploy.MyCnf), hasAllLibraries)
	require.Len(t, l.Anew, 3)
	_, err := s.InitializeSQL(ctx, l, nil)
	require.ErrorContains(t, err, "databases (shop)")

	statements := []string{"DROP DATABASE shop", "CREATE USER 'debian-sys-maint'@localhost IDENTIFIED BY 'sesame'"}
	for _, account := range factsOf(t, s).Accounts {
		statements = append(statements, "DROP USER '"+strings.Replace(account, "@", "'@'", 1)+"'")
	}
	require.NoError(t, s.exec(ctx, statements...))
	script, err := s.InitializeSQL(ctx, l, nil)
	require.NoError(t, err)
	dir, initFile := DataDirectory(here.Variables["datadir"]), filepath.Join(t.TempDir(), "init.sql")
	require.NoError(t, os.WriteFile(initFile, []byte(script), 0o600))
	options := []string{"--no-defaults", "--initialize-insecure", "--datadir=" + dir.Staging(), "--init-file=" + initFile}
	if os.Getuid() == 0 {
		options = append(options, "--user=0")
	}
	out, err := exec.CommandContext(ctx, mysqld.Install().Mysqld, append(options, l.InitializeOptions()...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NoError(t, mysqld.Stop(ctx))
	require.NoError(t, dir.Exchange())
	require.NoError(t, mysqld.Configure(l.Options.Group()))
	require.NoError(t, mysqld.Start(ctx))

	maintenance := Server{Client: []string{s.Client[0], "--no-defaults", "--user=debian-sys-maint", "--password=sesame",
		"--socket=" + mysqld.Socket}}
	assert.Empty(t, l.Lacks(profileOf(t, maintenance)))
	assert.Equal(t, here.Plugins, profileOf(t, s).Plugins)
}
