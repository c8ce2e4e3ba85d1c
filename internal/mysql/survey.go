package mysql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// surveyEvery is how long a survey is good for while the server runs on.
const surveyEvery = 5 * time.Minute

// survey is what a server tells only at a price: the names of tables cost a walk
// through its dictionary, the filters of its binary log the lock that a commit holds
// when the disk is full, which no KILL ends. So it is asked on a session of its own,
// one at a time, and every look has what the latest one found.
type survey struct {
	sessions driver.Connector

	mu     sync.Mutex
	found  surveyed
	asked  time.Time
	begun  time.Time         // the first of all
	uptime topology.Duration // of the server when it was asked
	done   chan struct{}     // closed when the one that is under way ends; nil before the first
	cancel context.CancelFunc
}

// surveyed is what one survey found.
type surveyed struct {
	unlogged      []string // binlog_do_db and binlog_ignore_db
	unloggedKnown bool     // the account may ask for them
	foreignTables []string
	refused       string // why the account was not let in
}

// prepare has the first survey begin, so that no look waits for it later.
func (s *survey) prepare(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done == nil {
		s.begin(ctx, 0)
	}
}

// at returns the latest findings. While the first survey is young, its callers wait for it.
func (s *survey) at(ctx context.Context, uptime topology.Duration) surveyed {
	if s.sessions == nil {
		return surveyed{}
	}
	s.mu.Lock()
	if restarted := uptime < s.uptime; s.done == nil || (restarted || time.Since(s.asked) > surveyEvery) && s.over() {
		if restarted {
			s.found.unloggedKnown = false
		}
		s.begin(ctx, uptime)
	}
	if s.uptime == 0 {
		s.uptime = uptime
	}
	done, patience := s.done, time.Until(s.begun.Add(surveyPatience))
	s.mu.Unlock()
	if patience > 0 {
		select {
		case <-done:
		case <-time.After(patience):
		case <-ctx.Done():
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.found
}

// surveyPatience is how long looks wait for the first survey.
const surveyPatience = 300 * time.Millisecond

func (s *survey) over() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// begin asks without its caller. The caller holds mu.
func (s *survey) begin(ctx context.Context, uptime topology.Duration) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.cancel = cancel
	done := make(chan struct{})
	s.done, s.asked, s.uptime = done, time.Now(), uptime
	if s.begun.IsZero() {
		s.begun = s.asked
	}
	before := s.found
	go func() {
		defer func() {
			cancel()
			s.mu.Lock()
			defer s.mu.Unlock()
			s.cancel = func() {} // that one keeps the contexts of its caller in memory
			close(done)
		}()
		db := sql.OpenDB(s.sessions)
		defer db.Close()
		conn, err := db.Conn(ctx)
		if err != nil {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.found.refused = ""; contactOf(err) == topology.Denied {
				s.found.refused = err.Error()
			}
			return
		}
		defer conn.Close()
		if found, err := surveyOf(ctx, conn, before); err == nil {
			s.mu.Lock()
			s.found = found
			s.mu.Unlock()
		}
	}()
}

// end gives up what is under way and returns when it has ended.
func (s *survey) end() {
	s.mu.Lock()
	done, cancel := s.done, s.cancel
	s.mu.Unlock()
	if done != nil {
		cancel()
		<-done
	}
}

// surveyOf asks on a session that may wait. What the account may not see is left out.
// The filters of the binary log stay as they were before, for only a start changes them.
func surveyOf(ctx context.Context, conn *sql.Conn, before surveyed) (surveyed, error) {
	out := surveyed{unlogged: before.unlogged, unloggedKnown: before.unloggedKnown}
	if !out.unloggedKnown {
		unlogged, err := unloggedOf(ctx, conn)
		if err != nil && serverNumber(err) == 0 {
			return out, err
		}
		out.unlogged, out.unloggedKnown = unlogged, err == nil
	}
	tables, err := foreignTablesOf(ctx, conn)
	out.foreignTables = tables
	return out, err
}

// foreignTablesOf are the tables that a clone would bring empty.
func foreignTablesOf(ctx context.Context, conn *sql.Conn) ([]string, error) {
	rows, err := conn.QueryContext(ctx, foreignTablesSQL)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var out []string
	for rows.Next() {
		var table string
		if err := rows.Scan(&table); err != nil {
			return nil, err
		}
		out = append(out, table)
	}
	return out, rows.Err()
}

// ForeignTables implements promote.Server.
func (s *Server) ForeignTables(ctx context.Context) (tables []string, err error) {
	err = s.read(ctx, "look for tables", 2*s.cfg.Timeout, func(ctx context.Context, conn *sql.Conn) error {
		tables, err = foreignTablesOf(ctx, conn)
		return err
	})
	return tables, err
}

// unloggedOf are the databases that the binary log is limited to, or leaves out.
func unloggedOf(ctx context.Context, conn *sql.Conn) ([]string, error) {
	rows, err := conn.QueryContext(ctx, logStatusSQL)
	if serverNumber(err) == errSyntax {
		rows, err = conn.QueryContext(ctx, oldLogStatusSQL)
	}
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var out []string
	for rows.Next() {
		var file, position, only, without, executed string
		if err := rows.Scan(&file, &position, &only, &without, &executed); err != nil {
			return nil, err
		}
		if only != "" {
			out = append(out, "binlog_do_db = "+only)
		}
		if without != "" {
			out = append(out, "binlog_ignore_db = "+without)
		}
	}
	return out, rows.Err()
}

// partial names what keeps transactions, or parts of them, out of a server's data or
// out of its binary log.
func partial(settings map[string]string, filters, unlogged []string) []string {
	var out []string
	for _, d := range topology.DurableSettings {
		if !d.Partial {
			continue
		}
		if value, known := settings[d.Name]; known && !d.Met(value) {
			out = append(out, d.Name+" = "+value)
		}
	}
	for _, f := range filters {
		name, rule, _ := strings.Cut(f, "=")
		out = append(out, strings.ToLower(name)+" = "+rule)
	}
	out = append(out, unlogged...)
	slices.Sort(out)
	return slices.Compact(out)
}
