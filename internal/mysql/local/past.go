package local

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// Past is what a server's earlier life has left in it, as far as that can stand in failoverd's way. Names are quoted for SQL.
type Past struct {
	// NotInnoDB lists the tables of other engines that hold rows.
	NotInnoDB []Table
	// Keyless tables have no unique key. Backticks are the databases and tables that CLONE cannot drop. OrphanViews select from a database
	// that is gone.
	Keyless, Backticks, OrphanViews []string
	// Filters are the replication filters, and BinlogFilters those of the binary log, each as "name = rule,rule".
	Filters, BinlogFilters []string
	// Channels are the named replication channels. Delay is the SOURCE_DELAY of the one without a name, in seconds.
	Channels []string
	Delay    int
	// NativeAccounts have mysql_native_password. PreparedXA has the XIDs of the prepared XA transactions.
	NativeAccounts, PreparedXA []string
	// HasReplicas is true if a replica has registered. A mere reader of the binary log, such as mysqlbinlog, does not.
	HasReplicas bool
	// Grants is what SHOW GRANTS prints for root.
	Grants []string
	// LocalAccounts has one account of each user who can log in only from the server's own host.
	LocalAccounts []LocalAccount
}

// LocalAccount is an account for localhost. MustStay is true if it cannot be renamed: it is a definer, or logs in by the socket.
type LocalAccount struct {
	User, Host string
	MustStay   bool
}

// Table is a table that is not InnoDB.
type Table struct {
	Name, Engine string
	// NotCloned is true if CLONE leaves out rows that outlast a restart, and HasRows if the table has any.
	NotCloned, HasRows bool
	// HasRowFormat is true if its definition names a ROW_FORMAT, which InnoDB may lack.
	HasRowFormat bool
}

const ownTables = "TABLE_TYPE = 'BASE TABLE' AND t.TABLE_SCHEMA NOT IN " + systemSchemas

// pastSQL has a query for each kind of fact. The first column names the kind. Users' text is in hexadecimal, because mysql escapes it.
var pastSQL = []string{
	"SELECT 'engine', HEX(TABLE_SCHEMA), HEX(TABLE_NAME), ENGINE, " + conn.EnginesNotCloned + ", TABLE_ROWS > 0, " +
		"CREATE_OPTIONS LIKE '%row_format%' FROM information_schema.TABLES t WHERE " +
		"ENGINE NOT IN ('InnoDB', 'BLACKHOLE', 'FEDERATED') AND " + ownTables + " ORDER BY 2, 3", // as InnoDB, those would begin to keep rows
	"SELECT 'keyless', HEX(t.TABLE_SCHEMA), HEX(t.TABLE_NAME) FROM information_schema.TABLES t LEFT JOIN (SELECT DISTINCT TABLE_SCHEMA, " +
		"TABLE_NAME FROM information_schema.STATISTICS WHERE NON_UNIQUE = 0) k USING (TABLE_SCHEMA, TABLE_NAME) " +
		"WHERE k.TABLE_NAME IS NULL AND " + ownTables + " ORDER BY 2, 3",
	"SELECT DISTINCT 'view', HEX(VIEW_SCHEMA), HEX(VIEW_NAME) FROM information_schema.VIEW_TABLE_USAGE WHERE VIEW_SCHEMA NOT IN " +
		systemSchemas + " AND TABLE_SCHEMA NOT IN (SELECT SCHEMA_NAME FROM information_schema.SCHEMATA) ORDER BY 2, 3",
	"SELECT 'backtick', HEX(name) FROM (" + conn.BacktickNamesSQL + ") b",
	"SELECT 'filter', HEX(CONCAT(LOWER(FILTER_NAME), ' = ', FILTER_RULE)) FROM (" +
		"SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_global_filters UNION " +
		"SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_filters WHERE CHANNEL_NAME = '') f WHERE FILTER_RULE <> ''",
	"SELECT 'channel', HEX(CHANNEL_NAME) FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME <> ''",
	"SELECT 'delay', DESIRED_DELAY FROM performance_schema.replication_applier_configuration WHERE CHANNEL_NAME = ''",
	"SELECT 'native', HEX(CONCAT(User, '@', Host)) FROM mysql.user WHERE plugin = 'mysql_native_password' AND account_locked = 'N'",
	"SELECT 'local', HEX(User), MAX(Host), MAX(plugin) = 'auth_socket' FROM mysql.user WHERE account_locked = 'N' AND " +
		"User NOT IN ('', '" + RestoreUser + "', " + conn.HostUsers + ") GROUP BY User HAVING MIN(Host IN ('localhost', '127.0.0.1', '::1'))",
	"SELECT 'definer', HEX(DEFINER) FROM information_schema.VIEWS UNION SELECT 'definer', HEX(DEFINER) FROM information_schema.ROUTINES " +
		"UNION SELECT 'definer', HEX(DEFINER) FROM information_schema.TRIGGERS " +
		"UNION SELECT 'definer', HEX(DEFINER) FROM information_schema.EVENTS",
}

