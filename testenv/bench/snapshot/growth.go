package snapshot

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// The names of what is measured at each size.
const (
	nameSnapshot = "a full snapshot"
	nameBase     = "a physical base"
	nameLogical  = "restore --new, logical"
	namePhysical = "restore --new, physical"
	nameReplay   = "replay of the stored log"
	nameReplica  = "the same by a plain replica without syncs"
)

const (
	// The data are growingTables tables with two secondary keys, made of blocks of blockRows rows of about rowBytes each.
	growingTables, blockRows, rowBytes = 4, 25_000, 272
	// transactionsPerGB is how many transactions are replayed, written by so many writers.
	transactionsPerGB, writers = 24_000, 8
)

// size is all that was measured with one amount of data.
type size struct {
	gb           float64 // of rows
	fileBytes    int64
	transactions int
	results      []result
}

// growth measures backups and restores at each size, and prints them side by side.
func growth(ctx context.Context, o options) error {
	var sizes []size
	for _, gb := range o.sizes {
		s, err := measureSize(ctx, o, gb)
		if err != nil {
			return fmt.Errorf("at %g GB: %w", gb, err)
		}
		sizes = append(sizes, s)
	}
	fmt.Print(growthReport(sizes))
	return nil
}

func measureSize(ctx context.Context, o options, gb float64) (s size, err error) {
	p, err := newProduct(ctx, o, "growth")
	if err != nil {
		return s, err
	}
	defer p.close()
	blocks := blocksOf(gb)
	s = size{gb: float64(blocks*blockRows*rowBytes) / 1e9, transactions: int(gb * transactionsPerGB)}
	harness.Sayf("making %.2f GB of rows", s.gb)
	if err := p.grow(ctx, blocks); err != nil {
		return s, err
	}
	for _, step := range []func(context.Context, *size) error{p.logical, p.physical, p.replay} {
		if err := step(ctx, &s); err != nil {
			return s, err
		}
	}
	return s, nil
}

func blocksOf(gb float64) int { return max(int(gb*1e9/rowBytes/blockRows), growingTables) }

