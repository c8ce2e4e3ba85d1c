package hosts

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
)

const (
	initCommand   = `export $KEYS; failoverd init --yes --product shop --store "$STORE"`
	mysqldProcess = "systemctl show --value --property MainPID mysql"
)

// configureMySQL gives a server the settings that it had before failoverd came.
func (t *trial) configureMySQL(h *Host, settings string) {
	t.run(h, "echo '[mysqld] bind-address=0.0.0.0 "+settings+"' | tr ' ' '\\n' >/etc/mysql/mysql.conf.d/shop.cnf; systemctl restart mysql")
}

// openShop gives db1 data and an application that writes to it directly.
func (t *trial) openShop() {
	t.createShop(t.db(1))
	t.sql(t.db(1), `USE shop; CREATE TABLE orders (id INT PRIMARY KEY, note CHAR(64)); SET cte_max_recursion_depth = 50000, binlog_format = ROW;
		INSERT INTO orders WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000) SELECT i, SHA2(i, 256) FROM n`)
	t.app = startApplication(t.site, t.db(1).Address+":3306")
	t.awaitWrites()
	t.since = time.Now()
}

// moveShop lets the application follow the master, and finds its old data at the next one.
func (t *trial) moveShop() {
	const orders = "SELECT COUNT(*), BIT_XOR(CRC32(note)) FROM shop.orders"
	want := t.sql(t.db(1), orders)
	require.True(t, strings.HasPrefix(want, "50000\t"), want)
	t.run(t.desk(), "failoverd doctor shop")
	t.app.writeTo(proxy)
	t.awaitWrites()
	t.switchover()
	for _, h := range t.site.Hosts {
		assert.Equal(t, want, t.sql(h, orders), h.Name)
	}
	t.assertPromotions(promote.Switchover)
}

func fromOneServer(t *trial) {
	t.configureMySQL(t.db(1), "gtid_mode=OFF enforce_gtid_consistency=OFF")
	t.openShop()
	require.Equal(t, "OFF", t.sql(t.db(1), "SELECT @@gtid_mode"))
	t.run(t.db(1), ownPasswords) // the other hosts keep root's login by the socket
	process := t.run(t.db(1), mysqldProcess)
	t.setUpAsThePageSays()
	t.note("%s", t.setUp)
	assert.Equal(t, process, t.run(t.db(1), mysqldProcess), "the server in use was restarted")
	assert.NotContains(t, t.run(t.db(1), "failoverd doctor shop"), "mysqld-rewind.conf", "that drop-in is installed")
	t.moveShop()

	cloned := t.lastClone(t.db(1))
	t.restartsMySQL(func() { t.run(t.db(1), "systemctl restart mysql") }, t.db(1))
	assert.Equal(t, "ON\t1", t.sql(t.db(1), "SELECT @@gtid_mode, @@super_read_only"), "the old option file must not win at the next start")
	t.awaitHealthy()
	assert.Equal(t, cloned, t.lastClone(t.db(1)))
}

func fromRunningChain(t *trial) {
	for i, h := range t.site.Hosts {
		t.sql(h, "RESET BINARY LOGS AND GTIDS")
		t.configureMySQL(h, fmt.Sprintf("server_id=%d gtid_mode=ON enforce_gtid_consistency=ON innodb_native_foreign_keys=ON", i+1))
	}
	t.sql(t.db(1), "CREATE USER repl IDENTIFIED BY 'repl-secret'; GRANT REPLICATION SLAVE ON *.* TO repl")
	for replica, source := range map[int]int{2: 1, 3: 2, 4: 1} {
		t.sql(t.db(replica), "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '"+t.db(source).Address+"', SOURCE_USER = 'repl', "+
			"SOURCE_PASSWORD = 'repl-secret', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1, SOURCE_CONNECT_RETRY = 1; "+
			"START REPLICA; SET PERSIST read_only = ON")
	}
	t.openShop()
	for _, h := range t.site.Hosts {
		t.awaitScript(h, "mysql -Ne 'SELECT id FROM shop.ledger LIMIT 1' | grep .")
	}
	t.run(t.db(1), "cp /var/lib/mysql/ca.pem /mnt/source-ca.pem")
	t.run(t.db(4), "install -m 644 /mnt/source-ca.pem /var/lib/mysql")
	t.setLink(t.db(4), "SOURCE_SSL = 1, SOURCE_SSL_CA = '/var/lib/mysql/source-ca.pem'")
	t.setLink(t.db(3), "SOURCE_SSL = 1")
	t.run(t.db(3), "apt reinstall -y mysql-server") // its script alters an account, which is errant there
	t.past = &past{}
	process := t.run(t.db(1), mysqldProcess)
	t.setUpAsThePageSays()
	t.note("%s", t.setUp)
	assert.Equal(t, []string{"errant"}, t.past.cures)
	t.assertKeysAreReplacedOnceNoLinkVerifies()
	assert.Equal(t, process, t.run(t.db(1), mysqldProcess), "the master was restarted")
	t.run(t.db(1), "failoverd doctor shop --fix --yes")
	t.moveShop()
	t.assertLinksAreVerified()
	t.each(t.site.Hosts, "test -z \"$(mysql -Ne 'SELECT * FROM performance_schema.clone_status')\"")
}

