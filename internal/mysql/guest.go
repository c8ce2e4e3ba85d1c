package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	mysqldriver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/topology"
)

// guest is a session that one account has for a while: to log in is most of the work, for the server too.
type guest struct {
	cfg     Config
	tcp     net.Conn
	session ahead
	err     error // why there is none
	// db and conn are the same session, once ask has been used.
	db   *sql.DB
	conn *sql.Conn
}

// purpose is what a guest comes for.
type purpose int

const (
	stays    purpose = iota // for any statements, and for any time
	examines                // for some queries, which it may send several at a time; a new leader spares it
)

// visit logs in. What went wrong is told by the questions.
func visit(ctx context.Context, cfg Config, why purpose) *guest {
	g := &guest{cfg: cfg}
	if g.cfg, g.err = cfg.withDefaults(); g.err != nil {
		return g
	}
	ctx, cancel := context.WithTimeout(ctx, g.cfg.Timeout)
	defer cancel()
	dialer, d := net.Dialer{Timeout: connectTimeout}, g.cfg.driverConfig()
	if why == examines {
		d.MultiStatements = true
		d.ConnectionAttributes += "," + readsOnly + ":1"
	}
	tcp, err := dialer.DialContext(ctx, d.Net, d.Addr)
	if err != nil {
		g.err = cmp.Or(ctx.Err(), err)
		return g
	}
	g.tcp = tcp
	defer context.AfterFunc(ctx, func() { tcp.Close() })()
	d.Timeout, d.DialFunc = 0, func(context.Context, string, string) (net.Conn, error) { return tcp, nil }
	connector, err := mysqldriver.NewConnector(d)
	if err != nil {
		g.err = errors.Join(err, tcp.Close())
		return g
	}
	conn, err := connector.Connect(context.WithoutCancel(ctx))
	if err != nil {
		g.err = cmp.Or(ctx.Err(), err)
		return g
	}
	var ok bool
	if g.session.wire, ok = conn.(wire); !ok {
		g.err = errors.Join(errDriver, conn.Close())
	}
	return g
}

// Connect implements driver.Connector: the session is there already.
func (g *guest) Connect(context.Context) (driver.Conn, error) { return &g.session, nil }

// Driver implements driver.Connector.
func (*guest) Driver() driver.Driver { return mysqldriver.MySQLDriver{} }

// within runs f under the configured deadline. What ends f is the end of its connection: with a context that can end, each
// statement would have goroutines of its own, which is much of the work when thousands of servers are examined.
func (g *guest) within(ctx context.Context, op string, f func(context.Context) error) error {
	if g.err != nil {
		return wrapError(op, g.err)
	}
	bounded, cancel := context.WithTimeout(ctx, g.cfg.Timeout)
	defer cancel()
	defer context.AfterFunc(bounded, func() { g.tcp.Close() })()
	err := f(context.WithoutCancel(ctx))
	if err != nil && bounded.Err() != nil {
		err = bounded.Err()
	}
	return wrapError(op, err)
}

// ask is for questions that need more than lines of text.
func (g *guest) ask(ctx context.Context, op string, f func(context.Context, *sql.Conn) error) error {
	return g.within(ctx, op, func(ctx context.Context) (err error) {
		if g.conn == nil {
			g.db = sql.OpenDB(g)
			if g.conn, err = g.db.Conn(ctx); err != nil {
				return err
			}
		}
		return f(ctx, g.conn)
	})
}

// lines are the first column of an answer.
func (g *guest) lines(ctx context.Context, op, statement string) (lines []string, err error) {
	return lines, g.within(ctx, op, func(ctx context.Context) error {
		rows, err := g.session.QueryContext(ctx, statement, nil)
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
}

func (g *guest) leave() {
	if g.conn != nil {
		g.conn.Close()
	}
	if g.db != nil {
		g.db.Close()
	}
	if g.session.wire != nil {
		g.session.Close() // once more does no harm
	}
}

func (g *guest) version(ctx context.Context) (string, topology.Contact, error) {
	if g.err != nil {
		return "", contactOf(g.err), g.err
	}
	lines, err := g.lines(ctx, "version", versionSQL)
	return strings.Join(lines, ""), contactOf(err), err
}

// grants are the lines of SHOW GRANTS.
func (g *guest) grants(ctx context.Context) (lines []string, err error) {
	return g.lines(ctx, "log in as "+g.cfg.Account.User, grantsSQL)
}

// withConn runs f on a session of its own under the configured deadline.
func withConn(ctx context.Context, cfg Config, op string, f func(context.Context, *sql.Conn) error) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, cfg.Timeout)
	defer cancel()
	g := visit(ctx, cfg, stays)
	defer g.leave()
	return g.ask(ctx, op, f)
}
