package local

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLoginFileHasOnlyTheLogin(t *testing.T) {
	assert.Equal(t, "[client]\nuser=\"root\"\npassword=\"a \\\"b\\\" \\\\ #c\\nd\"\nloose-ssl-mode=\"REQUIRED\"\nget-server-public-key\n",
		loginFile("--user=root\n--table\n--password\n--password=a \"b\" \\ #c\nd\n--init-command=SET autocommit = 0\n--database=gone\n"+
			"--loose_ssl_mode=REQUIRED\n--get-server-public-key\n--tee=log\n"))
	assert.Equal(t, "[client]\n", loginFile(""))
}

// withOptionFile lets the programs of the server's installation read one option file in place of root's.
func withOptionFile(t *testing.T, mysql string) (write func(text string)) {
	printer := filepath.Join(filepath.Dir(mysql), "my_print_defaults")
	if exec.CommandContext(t.Context(), printer, "--version").Run() != nil {
		t.Skip("needs the program my_print_defaults")
	}
	dir := t.TempDir()
	options := filepath.Join(dir, "my.cnf")
	for name, script := range map[string]string{
		"my_print_defaults": `exec ` + printer + ` --defaults-file=` + options + ` "$@"`,
		"mysql":             `case $1 in --defaults-file=*) ;; *) set -- --defaults-file=` + options + ` "$@"; esac; exec ` + mysql + ` "$@"`,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	}
	t.Setenv("PATH", dir)
	t.Setenv("MYSQL_TEST_LOGIN_FILE", filepath.Join(dir, "mylogin.cnf"))
	return func(text string) { require.NoError(t, os.WriteFile(options, []byte(text), 0o600)) }
}

func TestOnlyTheLoginIsTakenFromRootsOptionFiles(t *testing.T) {
	mysqld, plain := unprepared(t)
	ctx, write := t.Context(), withOptionFile(t, plain.Client[0])
	require.NoError(t, plain.exec(ctx, `ALTER USER root@localhost IDENTIFIED BY 'it''s "#1" \\ '`, "CREATE TABLE shop.t (n INT)",
		"SET GLOBAL sql_safe_updates = ON, GLOBAL sql_select_limit = 1, GLOBAL max_join_size = 1"))
	login := "[client]\nuser = root\nsocket = " + mysqld.Socket + "\n"
	write(login + `password = "it's \"#1\" \\ "` + "\n[mysql]\nsafe-updates\ntable\nverbose\nshow-warnings\nvertical\nhtml\n" +
		"database = gone\ninit-command = SET sql_log_bin = 0\ntee = " + filepath.Join(t.TempDir(), "log") + "\n")
	assert.Equal(t, []string{"shop"}, factsOf(t, Server{}).Databases)
	assert.NoError(t, Server{}.exec(ctx, "DELETE FROM shop.t"))
	var out, complaint strings.Builder
	args := []string{"--skip-column-names", "--execute=DELETE FROM shop.t; SELECT @@sql_log_bin"}
	require.NoError(t, RunAsRoot(ctx, args, nil, &out, &complaint))
	assert.Equal(t, "1\n", out.String()+complaint.String())
	var logins RootLogins
	assert.False(t, logins.Denied(ctx, 1, mysqld.Socket))

	require.NoError(t, Server{}.exec(ctx, "ALTER USER root@localhost IDENTIFIED BY 'new' FAILED_LOGIN_ATTEMPTS 2 PASSWORD_LOCK_TIME 1"))
	for range 3 {
		assert.True(t, logins.Denied(ctx, 1, mysqld.Socket))
	}
	assert.False(t, logins.Denied(ctx, 2, filepath.Join(t.TempDir(), "stopped.sock")), "a server that is down denies nobody")
	write(login + "password = new\n")
	assert.False(t, logins.Denied(ctx, 1, mysqld.Socket), "root is not locked")
}

func TestHostsPasswordsReturnAfterACloneWhateverThePasswordPolicy(t *testing.T) {
	mysqld, s := unprepared(t)
	ctx := t.Context()
	require.NoError(t, s.exec(ctx, "CREATE USER keeper@localhost IDENTIFIED BY 'weak'", "SET GLOBAL password_history = 3",
		"INSTALL COMPONENT 'file://component_validate_password'"))
	for _, password := range []string{"weak", "weak", strings.Repeat("long ", 14)} {
		require.NoError(t, s.exec(ctx, LoginsInitFile("--password=old\n--user=keeper\n--password="+password+"\n", "")+"DO 0"))
		keeper := Server{Client: []string{s.Client[0], "--no-defaults", "--user=keeper", "--password=" + password, "--socket=" + mysqld.Socket}}
		assert.NoError(t, keeper.exec(ctx, "DO 0"), password)
	}
}