// grow makes the rows, without binary log and redo log. A block is longer than what the compression sees at once.
func (p *product) grow(ctx context.Context, blocks int) error {
	const columns = "(id BIGINT PRIMARY KEY, k INT, at DATETIME, v VARCHAR(300)"
	statements := []string{"CREATE DATABASE bench", "CREATE TABLE bench.block " + columns + ")", fmt.Sprintf(
		"INSERT /*+ SET_VAR(cte_max_recursion_depth = 1M) */ INTO bench.block WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s "+
			"WHERE n + 1 < %d) SELECT n, RAND() * 1e6, NOW(), CONCAT(HEX(RANDOM_BYTES(60)), REPEAT('text ', 26)) FROM s", blockRows)}
	for t := range growingTables {
		statements = append(statements, fmt.Sprintf("CREATE TABLE bench.t%d %s, KEY (k), KEY (at))", t, columns))
	}
	if err := p.exec(ctx, append(statements, "ALTER INSTANCE DISABLE INNODB REDO_LOG")...); err != nil {
		return err
	}
	all, filling := errgroup.WithContext(ctx)
	for t := range growingTables {
		all.Go(func() error {
			session, err := p.server.DB().Conn(filling)
			if err != nil {
				return err
			}
			defer session.Close()
			_, err = session.ExecContext(filling, "SET SESSION sql_log_bin = 0, transaction_isolation = 'READ-COMMITTED'")
			for block := t; block < blocks && err == nil; block += growingTables {
				_, err = session.ExecContext(filling, fmt.Sprintf("INSERT INTO bench.t%d SELECT id + %[2]d, (k + %[2]d) %% 999983, "+
					"at + INTERVAL (id + %[2]d) SECOND, v FROM bench.block", t, block/growingTables*blockRows))
			}
			if err == nil {
				_, err = session.ExecContext(filling, "SET SESSION sql_log_bin = 1")
			}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	if err := p.exec(ctx, "ALTER INSTANCE ENABLE INNODB REDO_LOG", "DROP TABLE bench.block",
		"SET GLOBAL innodb_max_dirty_pages_pct = 0"); err != nil {
		return err
	}
	return settle(ctx, p.server)
}

// logical measures a snapshot and its restore.
func (p *product) logical(ctx context.Context, s *size) error {
	if err := p.configure("every: 24h"); err != nil {
		return err
	}
	taken, err := p.timed(ctx, nameSnapshot, nil, p.options.failoverd, "backup", "run", "--once")
	if err != nil {
		return err
	}
	if taken.stored, err = sizeOf(p.store()); err != nil {
		return err
	}
	restored, _, err := p.restoreNew(ctx, nameLogical, p.options.failoverd, "backup", "restore")
	s.results = append(s.results, taken, restored)
	return err
}

// physical measures a physical base and its restore.
func (p *product) physical(ctx context.Context, s *size) error {
	if err := p.configure(fmt.Sprintf("every: 24h\nbase: {every: 0s, dir: %q}", p.dir)); err != nil {
		return err
	}
	taken, err := p.timed(ctx, nameBase, nil, p.options.failoverd, "backup", "run", "--once", "--base")
	if err != nil {
		return err
	}
	if taken.stored, err = sizeOf(p.store()); err != nil {
		return err
	}
	taken.stored -= find(s.results, nameSnapshot).stored
	restored, said, err := p.restoreNew(ctx, namePhysical, p.options.failoverd, "backup", "restore", "--method", "physical")
	s.results, s.fileBytes = append(s.results, taken, restored), said.Report.Bytes
	return err
}

// replay writes transactions, and measures how they reach a server that was restored from the base: by replication, and by a replay.
func (p *product) replay(ctx context.Context, s *size) error {
	_, stop, err := background(ctx, nil, p.options.failoverd, "backup", "run", "-c", p.config())
	if err != nil {
		return err
	}
	defer stop()
	if err := p.write(ctx, s.transactions); err != nil {
		return err
	}
	executed, err := p.server.Executed(ctx)
	if err != nil {
		return err
	}
	shipped := int64(-1)
	if err := await(ctx, "ship the binary log", 3*time.Second, func() bool {
		before := shipped
		shipped, _ = sizeOf(filepath.Join(p.store(), "copies", "bench", "binlog")) // 0 before the first segment
		return shipped > 0 && shipped == before
	}); err != nil {
		return err
	}
	stop()
	replica, err := p.replicate(ctx, executed)
	if err != nil {
		return fmt.Errorf("%s: %w", nameReplica, err)
	}
	_, said, err := p.restoreNew(ctx, "restore with the log", p.options.failoverd, "backup", "restore", "--method", "physical",
		"--to-gtid", executed)
	for _, phase := range said.Report.Phases {
		if phase.Name == restore.PhaseReplay {
			s.results = append(s.results, result{name: nameReplay, seconds: phase.Seconds}, replica)
		}
	}
	return err
}

// write commits transactions of one row each: an insert and an update in turn.
func (p *product) write(ctx context.Context, transactions int) error {
	all, ctx := errgroup.WithContext(ctx)
	for w := range writers {
		all.Go(func() (err error) {
			for i := w; i < transactions && err == nil; i += writers {
				statement := fmt.Sprintf("INSERT INTO bench.t%d VALUES (%d, %d, NOW(), REPEAT('x', 200))", i%growingTables, 1<<40+i, i)
				if i/writers%2 == 1 {
					statement = fmt.Sprintf("UPDATE bench.t%d SET k = k + 1 WHERE id = %d", i%growingTables, i*7919%blockRows)
				}
				err = p.server.Exec(ctx, statement)
			}
			return err
		})
	}
	return all.Wait()
}

// replicate starts the restored server without any sync, and measures how long it takes to get executed from the source.
func (p *product) replicate(ctx context.Context, executed string) (result, error) {
	socket := filepath.Join(p.dir, "replica.sock")
	_, stop, err := background(ctx, nil, p.install.Mysqld, "--defaults-file="+filepath.Join(p.restored(), "my.cnf"), "--socket="+socket,
		"--sync-binlog=0", "--sync-relay-log=0", "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=OFF",
		"--innodb-buffer-pool-size=1G", "--loose-innodb-redo-log-capacity=256M")
	if err != nil {
		return result{}, err
	}
	defer stop()
	config := driver.NewConfig()
	config.Net, config.Addr, config.User, config.Passwd, config.InterpolateParams = "unix", socket, filler.User, filler.Password, true
	connector, err := driver.NewConnector(config)
	if err != nil {
		return result{}, err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	if err := await(ctx, "start", 100*time.Millisecond, func() bool { return db.PingContext(ctx) == nil }); err != nil {
		return result{}, err
	}
	began, account := time.Now(), testenv.Accounts.Replication
	if _, err := db.ExecContext(ctx, "CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_USER = ?, SOURCE_PASSWORD = ?, "+
		"SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1", p.server.Host, p.server.Port, account.User, account.Password); err != nil {
		return result{}, err
	}
	if _, err := db.ExecContext(ctx, "START REPLICA"); err != nil {
		return result{}, err
	}
	var late bool
	err = db.QueryRowContext(ctx, "SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?)", executed, awaitTimeout.Seconds()).Scan(&late)
	if err == nil && late {
		err = fmt.Errorf("it has not caught up after %s", awaitTimeout)
	}
	return result{name: nameReplica, seconds: time.Since(began).Seconds()}, err
}

// growthReport is Markdown. The estimate for a terabyte continues the rate of the largest size.
func growthReport(sizes []size) string {
	first, last := sizes[0], sizes[len(sizes)-1]
	header := "seconds"
	for _, s := range sizes {
		header += fmt.Sprintf(" | %.2f GB", s.gb)
	}
	t := harness.NewTable(fmt.Sprintf("%s | grows (the data: %.1f ×) | hours for 1 TB, an estimate", header, last.gb/first.gb))
	for _, r := range last.results {
		cells := r.name
		for _, s := range sizes {
			cells += fmt.Sprintf(" | %.1f", find(s.results, r.name).seconds)
		}
		terabyte := fmt.Sprintf("%.1f", r.seconds/last.gb*1000/3600)
		if r.name == nameReplay || r.name == nameReplica { // they grow with the writes, not with the data
			terabyte = "–"
		}
		t.Rowf("%s | %.1f × | %s", cells, r.seconds/find(first.results, r.name).seconds, terabyte)
	}
	var b strings.Builder
	b.WriteString(t.String())
	for _, s := range sizes {
		seconds := func(name string) float64 { return find(s.results, name).seconds }
		fmt.Fprintf(&b, "- %.2f GB of rows are %.2f GB of files. Stored: %.0f MB logical, %.0f MB physical.\n", s.gb, float64(s.fileBytes)/1e9,
			float64(find(s.results, nameSnapshot).stored)/1e6, float64(find(s.results, nameBase).stored)/1e6)
		fmt.Fprintf(&b, "  - The replay of %d transactions, %.0f a second, is %.2f × as fast as the plain replica (aim: at least 0.8).\n",
			s.transactions, float64(s.transactions)/seconds(nameReplay), seconds(nameReplica)/seconds(nameReplay))
	}
	return b.String() + "\n"
}
