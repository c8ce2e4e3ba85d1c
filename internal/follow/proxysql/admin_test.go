package proxysql_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/server"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
)

// admin stands for ProxySQL's admin interface, since no distribution has a ProxySQL to test with: MySQL's protocol, behind it a real
// SQLite with the tables of ProxySQL 2 and 3, and the commands that copy them.
type admin struct {
	server.EmptyHandler
	t       *testing.T
	sqlite  *sqlite
	writers int // the hostgroup that must never have two open
	address string

	mu       sync.Mutex
	commands []string // what changed something
	reads    int      // the SELECTs
	broken   int      // fail the command after so many, 0 for never
	loaded   []string // the writers in force
}

// configLayers have the columns and the checks that matter here.
const configLayers = `
CREATE TABLE mysql_servers (hostgroup_id INT CHECK (hostgroup_id >= 0) NOT NULL DEFAULT 0, hostname VARCHAR NOT NULL, port INT CHECK (port BETWEEN 0 AND 65535) NOT NULL DEFAULT 3306,
	gtid_port INT CHECK ((gtid_port <> port OR gtid_port = 0) AND gtid_port BETWEEN 0 AND 65535) NOT NULL DEFAULT 0,
	status VARCHAR CHECK (UPPER(status) IN ('ONLINE', 'SHUNNED', 'OFFLINE_SOFT', 'OFFLINE_HARD')) NOT NULL DEFAULT 'ONLINE',
	weight INT CHECK (weight BETWEEN 0 AND 10000000) NOT NULL DEFAULT 1, compression INT CHECK (compression IN (0, 1)) NOT NULL DEFAULT 0,
	max_connections INT CHECK (max_connections >= 0) NOT NULL DEFAULT 1000, max_replication_lag INT CHECK (max_replication_lag BETWEEN 0 AND 126144000) NOT NULL DEFAULT 0,
	use_ssl INT CHECK (use_ssl IN (0, 1)) NOT NULL DEFAULT 0, max_latency_ms INT CHECK (max_latency_ms >= 0) NOT NULL DEFAULT 0, comment VARCHAR NOT NULL DEFAULT '',
	PRIMARY KEY (hostgroup_id, hostname, port));
CREATE TABLE disk.mysql_servers AS SELECT * FROM mysql_servers;
CREATE TABLE runtime_mysql_servers AS SELECT * FROM mysql_servers;
CREATE TABLE mysql_replication_hostgroups (writer_hostgroup INT NOT NULL PRIMARY KEY, reader_hostgroup INT NOT NULL UNIQUE, check_type VARCHAR NOT NULL DEFAULT 'read_only', comment VARCHAR NOT NULL DEFAULT '');
CREATE TABLE runtime_mysql_replication_hostgroups AS SELECT * FROM mysql_replication_hostgroups;
CREATE TABLE runtime_proxysql_servers (hostname VARCHAR NOT NULL, port INT NOT NULL DEFAULT 6032);
CREATE TABLE runtime_global_variables (variable_name VARCHAR PRIMARY KEY, variable_value VARCHAR NOT NULL);
INSERT INTO runtime_global_variables VALUES ('admin-cluster_mysql_servers_diffs_before_sync', '3');
CREATE TABLE stats_mysql_connection_pool (hostgroup INT, srv_host VARCHAR, srv_port INT, ConnUsed INT);`

const (
	load = "LOAD MYSQL SERVERS TO RUNTIME"
	save = "SAVE MYSQL SERVERS TO DISK"
)

func newAdmin(t *testing.T, setup string) *admin {
	t.Helper()
	if testing.Short() {
		t.Skip("needs SQLite")
	}
	tools, err := testenv.FindTools(t.Context(), "sqlite3", func(s string) { t.Log(s) }, "sqlite3")
	if err != nil {
		t.Skip("no SQLite: ", err)
	}
	path, err := tools.Path("sqlite3")
	require.NoError(t, err)
	a := &admin{t: t, sqlite: startSQLite(t, path, tools.Env), writers: 10}
	_, err = a.query("ATTACH ':memory:' AS disk;" + configLayers + setup)
	require.NoError(t, err)
	_, err = a.HandleQuery(load)
	require.NoError(t, err)
	_, err = a.HandleQuery(save)
	require.NoError(t, err)
	a.commands = nil

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	a.address = listener.Addr().String()
	var serving sync.WaitGroup
	handshakes := server.NewDefaultServer()
	t.Cleanup(func() { _ = listener.Close(); serving.Wait() })
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer conn.Close()
				c, err := handshakes.NewConn(conn, "admin", "s3cret", a)
				for err == nil && !c.Closed() {
					err = c.HandleCommand()
				}
			})
		}
	})
	return a
}

