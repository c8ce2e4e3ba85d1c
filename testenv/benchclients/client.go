package main

import (
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/testenv"
)

// runGo is a pool of database/sql with as many loops as connections. It runs until ctx ends.
func runGo(ctx context.Context, app *application, s settings) error {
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

func transact(ctx context.Context, pool *sql.DB, id string, counter int) transaction {
	tx, err := pool.BeginTx(ctx, nil)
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
