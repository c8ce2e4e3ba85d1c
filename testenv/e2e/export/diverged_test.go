package export

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/e2e"
)

func TestRestoreRefusesToSilentlyStopAtAPurgedFlushPrivileges(t *testing.T) {
	l := newLab(t)
	master, slave := l.target, l.source
	host, port, err := net.SplitHostPort(master.Addr())
	require.NoError(t, err)
	write := func(statements ...string) {
		run(t, master, statements...)
		wait := fmt.Sprintf("SELECT WAIT_FOR_EXECUTED_GTID_SET('%s', 120)", column(t, master, "SELECT @@gtid_executed")[0])
		require.Equal(t, []string{"0"}, column(t, slave, wait))
	}
	run(t, master, "CREATE USER feeder IDENTIFIED BY 'feeder'", "GRANT REPLICATION SLAVE ON *.* TO feeder",
		l.install.Words("RESET BINARY LOGS AND GTIDS"))
	run(t, slave, "STOP REPLICA", l.install.Words("RESET BINARY LOGS AND GTIDS"), "SET GLOBAL read_only = ON",
		fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %s, SOURCE_USER = 'feeder', SOURCE_PASSWORD = 'feeder', "+
			"SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1", host, port), "START REPLICA")
	write("CREATE DATABASE shop", "CREATE TABLE shop.t (id INT PRIMARY KEY)")
	l.backup(t, "run", "--once")
	flushed := time.Now()
	run(t, slave, "FLUSH PRIVILEGES")
	write("INSERT INTO shop.t VALUES (1)")
	run(t, slave, "FLUSH BINARY LOGS")
	var file, size, encrypted string
	rows := e2e.Must(slave.DB().QueryContext(t.Context(), "SHOW BINARY LOGS"))
	defer rows.Close()
	for rows.Next() {
		require.NoError(t, rows.Scan(&file, &size, &encrypted))
	}
	require.NoError(t, rows.Err())
	run(t, slave, "PURGE BINARY LOGS TO '"+file+"'")
	l.backup(t, "run", "--once")
	l.requireChoice(t)

	logFile := e2e.Must(os.Create(filepath.Join(l.dir, "service.log")))
	defer logFile.Close()
	service := exec.CommandContext(t.Context(), e2e.Program(t), "backup", "run", "--config", l.config)
	service.Stdout, service.Stderr = logFile, logFile
	require.NoError(t, service.Start())
	assert.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.Contains(c, string(e2e.Must(os.ReadFile(logFile.Name()))), "the recovery point does not follow the master")
	}, time.Minute, 100*time.Millisecond)
	require.NoError(t, service.Process.Signal(os.Interrupt))
	_ = service.Wait()
	reaches := regexp.MustCompile(`"restorableUntil":\s*"([^"]+)"`).FindAllStringSubmatch(l.backup(t, "ls", "shop", "-o", "json"), -1)
	require.NotEmpty(t, reaches)
	for _, until := range reaches {
		assert.True(t, e2e.Must(time.Parse(time.RFC3339Nano, until[1])).Before(flushed), until[1])
	}

	l.requireChoice(t) // the stored log now has a gap
}

// requireChoice requires a refusal that names the flags for the newer and for the older state.
func (l *lab) requireChoice(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	code, _, errs := e2e.Run(t, "backup", "export", "shop", "--config", l.config, "--to", dir)
	require.NotZero(t, code, errs)
	refused, _, errs := e2e.Run(t, "backup", "restore", "shop", "--config", l.config, "--new", dir)
	require.Equal(t, code, refused, errs)
	assert.NoDirExists(t, dir)
	choices := regexp.MustCompile(`"(--[^"]+)"`).FindAllStringSubmatch(errs, -1)
	require.Len(t, choices, 2, errs)
	assert.Contains(t, choices[0][1], "--include-diverged")
	for _, choice := range choices {
		l.export(t, strings.Fields(choice[1])...)
	}
}
