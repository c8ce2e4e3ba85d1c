package operator

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestBadDaysAreNamedAndTheirRemediesWork(t *testing.T) {
	s := borrowThree(t, stage.Options{Webs: -1})
	t.Run("pile-up", func(t *testing.T) { pileUp(t, s) })
	t.Run("purge", func(t *testing.T) { purgeKeepsWhatIsNeeded(t, s) })
}

func pileUp(t *testing.T, s *stage.Stage) {
	b := e2e.On(t, s)
	master := b.MasterNow()
	b.SQL(master, "CREATE TABLE shop.stock (id INT PRIMARY KEY, v TEXT)", "INSERT INTO shop.stock VALUES (1, '')",
		"CREATE USER legacy IDENTIFIED BY 'Legacy-pw-1'", "GRANT ALL ON *.* TO legacy")
	legacy := e2e.Must(sql.Open("mysql", "legacy:Legacy-pw-1@tcp("+master.Addr()+
		")/shop?tls=preferred&autocommit=1&innodb_lock_wait_timeout=600"))
	defer legacy.Close()
	forgotten := e2e.Must(legacy.Begin())
	defer forgotten.Rollback()
	e2e.Must(forgotten.Exec("UPDATE stock SET v = 'secret' WHERE id = 1"))
	var clients sync.WaitGroup
	pile := func(n int) {
		for range n {
			clients.Go(func() { _, _ = legacy.ExecContext(t.Context(), "UPDATE stock SET v = 'secret too' WHERE id = 1") })
		}
	}
	pile(6)
	p := b.Await("the holder of the lock", func(p api.Product) bool { return p.Problems().Has(summary.LockWaits) })
	remedy := p.Problems().Of(summary.LockWaits)[0].Remedy.Command

	limit := b.Value(master, "SELECT @@max_connections")
	b.SQL(master, "SET GLOBAL max_connections = 40")
	pile(60)
	var screens string
	b.Eventually("status names the account", func(context.Context) error {
		pile(1) // another session may have ended, and left its place free
		screens, _ = b.Try("status")
		if !strings.Contains(e2e.Unwrapped(screens), "mostly by legacy") {
			return errors.New(screens)
		}
		return nil
	})
	screens += b.Run("sessions", "shop") + b.Run("status", "-o", "json")
	assert.Contains(t, screens, "idle, blocks")
	assert.NotContains(t, screens, "secret")
	b.Run(strings.Fields(remedy)[1:]...)
	clients.Wait()
	require.Error(t, forgotten.Commit())
	require.NoError(t, legacy.Close())
	b.SQL(master, "SET GLOBAL max_connections = "+limit)
	assert.Contains(t, e2e.Unwrapped(b.Run("history", "shop")), "of legacy@")
	b.Refuses("belongs to replication", "kill", "shop", master.Name,
		b.Value(master, "SELECT MIN(ID) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"))
	b.SQL(master, "DROP TABLE shop.stock", "DROP USER legacy")
}

func purgeKeepsWhatIsNeeded(t *testing.T, s *stage.Stage) {
	b := e2e.On(t, s)
	master, slave := b.MasterNow(), s.Chain.At(testenv.Slave)
	logs := func() (names []string) {
		for _, row := range e2e.Must(conn.QueryStrings(t.Context(), master.DB(), "SHOW BINARY LOGS")) {
			names = append(names, row[0])
		}
		return names
	}
	nextLog := func() string {
		b.SQL(master, "FLUSH LOCAL BINARY LOGS")
		all := logs()
		return all[len(all)-1]
	}
	write := func(megabytes int) {
		b.SQL(master, slices.Repeat([]string{"INSERT INTO shop.bulk (v) VALUES (REPEAT('x', 250000))"}, 4*megabytes)...)
	}
	purgesUpTo := func(oldest, neededBy string) {
		t.Helper()
		b.Eventually("the purge up to "+oldest, func(context.Context) error {
			if out := b.Run("purge-logs", "shop"); logs()[0] != oldest || !strings.Contains(out, neededBy) {
				return errors.New(out)
			}
			return nil
		})
	}
	logSize := b.Value(master, "SELECT @@max_binlog_size")
	b.SQL(master, "SET GLOBAL max_binlog_size = DEFAULT")
	b.SQL(master, "CREATE TABLE shop.bulk (id SERIAL PRIMARY KEY, v LONGTEXT)", "CREATE USER cdc IDENTIFIED BY 'Capture-pw-1'",
		"GRANT REPLICATION SLAVE ON *.* TO cdc", "INSERT INTO shop.bulk (v) VALUES ('')")
	missed := nextLog() // before the slave stops, or it would lack a write probe of an earlier log
	require.NoError(t, slave.AwaitApplied(t.Context(), e2e.Executed(t, master).String()))
	b.Pause("the slave stays stopped")
	b.SQL(slave, "STOP REPLICA")
	write(1)
	unread := nextLog()
	write(30)
	current := nextLog()
	before := logs()
	b.Run("purge-logs", "shop", "--dry-run")
	require.Equal(t, before, logs())
	purgesUpTo(missed, missed+" "+slave.Name)

	host, port, _ := strings.Cut(master.Addr(), ":")
	reader := exec.CommandContext(t.Context(), filepath.Join(filepath.Dir(s.Chain.Install.Mysqldump), "mysqlbinlog"), "--no-defaults", "-R",
		"-ucdc", "-pCapture-pw-1", "-h"+host, "-P"+port, "--stop-never", "--connection-server-id=77", unread)
	e2e.Must(reader.StdoutPipe()) // nobody reads it
	require.NoError(t, reader.Start())
	b.AwaitValue(master, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'cdc' AND TIME > 1", "1")
	b.SQL(slave, "START REPLICA")
	b.AwaitValue(slave, "SELECT COUNT(*) FROM shop.bulk", fmt.Sprint(1+4*31))
	purgesUpTo(unread, "a reader at")
	require.NoError(t, reader.Process.Kill())
	_ = reader.Wait() // it was killed
	purgesUpTo(current, "")
	b.SQL(master, "DROP TABLE shop.bulk", "DROP USER cdc", "SET GLOBAL max_binlog_size = "+logSize)
}
