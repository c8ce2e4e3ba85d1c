package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// The pool has 6,144 pages, and a page two rows. The application reads all items and the newest orders; nobody needs the archive.
const (
	itemRows, orderRows, hotOrders, archiveRows = 3000, 12000, 4000, 13000
	pagesPerSecond                              = 200
	rateWindow                                  = 500 * time.Millisecond
)

// warmth measures how soon after a promotion an application that mostly reads has 0.9 of its rate again, with and without warming.
func (b *bench) warmth(ctx context.Context) (err error) {
	if !b.only.MatchString("warmth") {
		return nil
	}
	d, err := b.deploy(ctx, -1, 0, "innodb_buffer_pool_size=96M", "innodb_use_native_aio=OFF")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	for table, rows := range map[string]int{"items": itemRows, "orders": orderRows, "archive": archiveRows} {
		if err := d.Master(ctx).ExecAll(ctx, slices.Concat([]string{"CREATE TABLE bench." + table + " (id INT PRIMARY KEY, v VARBINARY(7000))"},
			slices.Repeat([]string{fmt.Sprintf("INSERT INTO bench.%s SELECT id + (SELECT COALESCE(MAX(id), 0) FROM bench.%[1]s), "+
				"REPEAT('x', 7000) FROM bench.sbtest1 WHERE id <= 500", table)}, rows/500), []string{"ANALYZE TABLE bench." + table})...); err != nil {
			return err
		}
	}
	t := harness.NewTable("event | warmCandidate | back at 0.9 of the rate after, ms | requests/s before | runs")
	for _, e := range []event{{name: "switchover", do: switchOver}, {name: "master killed", do: killMaster}} {
		runs, order := map[bool][]outage{}, []bool{false, true}
		for range b.runs {
			for _, warm := range order {
				o, err := b.recovery(ctx, d, e, warm)
				if err != nil {
					return fmt.Errorf("warmth, %s: %w", e.name, err)
				}
				harness.Sayf("warmth, %s, warmed %t: back after %d ms, %.0f requests/s before", e.name, warm, o.stopped.Milliseconds(), o.rate)
				runs[warm] = append(runs[warm], o)
			}
			slices.Reverse(order)
		}
		for _, warm := range []bool{false, true} {
			t.Rowf("%s | %t | %.0f | %.0f | %d", e.name, warm,
				1000*harness.Median(runs[warm], func(o outage) float64 { return o.stopped.Seconds() }),
				harness.Median(runs[warm], func(o outage) float64 { return o.rate }), b.runs)
		}
	}
	fmt.Print(t)
	return nil
}

// recovery fills the candidate's pool with other pages, has it warmed or not, and measures one event. The rate is that during the warming.
func (b *bench) recovery(ctx context.Context, d *deployment, e event, warm bool) (o outage, err error) {
	if err := errors.Join(b.preload.limitReads(0), d.govern(ctx)); err != nil {
		return o, err
	}
	master, replicas, err := d.settle(ctx)
	if err != nil {
		return o, err
	}
	cache := func(s *testenv.Server, tables ...string) {
		for _, from := range tables {
			err = errors.Join(err, s.ExecAll(ctx, "SET GLOBAL innodb_old_blocks_time = 0", "SELECT SUM(LENGTH(v)) FROM bench."+from,
				"SET GLOBAL innodb_old_blocks_time = DEFAULT"))
		}
	}
	cache(replicas[0], "archive", "archive")
	cache(master, "archive", "archive", "items", fmt.Sprint("orders WHERE id > ", orderRows-hotOrders))
	app := startReaders(ctx, master, replicas[0])
	defer app.stop()
	err = errors.Join(err, b.preload.limitReads(pagesPerSecond), testenv.Pause(ctx, 2*time.Second))
	began := time.Now()
	if err = errors.Join(err, d.govern(ctx, fmt.Sprint("warmCandidate: ", warm)), testenv.Pause(ctx, 5*time.Second)); warm && err == nil {
		err = d.awaitSlowly(ctx, "the warming", func(p api.Product) bool { return p.Warmth != nil && p.Warmth.Kept && !p.Warmth.Filling })
	}
	at := time.Now()
	if o.rate = app.rate(began, at); err != nil {
		return o, err
	}
	if err := e.do(ctx, d); err != nil {
		return o, err
	}
	for ; o.stopped < 5*time.Minute; o.stopped += 10 * time.Millisecond {
		from := at.Add(o.stopped)
		if err := testenv.Pause(ctx, time.Until(from.Add(rateWindow))); err != nil {
			return o, err
		}
		if app.movedBy(from) && app.rate(from, from.Add(rateWindow)) >= 0.9*o.rate {
			return o, nil
		}
	}
	return o, errors.New("the application is not back")
}

// readers is the application: 16 clients that read 20 rows at the writable server, change one every tenth time, and think for 40 ms.
type readers struct {
	stop func()

	mu    sync.Mutex
	ended []time.Time
	moved time.Time // of the first answer of the second server
}

func startReaders(ctx context.Context, first, second *testenv.Server) *readers {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	r := &readers{stop: func() { cancel(); wg.Wait() }}
	for range 16 {
		wg.Go(func() {
			var dbs []*sql.DB
			for _, s := range []*testenv.Server{first, second} {
				db, _ := sql.Open("mysql", "bench:bench@unix("+s.Socket+")/bench?multiStatements=true&autocommit=1") // it only parses
				defer db.Close()
				dbs = append(dbs, db)
			}
			for at := 0; testenv.Pause(ctx, 40*time.Millisecond) == nil; {
				if _, err := dbs[at].ExecContext(ctx, request()); err != nil {
					at = 1 - at
					continue
				}
				r.mu.Lock()
				if r.ended = append(r.ended, time.Now()); at == 1 && r.moved.IsZero() {
					r.moved = time.Now()
				}
				r.mu.Unlock()
			}
		})
	}
	return r
}

func request() string {
	read := func(table string, last, hot int) string {
		var ids []string
		for range 10 {
			ids = append(ids, fmt.Sprint(last-rand.IntN(hot)))
		}
		return fmt.Sprintf("SELECT SUM(LENGTH(v)) FROM %s WHERE id IN (%s);", table, strings.Join(ids, ","))
	}
	text := "START TRANSACTION READ WRITE; COMMIT;" + read("items", itemRows, itemRows) + read("orders", orderRows, hotOrders)
	if rand.IntN(10) == 0 {
		text += fmt.Sprintf("UPDATE sbtest1 SET pad = UUID() WHERE id = %d", 1+rand.IntN(100))
	}
	return text
}

// rate returns the requests a second that ended between two moments.
func (r *readers) rate(from, to time.Time) float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	first, _ := slices.BinarySearchFunc(r.ended, from, time.Time.Compare)
	last, _ := slices.BinarySearchFunc(r.ended, to, time.Time.Compare)
	return float64(last-first) / to.Sub(from).Seconds()
}

func (r *readers) movedBy(at time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.moved.IsZero() && !r.moved.After(at)
}
