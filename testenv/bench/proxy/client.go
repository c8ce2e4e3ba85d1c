package proxy

import (
	"context"
	"database/sql"
	"io"
	"net"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/testenv"
)

// query is COM_QUERY (3) with "SELECT 1", as one packet of MySQL's protocol.
var query = append([]byte{9, 0, 0, 0, 3}, "SELECT 1"...)

// client is a connection that go-sql-driver has logged in. Its queries are written without the driver, which would take
// longer than the proxies do.
type client struct {
	pool   *sql.DB
	conn   net.Conn
	answer []byte // as long as each answer is
}

func open(addr string, dialed func(net.Conn)) (*sql.DB, error) {
	config := mysql.NewConfig()
	config.User, config.Passwd = testenv.Accounts.App.User, testenv.Accounts.App.Password
	config.Net, config.Addr = "tcp", addr
	config.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := (&net.Dialer{}).DialContext(ctx, network, addr)
		if err == nil && dialed != nil {
			dialed(c)
		}
		return c, err
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

func newClient(ctx context.Context, addr string) (*client, error) {
	c := &client{}
	var err error
	if c.pool, err = open(addr, func(conn net.Conn) { c.conn = conn }); err != nil {
		return nil, err
	}
	if err := c.pool.PingContext(ctx); err != nil {
		return nil, err
	}
	if _, err := c.conn.Write(query); err != nil {
		return nil, err
	}
	first := make([]byte, 1024)
	n, err := c.conn.Read(first) // the server sends the few packets of this answer at once
	c.answer = first[:n]
	return c, err
}

func (c *client) close() { _ = c.conn.Close() }

// ask sends queries until the time is over and returns how long each took.
func (c *client) ask(turn time.Duration) (took []time.Duration, err error) {
	for begin := time.Now(); ; {
		start := time.Now()
		if start.Sub(begin) >= turn {
			return took, nil
		}
		if err := c.askOnce(); err != nil {
			return nil, err
		}
		took = append(took, time.Since(start))
	}
}

func (c *client) askOnce() error {
	if _, err := c.conn.Write(query); err != nil {
		return err
	}
	_, err := io.ReadFull(c.conn, c.answer)
	return err
}

// askAll has all clients ask at the same time.
func askAll(all []*client, ask func(*client) ([]time.Duration, error)) (took []time.Duration, err error) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, c := range all {
		asking.Go(func() {
			one, oneErr := ask(c)
			mu.Lock()
			defer mu.Unlock()
			took = append(took, one...)
			if oneErr != nil {
				err = oneErr
			}
		})
	}
	asking.Wait()
	return took, err
}

// connectAll has so many clients log in, ask once and leave, over and over, and returns how often that was.
func connectAll(ctx context.Context, addr string, clients int, turn time.Duration) (int, error) {
	pool, err := open(addr, nil)
	if err != nil {
		return 0, err
	}
	defer pool.Close()
	pool.SetMaxIdleConns(-1)
	var mu sync.Mutex
	var all sync.WaitGroup
	done := 0
	for range clients {
		all.Go(func() {
			for begin := time.Now(); time.Since(begin) < turn; {
				oneErr := pool.PingContext(ctx)
				mu.Lock()
				done++
				if oneErr != nil {
					err = oneErr
				}
				mu.Unlock()
			}
		})
	}
	all.Wait()
	return done, err
}
