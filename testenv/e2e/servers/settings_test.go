package servers

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestSettingsTellTheTruth(t *testing.T) {
	e2e.SkipIfShort(t)
	install, err := testenv.FindServer(t.Context(), nil)
	require.NoError(t, err)
	programs := filepath.Dir(install.Mysql)
	if exec.CommandContext(t.Context(), filepath.Join(programs, "my_print_defaults"), "--version").Run() != nil {
		t.Skip("needs the program my_print_defaults")
	}
	t.Setenv("PATH", programs+":"+os.Getenv("PATH"))
	myCnf := []string{"slow_query_log = no", "enable-log-slow-extra", "skip-local-infile = 0", "maximum-sort_buffer_size = 8M",
		"log_timestamps = 1", "optimizer_switch = index_merge=off", "binlog_expire_logs_seconds = 1", "long_query_time = 0.000001",
		"[mysqld-" + mysqlversion.SeriesOf(install.Version).String() + "]", "net_retry_count = 17", "[mysqld]"}
	servers := slices.DeleteFunc(testenv.DefaultServers(), func(s testenv.ServerSpec) bool { return s.Seat == testenv.Dump })
	// The test is about this my.cnf, and leaves other settings behind.
	b := e2e.On(t, e2e.NewStageAt(t, nil, stage.Options{Rewind: true, Webs: -1, Chain: testenv.Options{Config: myCnf, Servers: servers}}))
	b.Await("the chain is healthy", e2e.Healthy)
	b.SQL(b.MasterNow(), "GRANT PERSIST_RO_VARIABLES_ADMIN ON *.* TO control") // as "failoverd grants" does

	spelledValuesAreResetToThoseOfTheStart(b)
	raisedExpiryHoldsAtTheNextStart(b)
	secondChangeReachesEveryServer(b)
}

// settingsOf returns the table of these variables, once all guards tell of their option files.
func settingsOf(b *e2e.Bed, names ...string) (table api.ProductSettings) {
	b.Eventually("the guards answer", func(context.Context) error {
		code, out, errs := e2e.Command(b.T, b.Stage, append([]string{"settings", b.Product, "-o", "json"}, names...)...)
		table = api.ProductSettings{}
		if code != e2e.ExitDone || json.Unmarshal([]byte(out), &table) != nil || len(table.Unguarded)+len(table.Unread) > 0 {
			return errors.New(out + errs)
		}
		return nil
	})
	return table
}

func spelledValuesAreResetToThoseOfTheStart(b *e2e.Bed) {
	for _, v := range settingsOf(b).Variables {
		assert.Equal(b.T, v.Name == "init_file", v.Differs, "%+v", v) // each of these servers has its own
	}
	for name, value := range map[string]string{"slow_query_log": "ON", "log_slow_extra": "OFF", "local_infile": "OFF",
		"sort_buffer_size": "1M", "log_timestamps": "'UTC'", "optimizer_switch": "mrr=off", "net_retry_count": "5", "long_query_time": "3"} {
		query := "SELECT @@GLOBAL." + name
		was := b.Value(b.MasterNow(), query)
		b.MustType("settings shop --yes " + name + " = " + value)
		require.NotEqual(b.T, was, b.Value(b.MasterNow(), query), name)
		b.MustType("settings shop --yes --reset " + name)
		for _, server := range b.Chain.Servers {
			assert.Equal(b.T, was, b.Value(server, query), "%s at %s", name, server.Name)
		}
	}
}

func raisedExpiryHoldsAtTheNextStart(b *e2e.Bed) {
	slave := b.Chain.At(testenv.Slave)
	b.MustType("settings shop --yes binlog_expire_logs_seconds=2592000")
	b.SQL(slave, "FLUSH LOCAL BINARY LOGS", "DO SLEEP(2)", "SET PERSIST net_retry_count = 17", "RESET PERSIST net_retry_count")
	b.Eventually("the guard has made up for another SET PERSIST", func(context.Context) error {
		if datadir.ExpiryIsLate(filepath.Join(slave.Dir, "data")) {
			return errors.New("not yet")
		}
		return nil
	})
	logs := filepath.Join(slave.Dir, "data", "binlog.[0-9]*")
	before := e2e.Must(filepath.Glob(logs))
	require.Greater(b.T, len(before), 1)
	b.Do(slave.Restart)
	assert.Subset(b.T, e2e.Must(filepath.Glob(logs)), before)
	b.Await("the chain is healthy", e2e.Healthy)

	b.MustType("settings shop --yes binlog_expire_logs_seconds=3000000") // the slave now lists two persisted values
	b.MustType("settings shop --yes --reset binlog_expire_logs_seconds")
	assert.Equal(b.T, "0", b.Value(slave, "SELECT COUNT(*) FROM performance_schema.persisted_variables WHERE VARIABLE_NAME LIKE '%expire%'"))
	b.MustType("settings shop --yes binlog_expire_logs_seconds=2592000")
}

func secondChangeReachesEveryServer(b *e2e.Bed) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		b.Type("settings shop --yes innodb_read_io_threads=7") // it may see the second one begin
	}()
	b.Await("a server is done", func(p api.Product) bool {
		return p.Rolling != nil && p.Rolling.Servers[0].Stage == promote.RestartDone
	})
	b.MustType("settings shop --yes innodb_write_io_threads=6")
	<-ended
	for _, server := range b.Chain.Servers {
		assert.Equal(b.T, "7 6", b.Value(server, "SELECT CONCAT_WS(' ', @@innodb_read_io_threads, @@innodb_write_io_threads)"), server.Name)
	}
}
