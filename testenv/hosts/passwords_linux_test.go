package hosts

import (
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
)

var mysqlUsers = map[string]string{"probe": "failoverd_probe", "control": "failoverd", "replication": "failoverd_repl",
	"dump": "failoverd_dump"}

// passwords returns those of shop, by account.
func (t *trial) passwords() map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(t.run(t.desk(), "failoverd passwords show shop")) {
		fields := strings.Fields(line)
		all[fields[0]] = fields[1]
	}
	require.Len(t, all, len(mysqlUsers))
	return all
}

// logins counts the passwords that log in, over all hosts.
func (t *trial) logins(passwords map[string]string) (n int) {
	script := ""
	for account, password := range passwords {
		script += fmt.Sprintf("MYSQL_PWD='%s' mysql --no-defaults -h 127.0.0.1 -u %s -Ne \"SELECT 'logged in'\" 2>&1 || true\n", password,
			mysqlUsers[account])
	}
	for _, h := range t.site.Hosts {
		n += strings.Count(t.run(h, script), "logged in")
	}
	return n
}

func rotatePasswords(t *trial) {
	if *byFiles {
		t.Skip("the command needs an installation with tokens")
	}
	files := map[string]string{}
	for account := range mysqlUsers {
		files[account] = t.run(t.db(1), "cat /etc/failoverd/secrets/"+account)
	}
	assert.Zero(t, t.logins(files), "the first product has passwords of its own")
	former := t.passwords()

	began := time.Now()
	t.Log(t.run(t.desk(), "failoverd passwords rotate shop --yes --wait 1m"))
	t.note("the rotation took %s", time.Since(began).Round(100*time.Millisecond))

	now := t.passwords()
	assert.Zero(t, t.logins(former))
	assert.Equal(t, len(now)*len(t.site.Hosts), t.logins(now))
	t.awaitShipped(time.Now())
	writes := t.app.Since(began)
	t.note("its longest pause was %s", writes.Outage(began).Round(time.Millisecond))
	assert.Empty(t, writes.Errors(), "writes that failed")
	for _, e := range t.history() {
		assert.Contains(t, []journal.Result{"", journal.ResultDone}, e.Result, "%+v", e)
	}

	dumpAndDrill(t) // it restarts the service
	_, err := t.try(t.desk(), "failoverd backup run --check")
	assert.NoError(t, err)
	out, _ := t.try(t.db(1), "failoverd doctor shop --fix --dry-run")
	assert.Contains(t, out, " 0 errors")
	killMaster(t)
	for _, h := range t.site.Hosts {
		logs := t.run(h, "journalctl --no-pager; cat /var/log/mysql/error.log || true")
		for account := range now {
			assert.False(t, strings.Contains(logs, now[account]) || strings.Contains(logs, former[account]), "%s in %s's logs", account, h.Name)
		}
	}
}