// HandleQuery runs a statement. After each, whoever loads the tables must not get two writers.
func (a *admin) HandleQuery(statement string) (*mysql.Result, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	run := statement
	switch statement {
	case load:
		run = "DELETE FROM runtime_mysql_servers; INSERT INTO runtime_mysql_servers SELECT * FROM mysql_servers;" +
			"DELETE FROM runtime_mysql_replication_hostgroups; INSERT INTO runtime_mysql_replication_hostgroups SELECT * FROM " +
			"mysql_replication_hostgroups"
	case save:
		run = "DELETE FROM disk.mysql_servers; INSERT INTO disk.mysql_servers SELECT * FROM mysql_servers"
	}
	if !strings.HasPrefix(statement, "SELECT") {
		if a.broken > 0 && len(a.commands) == a.broken {
			return nil, mysql.NewError(1045, "ProxySQL Admin Error: interrupted by the test")
		}
		defer a.checkWriters(statement)
		a.commands = append(a.commands, statement)
	}
	rows, err := a.query(run)
	if err != nil {
		return nil, mysql.NewError(1045, "ProxySQL Admin Error: "+err.Error())
	}
	if !strings.HasPrefix(statement, "SELECT") {
		return &mysql.Result{}, nil
	}
	a.reads++
	names, _, _ := strings.Cut(strings.TrimPrefix(statement, "SELECT "), " FROM")
	if _, alias, has := strings.Cut(names, " AS "); has {
		names = alias
	}
	columns := strings.Split(names, ", ")
	values := [][]any{}
	for _, row := range rows {
		var line []any
		for _, column := range columns {
			line = append(line, fmt.Sprint(row[column]))
		}
		values = append(values, line)
	}
	if len(values) == 0 { // the helper cannot tell the types of no rows
		set := &mysql.Resultset{Values: [][]mysql.FieldValue{}, FieldNames: map[string]int{}}
		for i, column := range columns {
			set.Fields = append(set.Fields, &mysql.Field{Name: []byte(column), Type: mysql.MYSQL_TYPE_VAR_STRING, Charset: 33})
			set.FieldNames[column] = i
		}
		return &mysql.Result{Resultset: set}, nil
	}
	set, err := mysql.BuildSimpleTextResultset(columns, values)
	return &mysql.Result{Resultset: set}, err
}

// checkWriters is the promise: never two writers, and none that takes over while another still has connections.
func (a *admin) checkWriters(statement string) {
	rows, err := a.query(fmt.Sprintf("SELECT 'loaded' AS layer, hostname FROM runtime_mysql_servers WHERE hostgroup_id = %[1]d AND status "+
		"<> 'OFFLINE_HARD' "+
		"UNION ALL SELECT 'edited', hostname FROM mysql_servers WHERE hostgroup_id = %[1]d AND status <> 'OFFLINE_HARD'", a.writers))
	assert.NoError(a.t, err)
	open := map[string][]string{}
	for _, row := range rows {
		layer := fmt.Sprint(row["layer"])
		open[layer] = append(open[layer], fmt.Sprint(row["hostname"]))
	}
	assert.LessOrEqual(a.t, len(open["edited"]), 1, "two writers may be loaded after: %s", statement)
	assert.LessOrEqual(a.t, len(open["loaded"]), 1, "two writers after: %s", statement)
	if len(open["loaded"]) == 1 && len(a.loaded) == 1 {
		assert.Equal(a.t, a.loaded, open["loaded"], "one writer took over from another at once: %s", statement)
	}
	a.loaded = open["loaded"]
}

// sqlite is SQLite's shell with databases in memory.
type sqlite struct {
	mu  sync.Mutex
	in  io.Writer
	out *bufio.Reader
}

func startSQLite(t *testing.T, path string, env []string) *sqlite {
	t.Helper()
	cmd := exec.Command(path, "-json", "-batch")
	cmd.Env = env
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = in.Close(); _ = cmd.Wait() })
	return &sqlite{in: in, out: bufio.NewReader(out)}
}

func (a *admin) query(statement string) (rows []map[string]any, err error) {
	a.sqlite.mu.Lock()
	defer a.sqlite.mu.Unlock()
	if _, err := io.WriteString(a.sqlite.in, statement+";\n.print end\n"); err != nil {
		return nil, err
	}
	var out strings.Builder
	for {
		line, err := a.sqlite.out.ReadString('\n')
		if err != nil {
			return nil, err
		}
		if line == "end\n" {
			break
		}
		out.WriteString(line)
	}
	decoder := json.NewDecoder(strings.NewReader(out.String()))
	decoder.UseNumber()
	if out.Len() > 0 && decoder.Decode(&rows) != nil {
		return nil, errors.New(out.String())
	}
	return rows, nil
}

// exec runs statements as a person does.
func (a *admin) exec(statements ...string) {
	a.t.Helper()
	for _, statement := range statements {
		_, err := a.HandleQuery(statement)
		require.NoError(a.t, err)
	}
}

// readServers shows a table, a line a server: hostgroup, host, state, and what a person set.
func (a *admin) readServers(table string) string {
	a.t.Helper()
	rows, err := a.query("SELECT hostgroup_id || ' ' || hostname || ' ' || status || ' ' || weight || ' ' || max_connections || ' ' || " +
		"use_ssl || ' ' || comment AS line FROM " + table +
		" ORDER BY hostgroup_id, hostname")
	require.NoError(a.t, err)
	var lines []string
	for _, row := range rows {
		lines = append(lines, strings.TrimSpace(fmt.Sprint(row["line"])))
	}
	return strings.Join(lines, "\n")
}
