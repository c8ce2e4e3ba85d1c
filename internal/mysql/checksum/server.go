// Package checksum is the adapter for "failoverd verify": it reads definitions, and checksums of rows, at one MySQL server. The package
// must not change any data.
package checksum

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/keyset"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/verify"
)

// server reads table definitions and checksums at one MySQL server. It implements verify.Server.
type server struct {
	cfg mysql.Config
	db  *sql.DB
	// own has the user names of failoverd's accounts.
	own []string
	// killing tracks the KILL statements that are still running.
	killing sync.WaitGroup
}

// Open returns a verify.Server for cfg. It connects on first use. own names failoverd's accounts beside those of cfg.
func Open(cfg mysql.Config, own ...string) (verify.Server, error) {
	variables := maps.Clone(sessionVariables)
	maps.Copy(variables, keyset.SessionVariables)
	db, err := mysql.OpenPool(cfg, variables)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(maxSessions)
	db.SetMaxIdleConns(maxSessions)
	return &server{cfg: cfg, db: db, own: append([]string{cfg.Account.User, cfg.Replication.Account.User}, own...)}, nil
}

// maxSessions is the pool size: one session holds a lock, one reads, and one watches the reader.
const maxSessions = 3

// closeWait is how long Close waits for a KILL. A slower one goes on in the background, and the sessions are closed after it.
const closeWait = 2 * time.Second

func (s *server) Close() {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		s.killing.Wait()
		_ = s.db.Close()
	}()
	select {
	case <-closed:
	case <-time.After(closeWait):
	}
}

// Check returns the server's UUID, or a *verify.DeniedError if the account cannot read and lock every table.
func (s *server) Check(ctx context.Context) (string, error) {
	defer s.renewSessions()
	uuid, err := s.queryValue(ctx, uuidSQL)
	if err != nil {
		return "", err
	}
	lines, err := s.queryShort(ctx, grantsSQL)
	if err != nil {
		return "", err
	}
	grants, err := conn.MissingGrants(ctx, s.cfg.Login(), conn.VerifyPrivileges)
	if err != nil {
		return "", err
	}
	lacks := len(grants) > 0
	for _, line := range lines { // a partial revoke would hide a database
		lacks = lacks || revokesSelect.MatchString(line[0])
	}
	if !lacks {
		return uuid, nil
	}
	grant, err := s.grantOf(ctx, slices.Concat(conn.VerifyPrivileges, conn.DefinitionPrivileges))
	if err != nil {
		return "", err
	}
	return "", &verify.DeniedError{Grants: grant}
}

// renewSessions closes the idle sessions, for a session keeps the privileges that it began with.
func (s *server) renewSessions() {
	s.db.SetMaxIdleConns(0)
	s.db.SetMaxIdleConns(maxSessions)
}

// grantOf returns the statement that gives global privileges to the account of the sessions.
func (s *server) grantOf(ctx context.Context, privileges []string) (string, error) {
	account, err := s.queryValue(ctx, accountSQL)
	host := strings.TrimPrefix(account, s.cfg.Account.User+"@")
	return fmt.Sprintf("GRANT %s ON *.* TO %s@%s;", strings.Join(privileges, ", "), sqltext.String(s.cfg.Account.User),
		sqltext.String(host)), err
}

// revokesSelect matches a partial revoke in SHOW GRANTS. gtidOwner matches the session ID after each GTID in gtid_owned.
var (
	revokesSelect = regexp.MustCompile(`^REVOKE (SELECT|ALL)\b`)
	gtidOwner     = regexp.MustCompile(`#\d+`)
)

// Position returns the GTIDs that are executed or being committed. It reads gtid_owned first, because a commit shows its rows and frees
// their locks before its GTID is in gtid_executed.
func (s *server) Position(ctx context.Context) (all gtidset.Set, err error) {
	for _, statement := range []string{ownedSQL, executedSQL} {
		text, err := s.queryValue(ctx, statement)
		if err != nil {
			return all, err
		}
		set, err := gtidset.Parse(gtidOwner.ReplaceAllString(text, ""))
		if err != nil {
			return all, fmt.Errorf("server %s: %w", s.cfg.Addr, err)
		}
		all = all.Union(set)
	}
	return all, nil
}

// Await waits up to verify.MaxLockTime for the server to execute set, and reports whether it has. It fails if the server is behind and
// replication is stopped.
func (s *server) Await(ctx context.Context, set gtidset.Set) (bool, error) {
	late, err := s.queryValue(ctx, fmt.Sprintf(awaitSQL, sqltext.String(set.String()), verify.MaxLockTime.Seconds()))
	if err != nil || late == "0" {
		return err == nil, err
	}
	running, err := s.queryValue(ctx, replicatingSQL)
	if err == nil && running == "0" {
		err = errors.New("it is behind the master, and its replication is stopped")
	}
	return false, err
}

// Bound returns the key of the nth row after the given key, or nil if there are fewer rows.
func (s *server) Bound(ctx context.Context, t verify.Table, after verify.Key, n int) (verify.Key, error) {
	rows, err := s.queryLong(ctx, fmt.Sprintf("SELECT %s %s OFFSET %d", keyset.SelectList(t.Key),
		rangeClauses(t, verify.Range{After: after}, 1), n-1))
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return keyset.Parse(t.Key, rows[0]), nil
}

// Sum returns the count and checksum of up to limit rows in a key range.
func (s *server) Sum(ctx context.Context, t verify.Table, r verify.Range, limit int) (verify.Sum, error) {
	return parseSum(s.queryLong(ctx, fmt.Sprintf("SELECT %s FROM (SELECT %s AS h %s) AS chunk", countAndSumSQL("h"), rowHashSQL(t),
		rangeClauses(t, r, limit))))
}

// Row returns the checksum of the row with this key.
func (s *server) Row(ctx context.Context, t verify.Table, key verify.Key) (verify.Sum, error) {
	return parseSum(s.queryShort(ctx, "SELECT "+countAndSumSQL(rowHashSQL(t))+" "+rowClauses(t, key)))
}

// Rows returns the key and hash of up to limit rows in a key range.
func (s *server) Rows(ctx context.Context, t verify.Table, r verify.Range, limit int) ([]verify.Row, error) {
	rows, err := s.queryLong(ctx, fmt.Sprintf("SELECT %s, %s %s", rowHashSQL(t), keyset.SelectList(t.Key), rangeClauses(t, r, limit)))
	out := make([]verify.Row, len(rows))
	for i, row := range rows {
		if row[0] == "" {
			return nil, errNoHash
		}
		out[i] = verify.Row{Hash: row[0], Key: keyset.Parse(t.Key, row[1:])}
	}
	return out, err
}

var errNoHash = errors.New("the server gave no checksum for a row: raise max_allowed_packet")

// parseSum parses the row count and checksum that a query returned. It passes on err, the query's error.
func parseSum(rows [][]string, err error) (verify.Sum, error) {
	if err != nil {
		return verify.Sum{}, err
	}
	if strings.HasPrefix(rows[0][1], "-") {
		return verify.Sum{}, errNoHash
	}
	count, err := strconv.Atoi(rows[0][0])
	return verify.Sum{Rows: count, Hash: rows[0][1]}, err
}
