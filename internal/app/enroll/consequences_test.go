package enroll

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/local"
)

func TestOnlyCronJobsThatRunMySQLAreNamed(t *testing.T) {
	root := t.TempDir()
	for path, text := range map[string]string{
		"/etc/cron.d/direct": "0 3 * * * root /usr/bin/mysql shop </opt/tidy.sql\n", "/var/spool/cron/crontabs/app": "0 3 * * * /opt/job.sh\n",
		"/opt/job.sh": "echo 'DO 1' | mysql\n", "/etc/cron.daily/other": "# mysql once\ndu /var/lib/mysql >/dev/null\nmysqldump shop\n",
	} {
		require.NoError(t, file{root + path, text, public}.write())
	}
	assert.Equal(t, []string{root + "/etc/cron.d/direct", root + "/var/spool/cron/crontabs/app"}, jobsWithMySQL(root))
}

func TestCommandLineIsRefusedOnlyIfItHidesTheSettings(t *testing.T) {
	included := t.TempDir() + "/my.cnf"
	require.NoError(t, file{included, "[mysqld]\n!include " + homeFile + "\n", public}.write())
	for refusals, launches := range [][]local.Launch{
		{{}, {Args: []string{"--basedir=/usr", "--gtid-mode=on"}, Home: "/usr"}, {Defaults: []string{"--defaults-file=" + included}}},
		{{Args: []string{"--gtid-mode=OFF"}}, {Defaults: []string{"--no-defaults"}}, {Defaults: []string{"--defaults-file=/dev/null"}}},
	} {
		for _, launch := range launches {
			s := sight{launch: launch, settings: local.Settings{{Name: "gtid_mode", Value: "ON"}}}
			assert.Len(t, s.ofLaunch(), refusals, "%+v", launch)
		}
	}
}
