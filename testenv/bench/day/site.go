package day

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/testenv"
)

// site is the application. Its pools have no limit: requests that back up use up max_connections, as those of many web servers do.
type site struct {
	// pooled keeps its connections, and fresh logs in for each request, as PHP does.
	pooled, fresh *sql.DB
	jobs          *sql.DB
}

func openSite(addr string) (*site, error) {
	config := mysql.NewConfig()
	config.User, config.Passwd, config.DBName = testenv.Accounts.App.User, testenv.Accounts.App.Password, testenv.Database
	config.Net, config.Addr = "tcp", addr
	config.InterpolateParams = true
	config.ReadTimeout = time.Minute // a COMMIT knows no context
	config.Logger = &mysql.NopLogger{}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	s := &site{pooled: sql.OpenDB(connector), fresh: sql.OpenDB(connector), jobs: sql.OpenDB(connector)}
	s.pooled.SetMaxIdleConns(32)
	s.fresh.SetMaxIdleConns(0)
	s.jobs.SetMaxIdleConns(8)
	return s, nil
}

func (s *site) close() {
	for _, db := range []*sql.DB{s.pooled, s.fresh, s.jobs} {
		_ = db.Close()
	}
}

// serve lets requests arrive at a fixed rate until ended is closed, and returns when the last one is over. No request waits for another,
// and each one's time counts from its planned arrival.
func (s *site) serve(ctx context.Context, rate float64, ended <-chan struct{}) (t tally) {
	var mu sync.Mutex
	var running sync.WaitGroup
	chance := rand.New(rand.NewPCG(1, 1)) // each turn has the same requests
	began := time.Now()
	for n := 0; ; n++ {
		arrival := began.Add(time.Duration(float64(n) / rate * float64(time.Second)))
		if !awaitArrival(arrival, ended) {
			running.Wait()
			return t
		}
		r := drawRequest(chance)
		running.Go(func() {
			ctx, cancel := context.WithDeadline(ctx, arrival.Add(giveUpAfter))
			defer cancel()
			err := s.answer(ctx, r)
			took := time.Since(arrival)
			mu.Lock()
			defer mu.Unlock()
			t.note(took, err)
		})
	}
}

// awaitArrival reports false if the scene ends first. A request that is overdue arrives in any case.
func awaitArrival(arrival time.Time, ended <-chan struct{}) bool {
	wait := time.Until(arrival)
	if wait <= 0 {
		return true
	}
	select {
	case <-time.After(wait):
		return true
	case <-ended:
		return false
	}
}

// request is the statements of one web page.
type request struct {
	logsIn bool
	reads  []string
	// writes are one transaction.
	writes []string
}

// countVisit updates the hot row.
const countVisit = "UPDATE counters SET n = n + 1 WHERE id = 1"

// drawRequest returns a page of five reads. Of a hundred, 15 also update the hot row, 10 place an order that ends with the hot row, and 10
// log in first.
func drawRequest(chance *rand.Rand) request {
	item, customer := 1+chance.IntN(itemCount), chance.IntN(customerCount)
	r := request{logsIn: chance.IntN(100) < 10, reads: []string{
		fmt.Sprint("SELECT name, price, body FROM items WHERE id = ", item),
		fmt.Sprintf("SELECT id, name, price FROM items WHERE category = %d ORDER BY price LIMIT 10", item%categoryCount),
		fmt.Sprintf("SELECT stars, body FROM reviews WHERE item = %d ORDER BY id DESC LIMIT 5", item),
		fmt.Sprintf("SELECT o.id, i.name FROM orders o JOIN items i ON i.id = o.item WHERE o.customer = %d ORDER BY o.id DESC LIMIT 5", customer),
		"SELECT n FROM counters WHERE id = 1",
	}}
	kind := chance.IntN(100)
	switch {
	case kind < 15:
		r.writes = []string{countVisit}
	case kind < 25:
		r.writes = []string{
			fmt.Sprintf("INSERT INTO orders (customer, item, score, address) VALUES (%d, %d, 0, SHA2(%[1]d, 512))", customer, item),
			fmt.Sprint("UPDATE items SET sold = sold + 1 WHERE id = ", item),
			countVisit,
		}
	}
	return r
}

func (s *site) answer(ctx context.Context, r request) error {
	db := s.pooled
	if r.logsIn {
		db = s.fresh
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	for _, query := range r.reads {
		_, err = conn.ExecContext(ctx, query) // the driver receives the rows, and drops them
		if err != nil {
			return err
		}
	}
	switch len(r.writes) {
	case 0:
		return nil
	case 1:
		_, err = conn.ExecContext(ctx, r.writes[0])
		return err
	}
	tx, err := conn.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	return commitAfter(ctx, tx, r.writes...)
}

// commitAfter ends the transaction, also if a statement fails.
func commitAfter(ctx context.Context, tx *sql.Tx, statements ...string) error {
	for _, statement := range statements {
		_, err := tx.ExecContext(ctx, statement)
		if err != nil {
			return errors.Join(err, tx.Rollback())
		}
	}
	return tx.Commit()
}

// isTurnedAway reports whether err is one after which a job tries again: too many connections, a lock wait timeout, or a deadlock.
func isTurnedAway(err error) bool {
	refusal, is := errors.AsType[*mysql.MySQLError](err)
	return is && (refusal.Number == 1040 || refusal.Number == 1205 || refusal.Number == 1213)
}
