package local

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// Facts is the configuration and contents of the local MySQL server.
type Facts struct {
	// Variables has the global variables by name, and Persisted lists those of mysqld-auto.cnf.
	Variables map[string]string
	Persisted []string
	// Plugins lists the active plugins.
	Plugins []string
	// Databases and Accounts omit those that come with MySQL and its package, and failoverd's heartbeat database. An account is user@host.
	Databases, Accounts []string
	// Source is the host:port that the server replicates from, or empty. HasReplicas is true if a replica is connected.
	Source      string
	HasReplicas bool
	// Replicates is true if the receiver and the applier of the link without a name run.
	Replicates bool
	// VerifiesSource is true if one of the server's links verifies the certificate of its source.
	VerifiesSource bool
	// Fed is true if the server has the channel by which a peer feeds a standby.
	Fed bool
	// HasEvents is true if a scheduled event is enabled, as on a clone or a former master.
	HasEvents bool
}

// DumpUser begins the name of the dump service's account. It reads the binary log like a replica, but does not count as one.
const DumpUser = "failoverd_dump"

const systemSchemas = "('mysql', 'sys', 'information_schema', 'performance_schema')"

// moreThanHeartbeatSQL is true if the database failoverd holds any table, routine or event besides failoverd's own.
const moreThanHeartbeatSQL = "EXISTS (SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'failoverd' " +
	"AND TABLE_NAME NOT IN ('heartbeat', 'sites')) OR EXISTS (SELECT 1 FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'failoverd') " +
	"OR EXISTS (SELECT 1 FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'failoverd')"

// factsSQL has a query for each kind of fact. The first column names the kind.
var factsSQL = []string{
	"SELECT 'variable', VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema.global_variables",
	"SELECT 'persisted', VARIABLE_NAME FROM performance_schema.persisted_variables",
	"SELECT 'plugin', PLUGIN_NAME FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE'",
	"SELECT 'database', SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN " + systemSchemas +
		" AND (CAST(SCHEMA_NAME AS BINARY) <> 'failoverd' OR " + moreThanHeartbeatSQL + ")",
	"SELECT 'account', CONCAT(User, '@', Host) FROM mysql.user WHERE NOT " + conn.IsBuiltInAccount,
	"SELECT 'source', CONCAT(HOST, ':', PORT) FROM performance_schema.replication_connection_configuration WHERE HOST <> '' " +
		"ORDER BY CHANNEL_NAME LIMIT 1",
	"SELECT 'replica', ID FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%' AND USER NOT LIKE '" + DumpUser + "%' LIMIT 1",
	"SELECT 'replicates', 1 FROM performance_schema.replication_connection_status c JOIN performance_schema.replication_applier_status a " +
		"USING (CHANNEL_NAME) WHERE CHANNEL_NAME = '' AND c.SERVICE_STATE = 'ON' AND a.SERVICE_STATE = 'ON'",
	"SELECT 'verifies', 1 FROM DUAL WHERE EXISTS (" + conn.VerifyingLinksSQL + ")",
	"SELECT 'feed', PORT FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME = '" + topology.FeedChannel + "'",
	"SELECT 'event', STATUS FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' LIMIT 1",
}

// Facts reads the server's variables, plugins, databases, accounts and replication state.
func (s Server) Facts(ctx context.Context) (Facts, error) {
	rows, err := s.run(ctx, factsSQL)
	if err != nil {
		return Facts{}, err
	}
	f := Facts{Variables: map[string]string{}}
	lists := map[string]*[]string{"persisted": &f.Persisted, "plugin": &f.Plugins, "database": &f.Databases, "account": &f.Accounts}
	for _, row := range rows {
		switch list := lists[row[0]]; {
		case row[0] == "variable" && len(row) == 3:
			f.Variables[row[1]] = row[2]
		case len(row) != 2:
			return Facts{}, fmt.Errorf("mysql prints %q, which is no result", row[0])
		case list != nil:
			*list = append(*list, row[1])
		case row[0] == "source":
			f.Source = row[1]
		case row[0] == "replica":
			f.HasReplicas = true
		case row[0] == "replicates":
			f.Replicates = true
		case row[0] == "verifies":
			f.VerifiesSource = true
		case row[0] == "feed":
			f.Fed = true
		case row[0] == "event":
			f.HasEvents = true
		}
	}
	return f, nil
}

// Port returns the TCP port of the server.
func (f Facts) Port() int {
	port, _ := strconv.Atoi(f.Variables["port"])
	return port
}

// Writable reports whether clients can write.
func (f Facts) Writable() bool { return f.Variables["read_only"] == "OFF" }

// SemiSync reports whether semi-sync is on, as a source or as a replica.
func (f Facts) SemiSync() bool { return f.WaitsForAcks() || f.Acknowledges() }

// InChain reports whether the server has a source or a replica.
func (f Facts) InChain() bool { return f.Source != "" || f.HasReplicas }

// HasAccount reports whether the user may log in from every host, as failoverd's accounts do.
func (f Facts) HasAccount(user string) bool { return slices.Contains(f.Accounts, user+"@%") }

// Contents describes what a clone would overwrite: databases, and accounts other than the given users. It is empty for a new server.
func (f Facts) Contents(users []string) string {
	accounts := slices.DeleteFunc(slices.Clone(f.Accounts), func(account string) bool {
		user, everywhere := strings.CutSuffix(account, "@%")
		return everywhere && slices.Contains(users, user)
	})
	var parts []string
	for _, part := range []struct {
		kind  string
		names []string
	}{{"databases", f.Databases}, {"accounts", accounts}} {
		if len(part.names) > 0 {
			parts = append(parts, fmt.Sprintf("%s (%s)", part.kind, strings.Join(part.names[:min(len(part.names), 5)], ", ")))
		}
	}
	return strings.Join(parts, " and ")
}

func (f Facts) version() mysqlversion.Version { return mysqlversion.Parse(f.Variables["version"]) }

// Unsupported returns the reason why failoverd cannot work with this MySQL version, or "" if it can.
func (f Facts) Unsupported() string {
	if version := f.Variables["version"]; !mysqlversion.Supported(version) {
		return "this server runs " + version + ", and failoverd needs MySQL 8.0.26 or later"
	}
	return ""
}
