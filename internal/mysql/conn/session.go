package conn

import (
	"cmp"
	"context"
	"crypto/x509"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/host/dial"
)

// Session is one logged-in connection. It is reused for several queries, because a login costs more than a query.
type Session struct {
	Login Login
	// Err is the error of the login, if it failed. Every method then returns it.
	Err error
	// Certificates is the server's certificate chain, leaf first. It is empty without TLS.
	Certificates []*x509.Certificate

	tcp     net.Conn
	session pipeline
	// db and conn are the same connection for database/sql, once Do has been used.
	db   *sql.DB
	conn *sql.Conn
}

// Purpose says whether a Session may run any statement or only queries.
type Purpose int

// The purposes for which a Session is opened.
const (
	ForAnything Purpose = iota // any statement, one at a time
	ForReading                 // queries only, several in one round trip; a new leader does not kill such a session
)

// Open connects to a server and logs in, for the purpose why. It never returns nil: a failure is in Session.Err.
func Open(ctx context.Context, cfg Login, why Purpose) *Session {
	s := &Session{}
	if s.Login, s.Err = cfg.WithDefaults(); s.Err != nil {
		return s
	}
	ctx, cancel := context.WithTimeout(ctx, s.Login.Timeout)
	defer cancel()
	dialer, d := dial.Dialer{Timeout: ConnectTimeout}, s.Login.DriverConfig()
	if why == ForReading {
		d.MultiStatements = true
		d.ConnectionAttributes += "," + ReadOnlyAttribute + ":1"
	}
	stop := func() bool { return false }
	defer func() { stop() }()
	d.Timeout, d.DialFunc = 0, func(_ context.Context, network, addr string) (net.Conn, error) {
		tcp, err := dialer.DialContext(ctx, network, addr)
		if err == nil {
			stop()
			s.tcp, stop = tcp, context.AfterFunc(ctx, func() { tcp.Close() })
		}
		return tcp, err
	}
	conn, err := keyringConnector{connector{d, &s.Certificates, cfg.Account}}.Connect(context.WithoutCancel(ctx))
	if err != nil {
		s.Err = cmp.Or(ctx.Err(), err)
		return s
	}
	var ok bool
	if s.session.Wire, ok = conn.(Wire); !ok {
		s.Err = errors.Join(ErrDriver, conn.Close())
	}
	return s
}

// Connect returns the session's existing connection. It implements driver.Connector, so that Do can use database/sql.
func (s *Session) Connect(context.Context) (driver.Conn, error) { return &s.session, nil }

// Driver returns the MySQL driver. It implements driver.Connector.
func (*Session) Driver() driver.Driver { return mysqldriver.MySQLDriver{} }

// RunWithTimeout runs f, which uses the session, and prefixes its error with op. If the login failed, it returns that error instead.
// When ctx ends or Login.Timeout passes, it closes the connection to stop f. It does not cancel f's context, which saves goroutines.
func (s *Session) RunWithTimeout(ctx context.Context, op string, f func(context.Context) error) error {
	if s.Err != nil {
		return WrapError(op, s.Err)
	}
	bounded, cancel := context.WithTimeout(ctx, s.Login.Timeout)
	defer cancel()
	defer context.AfterFunc(bounded, func() { s.tcp.Close() })()
	err := f(context.WithoutCancel(ctx))
	if err != nil && bounded.Err() != nil {
		err = bounded.Err()
	}
	return WrapError(op, err)
}

// Do runs f with the session as a *sql.Conn, and prefixes its error with op. The connection is closed when ctx ends or Login.Timeout
// passes.
func (s *Session) Do(ctx context.Context, op string, f func(context.Context, *sql.Conn) error) error {
	return s.RunWithTimeout(ctx, op, func(ctx context.Context) (err error) {
		if s.conn == nil {
			s.db = sql.OpenDB(s)
			if s.conn, err = s.db.Conn(ctx); err != nil {
				return err
			}
		}
		return f(ctx, s.conn)
	})
}

// Lines runs a query and returns the first column of each row. op names the operation in errors.
func (s *Session) Lines(ctx context.Context, op, statement string) (lines []string, err error) {
	err = s.RunWithTimeout(ctx, op, func(ctx context.Context) error {
		rows, err := s.session.QueryContext(ctx, statement, nil)
		if err != nil {
			return err
		}
		defer rows.Close()
		row := make([]driver.Value, len(rows.Columns()))
		for {
			if err := rows.Next(row); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			if text, ok := row[0].([]byte); ok {
				lines = append(lines, string(text))
			} else {
				lines = append(lines, fmt.Sprint(row[0]))
			}
		}
	})
	return lines, err
}

// Expect announces queries that a ForReading session then sends in one round trip. They must be read-only and hold no user input.
func (s *Session) Expect(queries ...string) { s.session.expected = queries }

// Raw returns the driver's connection and its TCP connection. The caller becomes the owner of both.
func (s *Session) Raw() (Wire, net.Conn) { return s.session.Wire, s.tcp }

// Close ends the session.
func (s *Session) Close() {
	if s.conn != nil {
		s.conn.Close()
	}
	if s.db != nil {
		s.db.Close()
	}
	if s.session.Wire != nil {
		s.session.Close() // once more does no harm
	}
}

// Grants returns the lines of SHOW GRANTS.
func (s *Session) Grants(ctx context.Context) (lines []string, err error) {
	return s.Lines(ctx, "log in as "+s.Login.Account.User, GrantsSQL)
}

// WithSession opens a session, runs f on it, and closes it. cfg.Timeout limits the login and f together. op is the prefix of errors.
func WithSession(ctx context.Context, cfg Login, op string, f func(context.Context, *sql.Conn) error) error {
	cfg, err := cfg.WithDefaults()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, cfg.Timeout)
	defer cancel()
	s := Open(ctx, cfg, ForAnything)
	defer s.Close()
	return s.Do(ctx, op, f)
}