// setLink gives a replica's link other options, and waits until it has connected anew.
func (t *trial) setLink(replica *Host, options string) {
	change := "STOP REPLICA IO_THREAD; CHANGE REPLICATION SOURCE TO " + options + "; START REPLICA IO_THREAD"
	t.awaitScript(replica, `mysql -e "`+change+`"`) // mode auto may start the receiver first
	t.awaitScript(replica, `mysql -e 'SHOW REPLICA STATUS' --vertical | grep 'Replica_IO_Running: Yes'`)
}

// assertKeysAreReplacedOnceNoLinkVerifies begins with a chain whose dump slave verifies the master's own CA.
func (t *trial) assertKeysAreReplacedOnceNoLinkVerifies() {
	const ownKeys = "test ! -e /var/lib/mysql/server-cert.pem.before-failoverd"
	master, dump := t.db(1), t.db(4)
	t.each([]*Host{master, dump}, ownKeys)
	enrollAgain := func(h *Host, roles string) string {
		return t.run(h, "failoverd enroll --yes "+t.token("--role "+roles))
	}
	assert.Contains(t, oneLine(enrollAgain(master, "watcher,database")), "MySQL keeps its own certificate")
	t.run(master, ownKeys)

	t.setLink(dump, "SOURCE_SSL_CA = ''")
	enrollAgain(master, "watcher,database")
	enrollAgain(dump, "dump,web")
	t.each([]*Host{master, dump}, "! "+ownKeys)
	t.awaitHealthy()
}

// token makes a token at db1.
func (t *trial) token(flags string) string {
	return t.run(t.db(1), "failoverd token create --product shop "+flags+" 2>/dev/null")
}

func enrollKilled(t *trial) {
	t.configureMySQL(t.db(1), "gtid_mode=OFF enforce_gtid_consistency=OFF")
	t.openShop()
	kills := t.killAtEachStep(t.db(1), initCommand)
	for i, roles := range []string{"watcher,database", "watcher,database", "dump,web"} {
		h, command := t.db(i+2), "failoverd enroll --yes "+t.token("--role "+roles)
		kills += t.killAtEachStep(h, command)
		before := t.hostState(h)
		t.run(h, "test -e /etc/failoverd/enrolled; "+command)
		assert.Equal(t, before, t.hostState(h), "a finished enrollment was repeated")
	}
	t.note("killed %d times", kills)
	t.run(t.db(1), modeAuto)
	t.shareOperator(t.db(1))
	t.awaitHealthy()
	t.moveShop()
	t.snapshotNow()
}

// killAtEachStep repeats a command until it ends by itself. It kills it after each step that is new, and in the first wait after that.
func (t *trial) killAtEachStep(h *Host, command string) (kills int) {
	seen := map[string]bool{}
	for ; ; kills++ {
		require.Less(t, kills, 60, "%s never finishes", h.Name)
		ctx, kill := context.WithTimeout(t.Context(), patience)
		cmd := h.Command(ctx, t.site.Assignments()+"exec 2>&1; "+command+" --verbose")
		out, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		var said, step, killedAt string
		for lines := bufio.NewScanner(out); killedAt == "" && lines.Scan(); {
			said += lines.Text() + "\n"
			moment := strings.TrimSpace(lines.Text())
			switch {
			case strings.HasPrefix(moment, "✓"):
				step = moment
			case strings.HasPrefix(moment, "…"):
				moment = "the wait after " + step
			default:
				continue
			}
			if !seen[moment] {
				seen[moment], killedAt = true, moment
				kill()
			}
		}
		err = cmd.Wait()
		kill()
		if killedAt == "" {
			require.NoError(t, err, "%s after %d kills:\n%s", h.Name, kills, said)
			require.Greater(t, kills, 3, "too few steps were seen:\n%s", said)
			return kills
		}
		t.Logf("%s: killed at %s", h.Name, killedAt)
		// A killed process loses its command line before its last thread releases the host's lock.
		t.awaitScript(h, "! pgrep --full '^failoverd (init|enroll)' && flock --nonblock /etc/systemd/system true")
	}
}

// hostState is all that an enrollment could change on a host, but for the two files that a timer keeps current.
func (t *trial) hostState(h *Host) string {
	return t.run(h, `find /etc/failoverd /etc/mysql /etc/systemd/system /var/lib -path '/var/lib/*' ! -path '/var/lib/failoverd*' -prune -o \
			-path '/var/lib/failoverd*/*' -prune -o ! -name machine -printf '%p %m %u\n' \
			-type f ! -name 'watchers' -exec sha256sum {} + | sort
		systemctl show --property Id,UnitFileState,InvocationID mysql failoverd-{watcher,guard,dump,follow}
		mysql -Ne 'SELECT user, host FROM mysql.user; SHOW DATABASES; SELECT * FROM performance_schema.persisted_variables'`)
}
