package day

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/testenv"
)

// scene is a part of the day: requests, and mostly a job beside them.
type scene struct {
	name string
	// traffic multiplies the rate of requests.
	traffic float64
	// before are statements for the master that give each turn the same start.
	before []string
	// step does the job's nth piece, and returns how many of unit it has done. It is nil without a job.
	step func(ctx context.Context, t *turn, n int) (int, error)
	unit string
	// workers is how many do steps at once, if more than one.
	workers int
	// own says that the job is failoverd's. The control has only the requests.
	own bool
}

// turn is what a job works with. It reaches the master as the requests do.
type turn struct {
	*deployment
	site *site
}

var scenes = []scene{
	{name: "lull", traffic: 0.25},
	{name: "snapshot", traffic: 1, step: snapshotStep, unit: "snapshots", own: true},
	{name: "base", traffic: 1, step: baseStep, unit: "bases", own: true},
	{name: "drill", traffic: 1, step: drillStep, unit: "drills", own: true},
	{name: "comparison", traffic: 1, step: comparisonStep, unit: "comparisons", own: true},
	{name: "peak", traffic: 2.5},
	{name: "queue", traffic: 1, step: workOnTask, unit: "tasks", workers: 4, before: []string{"TRUNCATE shop.tasks"}},
	{name: "import", traffic: 1, step: importRows, unit: "rows", before: []string{"TRUNCATE shop.imported"}},
	{name: "alter", traffic: 1, step: alterByCopy, unit: "rows"},
	{name: "dump", traffic: 1, step: dumpAtReplica, unit: "dumps"},
	{name: "nightly", traffic: 1, step: updateOrders, unit: "rows"},
}

// work begins steps for so long, and returns what they have done. A step that has begun is finished.
func (s scene) work(ctx context.Context, t *turn, length time.Duration) (int, error) {
	if s.step == nil {
		return 0, testenv.Pause(ctx, length)
	}
	end := time.Now().Add(length)
	var steps, done atomic.Int64
	all, ctx := errgroup.WithContext(ctx)
	for range max(s.workers, 1) {
		all.Go(func() error {
			for time.Now().Before(end) {
				units, err := s.step(ctx, t, int(steps.Add(1)-1))
				if err != nil && !isTurnedAway(err) {
					return err
				}
				if err != nil {
					_ = testenv.Pause(ctx, 100*time.Millisecond) // the next step sees the end of ctx
					continue
				}
				done.Add(int64(units))
			}
			return nil
		})
	}
	err := all.Wait()
	return int(done.Load()), err
}

// updateOrders is a nightly job. Its large transactions make the candidate lag.
func updateOrders(ctx context.Context, t *turn, n int) (int, error) {
	const rows = 5000
	first := n * rows % orderCount
	_, err := t.site.jobs.ExecContext(ctx, "UPDATE orders SET score = score + 1 WHERE id > ? AND id <= ?", first, first+rows)
	return rows, err
}

func importRows(ctx context.Context, t *turn, n int) (int, error) {
	const rows = 1000
	values := make([]string, rows)
	for i := range values {
		values[i] = fmt.Sprintf("(LEFT(SHA2(%d, 256), 32), REPEAT('imported ', 12))", n*rows+i)
	}
	_, err := t.site.jobs.ExecContext(ctx, "INSERT INTO imported (code, body) VALUES "+strings.Join(values, ", "))
	return rows, err
}

// alterByCopy takes a table that requests only read: MySQL itself would stop its writers.
func alterByCopy(ctx context.Context, t *turn, _ int) (int, error) {
	_, err := t.site.jobs.ExecContext(ctx, "ALTER TABLE reviews FORCE, ALGORITHM = COPY")
	return reviewCount, err
}

func dumpAtReplica(ctx context.Context, t *turn, _ int) (int, error) {
	mysqldump := t.Chain.Install.Mysqldump
	if mysqldump == "" {
		return 0, errors.New("there is no mysqldump beside mysqld")
	}
	return 1, runElsewhere(ctx, mysqldump, "--no-defaults", "--user=root", "--socket="+t.Chain.At(testenv.Slave).Socket,
		"--single-transaction", "--set-gtid-purged=OFF", testenv.Database)
}

// workOnTask keeps its task locked while it works, as queues in a table do. A worker that finds none adds a hundred.
func workOnTask(ctx context.Context, t *turn, _ int) (int, error) {
	tx, err := t.site.jobs.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
	if err != nil {
		return 0, err
	}
	defer func() { _ = tx.Rollback() }() // it fails after a commit
	var id int
	err = tx.QueryRowContext(ctx, "SELECT id FROM tasks ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED").Scan(&id)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, commitAfter(ctx, tx, "INSERT INTO tasks (body) SELECT name FROM items LIMIT 100")
	}
	if err != nil {
		return 0, err
	}
	err = testenv.Pause(ctx, 20*time.Millisecond)
	if err != nil {
		return 0, err
	}
	return 1, commitAfter(ctx, tx, fmt.Sprint("DELETE FROM tasks WHERE id = ", id))
}

func snapshotStep(ctx context.Context, t *turn, _ int) (int, error) { return 1, t.snapshot(ctx) }

func comparisonStep(ctx context.Context, t *turn, _ int) (int, error) { return 1, t.compare(ctx) }

func baseStep(ctx context.Context, t *turn, _ int) (int, error) { return 1, t.takeBase(ctx) }

func drillStep(ctx context.Context, t *turn, _ int) (int, error) {
	return 1, runElsewhere(ctx, t.Dump.Path(), "backup", "drill", t.Product, "--config", t.Dump.Config)
}
