// Package pool is the adapter that looks into a server's buffer pool, and reads indexes into it. The package must not change any data.
package pool

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/keyset"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/warmth"
)

const (
	// Without a file to load, the status stays "Loading".
	settingsSQL = `SELECT @@innodb_buffer_pool_size DIV @@innodb_page_size, @@innodb_old_blocks_time, SUBSTRING_INDEX(CURRENT_USER(), '@', -1),
 (SELECT VARIABLE_VALUE LIKE 'Loaded %' FROM performance_schema.global_status
  WHERE VARIABLE_NAME = 'Innodb_buffer_pool_load_status')`
	// cachedSQL reads counters, and does not walk the pool. MySQL leaves partitioned tables out. Privilege: PROCESS.
	cachedSQL = `SELECT /*+ MAX_EXECUTION_TIME(20000) */ CONCAT(SPACE_ID, ':', INDEX_ID), N_CACHED_PAGES
 FROM information_schema.INNODB_CACHED_INDEXES WHERE N_CACHED_PAGES >= 16`
	ddlSQL = `SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_alter_table', 'Com_rename_table')`
	// namesSQL opens every table. Only a tablespace has the table's name without the escapes of a file name.
	namesSQL = `SELECT /*+ MAX_EXECUTION_TIME(20000) */ CONCAT(i.SPACE, ':', i.INDEX_ID), COALESCE(s.NAME, t.NAME), i.NAME
 FROM information_schema.INNODB_INDEXES i JOIN information_schema.INNODB_TABLES t USING (TABLE_ID)
 LEFT JOIN (SELECT DISTINCT CAST(SPACE AS SIGNED) SPACE, NAME FROM information_schema.INNODB_TABLESPACES_BRIEF WHERE NAME LIKE '%/%') s
  ON s.SPACE = t.SPACE`

	answerTimeout = 25 * time.Second
	// errNeedsPrivilege is ER_SPECIFIC_ACCESS_DENIED_ERROR.
	errNeedsPrivilege = 1227
)

type server struct {
	db    *sql.DB
	user  string
	names atomic.Pointer[indexNames]
}

// indexNames has the indexes by ID. MySQL's own have no name. A renamed table keeps its IDs, so it is read again after DDL.
type indexNames struct {
	byID       map[string]warmth.Index
	ddl        [][]string // the rows of ddlSQL
	restsUntil time.Time
	err        error // why there are no names yet
}

// Open returns the server of cfg. It connects on first use.
func Open(cfg mysql.Config) (warmth.Server, error) {
	// Without a snapshot, a secondary index is read without its table.
	variables := map[string]string{"transaction_isolation": "'READ-UNCOMMITTED'", "max_execution_time": "1000", "lock_wait_timeout": "1"}
	maps.Copy(variables, keyset.SessionVariables)
	db, err := mysql.OpenPool(cfg, variables)
	if err != nil {
		return nil, err
	}
	db.SetConnMaxIdleTime(2 * time.Second)
	return &server{db: db, user: cfg.Account.User}, nil
}

func (s *server) Close() { _ = s.db.Close() }

func (s *server) query(ctx context.Context, statement string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	return conn.QueryStrings(ctx, s.db, statement)
}

func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // NULL is 0
	return n
}

func (s *server) Pool(ctx context.Context) (warmth.Pool, error) {
	settings, err := s.query(ctx, settingsSQL)
	if len(settings) == 0 {
		return warmth.Pool{}, err
	}
	p := warmth.Pool{Pages: number(settings[0][0]), OldTime: time.Duration(number(settings[0][1])) * time.Millisecond,
		Loading: settings[0][3] == "1", Cached: map[warmth.Index]int64{}}
	cached, err := s.query(ctx, cachedSQL)
	if conn.ErrorNumber(err) == errNeedsPrivilege {
		return p, fmt.Errorf("a privilege is missing. Run on the master: GRANT %s ON *.* TO %s@%s", conn.WarmthPrivilege,
			sqltext.String(s.user), sqltext.String(settings[0][2]))
	} else if err != nil {
		return p, err
	}
	names, err := s.namesFor(ctx, cached)
	for _, row := range cached {
		if index := names[row[0]]; index.Table != "" {
			p.Cached[index] = number(row[1])
		}
	}
	return p, err
}

// namesFor returns the indexes by ID, for the rows of cachedSQL. Reading them takes seconds with thousands of tables, so it gets a
// hundredth of the time at most. Meanwhile, and after a failure, the old names serve.
func (s *server) namesFor(ctx context.Context, cached [][]string) (map[string]warmth.Index, error) {
	began := time.Now()
	ddl, err := s.query(ctx, ddlSQL)
	if err != nil {
		return nil, err
	}
	known := *cmp.Or(s.names.Load(), &indexNames{})
	complete := !slices.ContainsFunc(cached, func(row []string) bool { _, has := known.byID[row[0]]; return !has })
	if began.Before(known.restsUntil) || complete && slices.EqualFunc(ddl, known.ddl, slices.Equal) {
		return known.byID, known.err
	}
	rows, err := s.query(ctx, namesSQL)
	restsUntil := began.Add(100 * time.Since(began))
	if err != nil {
		if known.restsUntil = restsUntil; known.byID == nil {
			known.err = err
		}
		if ctx.Err() == nil { // else the caller had too little time
			s.names.Store(&known)
		}
		return known.byID, known.err
	}
	byID := map[string]warmth.Index{}
	for _, row := range cached {
		byID[row[0]] = warmth.Index{}
	}
	for _, row := range rows {
		index := warmth.Index{Name: row[2]}
		if index.Database, index.Table, _ = strings.Cut(row[1], "/"); index.Database != "mysql" {
			byID[row[0]] = index
		}
	}
	s.names.Store(&indexNames{byID: byID, ddl: ddl, restsUntil: restsUntil})
	return byID, nil
}
