package mysql

import (
	"context"
	"crypto/tls"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

var _ errant.Source = (*Server)(nil)

const (
	// binlogHeartbeat is the interval of the heartbeats that the server sends at the end of its log.
	binlogHeartbeat = 250 * time.Millisecond
	// binlogReadTimeout bounds the wait for any sign of the server, heartbeats included.
	binlogReadTimeout = 10 * time.Second
)

// ReadBinlog passes each raw binary log event to yield, except for the transactions in without. It implements errant.Source. It reads as a
// replica does, with the replication account. That works on a read-only server, but not in offline mode.
func (s *Server) ReadBinlog(ctx context.Context, without gtidset.Set, yield func(event []byte) (more bool, err error)) error {
	reading := s.cfg
	reading.Account = s.cfg.Replication.Account
	return reading.ReadBinlog(ctx, without, yield, func() (more bool, err error) { return false, nil })
}

// ReadBinlog passes each raw event of the server's binary log to yield, except for the transactions in without, which the server does not
// send. It logs in with c's account and never acknowledges anything. Like mysqlbinlog it does not register as a replica, for tools connect
// to each host that SHOW REPLICAS lists. At the end of the log, idle is
// called at each repeated heartbeat. yield and idle may end the reading with more = false. If the log no longer has a needed transaction,
// the error satisfies IsPurged.
func (c Config) ReadBinlog(ctx context.Context, without gtidset.Set, yield func(event []byte) (more bool, err error),
	idle func() (more bool, err error)) error {
	const op = "read binary log"
	account := c.Login().Accepted(ctx)
	if account.User == "" {
		return fmt.Errorf("%s: no replication account is configured", op)
	}
	excluded, err := gomysql.ParseMysqlGTIDSet(without.String())
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var cn *client.Conn
	err = account.Negotiate(ctx, c.Addr, c.TLS, func(secure *tls.Config) (err error) {
		cn, err = client.ConnectWithDialer(ctx, "tcp", c.Addr, account.User, account.Password, "", contextDialer(ctx),
			func(cn *client.Conn) error { cn.SetTLSConfig(secure); cn.ReadTimeout = binlogReadTimeout; return nil })
		return err
	})
	if err == nil {
		err = conn.IdentifyClient(ctx, c.Addr, cn)
	}
	if err == nil {
		err = requestDump(cn, excluded)
	}
	for last := ""; err == nil; {
		var e []byte
		if e, err = readEvent(cn); err != nil {
			break
		}
		if t := event.Type(e); t != replication.HEARTBEAT_EVENT && t != replication.HEARTBEAT_LOG_EVENT_V2 {
			if more, err := yield(e); err != nil || !more {
				return err
			}
			last = ""
			continue
		}
		position := string(e[event.PositionAt:])
		if position == last { // it waits for what is yet to be written
			if more, err := idle(); err != nil || !more {
				return err
			}
		}
		last = position
	}
	return conn.WrapError(op, translateBinlogError(ctx, err), account.Password)
}

// requestDump sends COM_BINLOG_DUMP_GTID for all transactions but the excluded. The server ends an older dump with the same server ID, so
// that is a random one from the upper half of all IDs.
func requestDump(cn *client.Conn, excluded gomysql.GTIDSet) (err error) {
	defer conn.Recover(&err, cn)
	if _, err := cn.Execute(fmt.Sprintf(ownReaderSQL, binlogHeartbeat)); err != nil {
		return err
	}
	const firstEventAt = 4
	set, le := excluded.Encode(), binary.LittleEndian
	packet := append(make([]byte, 4), gomysql.COM_BINLOG_DUMP_GTID) // the library fills the header in
	packet = le.AppendUint16(packet, 0)                             // no flags: wait at the end of the log
	packet = le.AppendUint32(packet, 1<<31+rand.Uint32N(1<<31))
	packet = le.AppendUint32(packet, 0) // no file name
	packet = le.AppendUint64(packet, firstEventAt)
	packet = le.AppendUint32(packet, uint32(len(set)))
	cn.ResetSequence()
	return cn.WritePacket(append(packet, set...))
}

// readEvent returns the next event of a dump.
func readEvent(cn *client.Conn) (_ []byte, err error) {
	defer conn.Recover(&err, cn)
	packet, err := cn.ReadPacket()
	switch {
	case err != nil:
		return nil, err
	case len(packet) > 0 && packet[0] == gomysql.ERR_HEADER:
		return nil, cn.HandleErrorPacket(packet)
	case len(packet) <= replication.EventHeaderSize || packet[0] != gomysql.OK_HEADER:
		return nil, errors.New("the server ended the dump")
	}
	return packet[1:], nil
}

// IsPurged reports whether an error of ReadBinlog means that the binary log no longer has, or never had, the requested transactions.
func IsPurged(err error) bool {
	_, is := errors.AsType[purgedError](err)
	return is
}

// purgedError is error 1236, ER_SOURCE_FATAL_ERROR_READING_BINLOG, with the word "purged". Without "purged", error 1236 means that the log
// is unreadable at the moment, or for this reader.
type purgedError struct{ error }

// contextDialer returns a dial function whose connections close when ctx ends. The go-mysql library takes no context itself.
func contextDialer(ctx context.Context) func(context.Context, string, string) (net.Conn, error) {
	return func(dialing context.Context, network, addr string) (net.Conn, error) {
		dialer := dial.Dialer{Timeout: conn.ConnectTimeout}
		cn, err := dialer.DialContext(dialing, network, addr)
		if err == nil {
			context.AfterFunc(ctx, func() { cn.Close() })
		}
		return cn, err
	}
}

// translateBinlogError converts an error of the go-mysql library into a purgedError, or into topology.ErrUnreachable if the server did
// not send it.
func translateBinlogError(ctx context.Context, err error) error {
	var refusal *gomysql.MyError
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !errors.As(err, &refusal):
		return fmt.Errorf("%w: %w", topology.ErrUnreachable, err)
	case refusal.Code == gomysql.ER_MASTER_FATAL_ERROR_READING_BINLOG && strings.Contains(refusal.Message, "purged"):
		return purgedError{err}
	}
	return err
}