// Past reads what may stand in the way at the server that f describes. It changes nothing.
func (s Server) Past(ctx context.Context, f Facts) (p Past, err error) {
	rows, err := s.run(ctx, pastSQL)
	if err != nil {
		return p, err
	}
	texts := map[string]*[]string{"backtick": &p.Backticks, "filter": &p.Filters, "channel": &p.Channels, "native": &p.NativeAccounts}
	tables := map[string]*[]string{"keyless": &p.Keyless, "view": &p.OrphanViews}
	for _, row := range rows {
		switch kind := row[0]; {
		case texts[kind] != nil:
			*texts[kind] = append(*texts[kind], unhex(row[1]))
		case tables[kind] != nil:
			*tables[kind] = append(*tables[kind], sqltext.Identifier(unhex(row[1]), unhex(row[2])))
		case kind == "engine":
			p.NotInnoDB = append(p.NotInnoDB, Table{Name: sqltext.Identifier(unhex(row[1]), unhex(row[2])), Engine: row[3],
				NotCloned: row[4] == "1", HasRows: row[5] == "1", HasRowFormat: row[6] == "1"})
		case kind == "local":
			p.LocalAccounts = append(p.LocalAccounts, LocalAccount{unhex(row[1]), row[2], row[3] == "1"})
		case kind == "definer":
			for i, a := range p.LocalAccounts {
				p.LocalAccounts[i].MustStay = a.MustStay || a.User+"@"+a.Host == unhex(row[1])
			}
		case kind == "delay":
			p.Delay = atoiOrZero(row[1])
		}
	}
	if rows, err = s.run(ctx, []string{"SHOW GRANTS"}); err != nil {
		return p, err
	}
	p.Grants = slices.Concat(rows...)
	if len(conn.NotGranted(p.Grants, []string{conn.XAPrivilege}, nil)) == 0 {
		if p.PreparedXA, err = s.preparedXA(ctx); err != nil {
			return p, err
		}
	}
	if len(conn.NotGranted(p.Grants, []string{"REPLICATION SLAVE"}, nil)) == 0 {
		if rows, err = s.run(ctx, []string{"SHOW REPLICAS"}); err != nil {
			return p, err
		}
		p.HasReplicas = len(rows) > 0
	}
	p.BinlogFilters, err = s.binlogFilters(ctx, f)
	return p, err
}

func unhex(digits string) string {
	text, _ := hex.DecodeString(digits) // HEX() has made them
	return string(text)
}

// preparedXA lists the prepared XA transactions, as XIDs in the syntax of XA COMMIT and XA ROLLBACK.
func (s Server) preparedXA(ctx context.Context) (xids []string, err error) {
	rows, err := s.run(ctx, []string{"XA RECOVER CONVERT XID"})
	for _, row := range rows {
		global, _ := strconv.Atoi(row[1])
		data := strings.TrimPrefix(row[3], "0x")
		global = min(2*global, len(data))
		xids = append(xids, fmt.Sprintf("X'%s',X'%s',%s", data[:global], data[global:], row[0]))
	}
	return xids, err
}

// binlogFilters returns the server's binlog_do_db and binlog_ignore_db.
func (s Server) binlogFilters(ctx context.Context, f Facts) (filters []string, err error) {
	rows, err := s.Query(ctx, conn.BinaryLogStatusSQL(f.version()))
	for _, row := range rows { // none without a binary log
		for i, name := range []string{"binlog_do_db", "binlog_ignore_db"} {
			if row[2+i] != "" {
				filters = append(filters, name+" = "+row[2+i])
			}
		}
	}
	return filters, err
}

// NamedHosts lists the accounts that were made for a host name other than localhost.
func (f Facts) NamedHosts() []string {
	return slices.DeleteFunc(slices.Clone(f.Accounts), func(account string) bool {
		return !needsNameResolution(account) || strings.HasSuffix(account, "@localhost")
	})
}

// WaitsForNobody reports whether semi-sync is on at a server without replicas that goes on without an acknowledgement. One that waits
// for minutes may have a replica that is only disconnected, and commits that must not be released.
func (f Facts) WaitsForNobody(p Past) bool {
	timeout := strings.Replace(f.firstEnabled(sourceSemiSyncVars), "_enabled", "_timeout", 1)
	return f.WaitsForAcks() && !p.HasReplicas && atoiOrZero(f.Variables[timeout]) <= 60_000
}
