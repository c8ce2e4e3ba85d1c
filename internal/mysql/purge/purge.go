// Package purge is the adapter that lists, rotates and purges a server's binary logs. The package must not decide which may go.
package purge

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const (
	listSQL = `SHOW BINARY LOGS`
	// openSQL names the files that the server writes, or sends to a reader.
	openSQL = `SELECT SUBSTRING_INDEX(FILE_NAME, '/', -1) FROM performance_schema.file_instances
 WHERE EVENT_NAME = 'wait/io/file/sql/binlog' AND OPEN_COUNT > 0`
	// previousSQL reads a file's second event. Privilege: REPLICATION SLAVE.
	previousSQL = `SHOW BINLOG EVENTS IN %s LIMIT 1, 1`
	// followingSQL lists the sessions that follow the log: they have waited at its end, or have read for ten minutes. A person's mysqlbinlog
	// counts only in the second way. The first seconds pass, for the reader's session at a former master may not have ended yet.
	followingSQL = `SELECT t.PROCESSLIST_ID FROM performance_schema.threads t WHERE t.PROCESSLIST_COMMAND LIKE 'Binlog Dump%'
 AND (t.PROCESSLIST_TIME >= 600 OR t.PROCESSLIST_TIME >= 3 AND t.PROCESSLIST_STATE LIKE '% has sent all binlog %' AND NOT EXISTS (
  SELECT 1 FROM performance_schema.session_connect_attrs a
  WHERE a.PROCESSLIST_ID = t.PROCESSLIST_ID AND a.ATTR_NAME = 'program_name' AND a.ATTR_VALUE = 'mysqlbinlog'))`
	// expirySQL returns seconds, or 0 for never. Not each version has all three variables.
	expirySQL = `SELECT IF(SUM(VARIABLE_VALUE = 'OFF'), 0,
  MAX(CAST(VARIABLE_VALUE AS UNSIGNED) * IF(VARIABLE_NAME = 'expire_logs_days', 86400, 1))) FROM performance_schema.global_variables
 WHERE VARIABLE_NAME IN ('binlog_expire_logs_seconds', 'expire_logs_days', 'binlog_expire_logs_auto_purge')`
)

// Session is one session of the control account. A new leader does not wait for its end, for at a full disk it may hang.
type Session struct {
	control     *conn.Session
	replication conn.Account
}

// Open logs in. Each method returns a failure of that. Only the contexts limit the time.
func Open(ctx context.Context, control conn.Login, replication conn.Account) *Session {
	control.Timeout = time.Hour
	return &Session{conn.Open(ctx, control, conn.ForReading), replication}
}

// Close ends the session.
func (s *Session) Close() { s.control.Close() }

func query(ctx context.Context, s *conn.Session, op, statement string) (rows [][]string, err error) {
	err = s.Do(ctx, op, func(ctx context.Context, cn *sql.Conn) (err error) {
		rows, err = conn.QueryStrings(ctx, cn, statement)
		return err
	})
	return rows, err
}

// List returns the names and sizes in the binary log's index, the oldest first. There is at least one. A file that was removed by hand
// has no bytes.
func (s *Session) List(ctx context.Context) (listed []topology.LogFile, err error) {
	rows, err := query(ctx, s.control, "list the binary logs", listSQL)
	if len(rows) == 0 {
		return nil, cmp.Or(err, errors.New("there is no binary log"))
	}
	for _, row := range rows {
		bytes, _ := strconv.ParseInt(row[1], 10, 64) // the column is a number
		listed = append(listed, topology.LogFile{Name: row[0], Bytes: bytes})
	}
	return listed, nil
}

// Files returns the binary logs that exist, the oldest first. There is at least one.
func (s *Session) Files(ctx context.Context) (files []topology.LogFile, err error) {
	listed, err := s.List(ctx)
	if err != nil {
		return nil, err
	}
	open, err := s.control.Lines(ctx, "list the binary logs", openSQL)
	if err != nil {
		return nil, err
	}
	reading := conn.OpenAsReplica(ctx, s.control.Login, s.replication)
	defer reading.Close()
	for i, f := range listed {
		f.Open = slices.Contains(open, f.Name)
		if f.Bytes == 0 && i+1 < len(listed) { // somebody has removed it by hand
			continue
		}
		events, err := query(ctx, reading, "read the beginning of "+f.Name, fmt.Sprintf(previousSQL, sqltext.String(f.Name)))
		if err != nil {
			return nil, err
		}
		if len(events) == 0 || events[0][2] != "Previous_gtids" {
			if i+1 < len(listed) && len(events) == 0 { // the server stopped as it began this one
				continue
			}
			return nil, fmt.Errorf("%s does not begin with the GTIDs before it", f.Name)
		}
		if f.Previous, err = gtidset.Parse(events[0][5]); err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// Following returns the sessions that follow the binary log, and do not only read a part of it once.
func (s *Session) Following(ctx context.Context) (sessions []uint64, err error) {
	rows, err := query(ctx, s.control, "list the readers of the binary log", followingSQL)
	for _, row := range rows {
		id, _ := strconv.ParseUint(row[0], 10, 64) // the column is a number
		sessions = append(sessions, id)
	}
	return sessions, err
}

// Expiry returns the age at which MySQL itself removes a binary log, or 0 if it never does.
func (s *Session) Expiry(ctx context.Context) (time.Duration, error) {
	rows, err := query(ctx, s.control, "read the expiry of the binary logs", expirySQL)
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(rows[0][0] + "s")
}

// PurgeTo removes the files before this one, and returns the oldest that is left: MySQL itself keeps those that are being read.
func (s *Session) PurgeTo(ctx context.Context, file string) (oldest string, err error) {
	if _, err := query(ctx, s.control, "purge", "PURGE BINARY LOGS TO "+sqltext.String(file)); err != nil {
		return "", err
	}
	left, err := s.control.Lines(ctx, "list the binary logs", listSQL)
	return append(left, "")[0], err
}

// RotateBinaryLog begins a new binary log.
func (s *Session) RotateBinaryLog(ctx context.Context) error {
	_, err := query(ctx, s.control, "begin a new binary log", "FLUSH LOCAL BINARY LOGS")
	return err
}

// RotateRelayLog begins a new relay log.
func (s *Session) RotateRelayLog(ctx context.Context) error {
	_, err := query(ctx, s.control, "begin a new relay log", "FLUSH LOCAL RELAY LOGS")
	return err
}
