package clients

import (
	"bufio"
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/testenv"
)

// runGo is a pool of database/sql with as many loops as connections. It runs until ctx ends.
func runGo(ctx context.Context, app *application, s settings, calls io.Reader) error {
	config := mysql.NewConfig()
	config.User, config.Passwd, config.DBName, config.Logger = s.User, s.Password, testenv.Database, &mysql.NopLogger{}
	config.Net, config.Addr = "tcp", net.JoinHostPort(s.Host, strconv.Itoa(s.Port))
	if s.TLS {
		config.TLS = &tls.Config{InsecureSkipVerify: true}
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return err
	}
	pool := sql.OpenDB(connector)
	pool.SetMaxOpenConns(s.Connections)
	pool.SetMaxIdleConns(s.Connections)
	if s.Idle {
		for number, lines := 0, bufio.NewScanner(calls); lines.Scan(); number++ {
			useAll(ctx, pool, app, s, number)
		}
		return pool.Close()
	}
	var loops sync.WaitGroup
	for loop := range s.Connections {
		loops.Go(func() {
			for number := 0; ; number++ {
				t := transact(ctx, pool, fmt.Sprintf("%s-%d-%d", s.Name, loop, number), s.Counter)
				if ctx.Err() != nil {
					return
				}
				app.note(t)
				time.Sleep(rand.N(2*time.Duration(s.RestMs)*time.Millisecond + 1))
			}
		})
	}
	loops.Wait()
	return pool.Close()
}

// useAll makes a transaction on each connection of the pool.
func useAll(ctx context.Context, pool *sql.DB, app *application, s settings, number int) {
	for i := range s.Connections {
		id := fmt.Sprintf("%s-%d-%d", s.Name, i, number)
		conn, err := pool.Conn(ctx)
		if err != nil {
			app.note(transaction{ID: id, Outcome: failed, Error: err.Error()})
			continue
		}
		defer conn.Close()
		app.note(transact(ctx, conn, id, s.Counter))
	}
}

// beginner is a pool, or one of its connections.
type beginner interface {
	BeginTx(context.Context, *sql.TxOptions) (*sql.Tx, error)
}

func transact(ctx context.Context, db beginner, id string, counter int) transaction {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return transaction{ID: id, Outcome: failed, Error: err.Error()}
	}
	defer tx.Rollback()
	if _, err = tx.ExecContext(ctx, "INSERT INTO orders VALUES (?)", id); err == nil {
		_, err = tx.ExecContext(ctx, "UPDATE counters SET n = n + 1 WHERE id = ?", counter)
	}
	if err != nil {
		return transaction{ID: id, Outcome: failed, Error: err.Error()}
	}
	if err = tx.Commit(); err == nil {
		return transaction{ID: id, Outcome: acknowledged}
	}
	if _, answered := errors.AsType[*mysql.MySQLError](err); answered {
		return transaction{ID: id, Outcome: failed, Error: err.Error()}
	}
	return transaction{ID: id, Outcome: unknown, Error: err.Error()}
}