// Columns returns the current columns of a table, in order. It implements errant.Source.
func (s *Server) Columns(ctx context.Context, schema, table string) (columns []errant.Column, err error) {
	err = s.withReadSession(ctx, "columns", s.cfg.StatusTimeout, func(ctx context.Context, cn *sql.Conn) error {
		var c errant.Column
		return conn.EachRow(ctx, cn, columnsSQL, []any{&c.Name, &c.Key, &c.Generated}, func() { columns = append(columns, c) }, schema, table)
	})
	return columns, err
}

// errantScanTimeout limits how long Server.Change reads the binary log, for each topology.MaxErrantToRead transactions.
const errantScanTimeout = 10 * time.Second

// Change reads the transactions of set from the binary log, and describes the first that may have changed data or schema. It returns "" if
// all are harmless. If the log may hide rows, it returns a *topology.FilteredLogError, even beside a change. It implements reach.Server.
func (s *Server) Change(ctx context.Context, set gtidset.Set) (what string, err error) {
	ctx, cancel := context.WithTimeout(ctx, errantScanTimeout*time.Duration(1+set.Count()/topology.MaxErrantToRead))
	defer cancel()
	what, unproved, err := errant.FindDataChange(ctx, s, set)
	if what != "" { // the scan stopped there, and that transaction may be logged only in part
		unproved = set
	}
	if err != nil || unproved.Empty() {
		return what, conn.WrapError("read errant transactions", err)
	}
	return what, s.checkLogUnfiltered(ctx, unproved)
}

// Engine returns the storage engine of a table, or "" if the table does not exist. It implements errant.Engines.
func (s *Server) Engine(ctx context.Context, schema, table string) (engine string, err error) {
	err = s.withReadSession(ctx, "engine", s.cfg.StatusTimeout, func(ctx context.Context, cn *sql.Conn) error {
		err := cn.QueryRowContext(ctx, engineSQL, schema, table).Scan(&engine)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		return err
	})
	return engine, err
}
