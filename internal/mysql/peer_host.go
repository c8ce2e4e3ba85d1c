package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// These need SELECT on *.*. 8.0.17.
const (
	ownAccountsSQL = `SELECT User, Host FROM mysql.user WHERE User LIKE 'failoverd%'`
	hashesInHexSQL = `SET SESSION print_identified_with_as_hex = ON`
	anyBeatSQL     = `SELECT EXISTS (SELECT 1 FROM ` + heartbeatTable + `)`
)

// PeerNeeds reads what the peer's own watchers need in a copy of its data. accounts is the SQL, with password hashes, for those of
// failoverd's accounts that are not among present (user@host). beats is true if the heartbeat table has rows.
func PeerNeeds(ctx context.Context, control conn.Login, present []string) (accounts []string, beats bool, err error) {
	err = conn.WithSession(ctx, control, "read the peer's accounts", func(ctx context.Context, cn *sql.Conn) error {
		if err := exec(ctx, cn, hashesInHexSQL); err != nil {
			return err
		}
		rows, err := conn.QueryStrings(ctx, cn, ownAccountsSQL)
		if err != nil {
			return err
		}
		for _, row := range slices.DeleteFunc(rows, func(row []string) bool { return slices.Contains(present, row[0]+"@"+row[1]) }) {
			for _, show := range []string{"SHOW CREATE USER ", "SHOW GRANTS FOR "} {
				statements, err := conn.Column[string](ctx, cn, show+sqltext.String(row[0])+"@"+sqltext.String(row[1]))
				if err != nil {
					return err
				}
				accounts = append(accounts, statements...)
			}
		}
		return cn.QueryRowContext(ctx, anyBeatSQL).Scan(&beats)
	})
	return accounts, beats, err
}

// clonePluginSQL needs no privilege.
const clonePluginSQL = `SELECT PLUGIN_NAME FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'clone' AND PLUGIN_STATUS = 'ACTIVE'`

// CheckDonorAtPeer returns an error unless a clone of a host of the peer would work, and have all its rows. control logs in there.
func CheckDonorAtPeer(ctx context.Context, control Config, replication Account) error {
	cloner := control
	cloner.Account = replication
	missing, err := conn.MissingGrants(ctx, cloner.Login(), []string{"BACKUP_ADMIN"})
	if err != nil {
		return fmt.Errorf("%s: %w", control.Addr, err)
	}
	if len(missing) > 0 {
		return fmt.Errorf("%s cannot be cloned without %s", control.Addr, missing[0])
	}
	var plugins, tables []string
	unproved := false
	err = conn.WithSession(ctx, control.Login(), "look for tables", func(ctx context.Context, cn *sql.Conn) (err error) {
		if plugins, err = conn.Column[string](ctx, cn, clonePluginSQL); err == nil {
			tables, err = conn.Column[string](ctx, cn, foreignTablesSQL)
		}
		if err == nil {
			unproved, err = isUnproved(ctx, cn)
		}
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", control.Addr, err)
	case len(plugins) == 0:
		return fmt.Errorf("%s cannot be cloned without INSTALL PLUGIN clone SONAME 'mysql_clone.so'", control.Addr)
	case unproved:
		return fmt.Errorf("%s is not known to have the data of its master: \"failoverd verify\" at its site says what to do", control.Addr)
	case len(tables) > 0:
		return fmt.Errorf("a clone of %s would leave these tables empty: %s. At the peer's master, run for each: ALTER TABLE ... ENGINE = InnoDB",
			control.Addr, strings.Join(tables, ", "))
	}
	return nil
}

// VariablesAtPeer reads the compared variables of a host of the peer.
func VariablesAtPeer(ctx context.Context, addr string, account Account, peer topology.Peer) (all topology.Variables, err error) {
	login := conn.Login{Addr: addr, Account: account.WithVerifier(nil), Timeout: peerReadTimeout}
	if login.TLS, err = PeerTLS(peer); err != nil {
		return nil, err
	}
	err = conn.WithSession(ctx, login, "read variables", func(ctx context.Context, cn *sql.Conn) error {
		all, err = variables.Compared(ctx, cn)
		return err
	})
	return all, err
}

// FiltersAtPeer reads the binary log filters of a host of the peer that can leave data out. It needs REPLICATION CLIENT.
func FiltersAtPeer(ctx context.Context, addr string, account Account, peer topology.Peer) (filters []string, err error) {
	login := conn.Login{Addr: addr, Account: atPeer(account, peer), Timeout: peerReadTimeout}
	if login.TLS, err = PeerTLS(peer); err != nil {
		return nil, err
	}
	err = conn.WithSession(ctx, login, "read the binary log filters of "+addr, func(ctx context.Context, cn *sql.Conn) error {
		filters, err = queryBinlogFilters(ctx, cn)
		return err
	})
	return slices.DeleteFunc(filters, topology.IgnoresNoData), err
}

// peerReadTimeout allows for a login across continents.
const peerReadTimeout = 5 * time.Second

// WriteAtPeer describes the first of these transactions that a client of a foreign peer has written. It implements reach.Server.
func (s *Server) WriteAtPeer(ctx context.Context, host topology.PeerHost, peer topology.Peer, set gtidset.Set) (what string, err error) {
	if set.Empty() {
		return "", nil
	}
	log := peerLog{s, host, Config{Addr: host.Addr, Account: atPeer(s.cfg.Replication.Account, peer)}}
	if log.cfg.TLS, err = PeerTLS(peer); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, errantScanTimeout)
	defer cancel()
	if what, err = errant.FindClientWrite(ctx, log, set); err != nil {
		return "", fmt.Errorf("%s: %w", host.Addr, err)
	}
	return what, nil
}

// peerLog is the binary log of a peer's host. The engines of its tables are those of the copy.
type peerLog struct {
	*Server
	host topology.PeerHost
	cfg  Config
}

// Status returns what the host has last answered.
func (l peerLog) Status(context.Context) (topology.Facts, error) {
	return topology.Facts{UUID: l.host.UUID, Executed: l.host.Executed, Purged: l.host.Purged}, nil
}

// ReadBinlog implements errant.Log.
func (l peerLog) ReadBinlog(ctx context.Context, without gtidset.Set, yield func([]byte) (bool, error)) error {
	return l.cfg.ReadBinlog(ctx, without, yield, func() (bool, error) { return false, nil })
}

// CreateAccountsAtPeer runs the statements that give a peer this site's accounts. The passwords are masked in errors.
func CreateAccountsAtPeer(ctx context.Context, admin conn.Login, statements []string, passwords ...string) error {
	err := conn.WithSession(ctx, admin, admin.Addr, func(ctx context.Context, cn *sql.Conn) error { return conn.Exec(ctx, cn, statements...) })
	return conn.WrapError("create failoverd's accounts", err, passwords...)
}
