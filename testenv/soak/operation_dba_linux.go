package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/soak/twin"
)

const (
	jobLasts = 20 * time.Second
	jobRows  = 2000
)

// batchJob goes over the archive again and again. Its last pass is the one that counts, and the only one that the twin gets.
func (r *round) batchJob(ctx context.Context, _ *testenv.Server) error {
	firstPass := r.hosts.nextChange() * 1000
	pass := func(number int) (statements []string) {
		for from := 1; from <= twin.ArchiveRows; from += jobRows {
			statements = append(statements, fmt.Sprintf("UPDATE shop.archive SET pass = %[1]d, k = id * %[1]d %% 100003 "+
				"WHERE id >= %[2]d AND id < %[3]d AND pass < %[1]d", number, from, from+jobRows))
		}
		return statements
	}
	run := func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, jobLasts)
		defer cancel()
		var sessions sync.WaitGroup
		for half := range 2 {
			sessions.Go(func() {
				for number := firstPass; number < firstPass+999 && ctx.Err() == nil; number++ {
					statements := pass(number)
					if r.atMaster(ctx, statements[half*len(statements)/2:][:len(statements)/2]...) != nil {
						_ = testenv.Pause(ctx, time.Second) // the job goes on
					}
				}
			})
		}
		sessions.Wait()
		return nil
	}
	r.slowDown(ctx, r.inSeat(candidate))
	return watch(ctx, r.intend("the batch job", pass(firstPass+999), run))
}

// slowDown gives a replica a slow disk for the time of a job, so that it falls behind as at a real site. Here a sync costs next to nothing.
func (r *round) slowDown(ctx context.Context, s *testenv.Server) {
	const delay = "SET GLOBAL binlog_group_commit_sync_delay = "
	if s != nil && asRoot(ctx, s, delay+"500000") == nil {
		r.meanwhile("the slow disk of "+s.Name, pauseFor(jobLasts), func(ctx context.Context) error { return asRoot(ctx, s, delay+"0") })
	}
}

func migrating(statements func(number int) []string) action {
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		return watch(ctx, r.intend("the migration", statements(r.hosts.nextChange())))
	}
}

func copyTable(n int) []string {
	return []string{fmt.Sprintf("ALTER TABLE shop.archive ADD COLUMN added_%[1]d SMALLINT NOT NULL DEFAULT %[1]d, ALGORITHM = COPY", n)}
}

func replacePrograms(n int) []string {
	return []string{"DROP FUNCTION IF EXISTS shop.tax",
		fmt.Sprintf("CREATE FUNCTION shop.tax (cents INT) RETURNS INT DETERMINISTIC RETURN cents * %d DIV 100", n),
		"DROP TRIGGER IF EXISTS shop.check_invoice",
		fmt.Sprintf("CREATE TRIGGER shop.check_invoice BEFORE UPDATE ON shop.invoices FOR EACH ROW SET NEW.cents = GREATEST(NEW.cents, %d)", n)}
}

func (r *round) changePassword(ctx context.Context, _ *testenv.Server) error {
	login := testenv.Account{User: "reports", Password: fmt.Sprint(reportsPassword, r.hosts.nextChange())}
	r.twin.Try(login)
	change := fmt.Sprintf("ALTER USER %s IDENTIFIED BY '%s'", login.User, login.Password)
	return watch(ctx, r.intend("the new password", append(createAccount(login, "SELECT ON shop.*"), change)))
}

// drift is a change that leaves no trace in the GTIDs, and what takes it back.
type drift struct {
	do   string
	back []string
}

var (
	loseInvoices = drift{"DELETE FROM shop.invoices WHERE id <= 10", []string{twin.Invoices}}
	loseZones    = drift{"DELETE FROM mysql.time_zone_name", twin.LoadZones}
)

func (r *round) driftOne(ctx context.Context, s *testenv.Server) error {
	return r.drift(ctx, loseInvoices, func(replica *testenv.Server) bool { return replica == s })
}

func driftAll(d drift) action {
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		return r.drift(ctx, d, func(*testenv.Server) bool { return true })
	}
}

// drift changes replicas, and has them compared. Nothing else could tell failoverd of that, so no promotion may come before. Where the
// comparison has had no result, the change is taken back.
func (r *round) drift(ctx context.Context, d drift, chosen func(*testenv.Server) bool) error {
	if err := r.awaitAllHosts(ctx); err != nil {
		return err
	}
	if err := testenv.Poll(ctx, rescueAtMost, r.noPromotionIsNear); err != nil {
		return errors.Join(errNotDone, err)
	}
	r.excuseDoubts()
	const unlogged = "SET SESSION sql_log_bin = OFF, cte_max_recursion_depth = 100000; "
	var failed error
	changed := slices.DeleteFunc(r.trusted(), func(s *testenv.Server) bool { return !chosen(s) })
	for _, s := range changed {
		failed = errors.Join(failed, despiteReadOnly(ctx, s, unlogged+d.do))
	}
	compared := r.compare(ctx)
	for _, s := range changed {
		if !slices.Contains(compared, s.Name) {
			failed = errors.Join(failed, errors.New(s.Name+" was not compared"), despiteReadOnly(ctx, s, unlogged+strings.Join(d.back, "; ")))
		}
	}
	return failed
}

// compare runs "failoverd verify", and returns the replicas for which that has had a result.
func (r *round) compare(ctx context.Context) (compared []string) {
	began := time.Now()
	_ = r.verify(ctx, nil) // it fails if they differ
	state, err := r.client.Verification(ctx, product)
	if err != nil || state.Last == nil || state.Last.Began.Before(began) {
		return nil
	}
	for _, replica := range state.Last.Replicas {
		if replica.Result != journal.DataUnknown {
			compared = append(compared, replica.Server)
		}
	}
	return compared
}

func (r *round) noPromotionIsNear(context.Context) error {
	p := r.product()
	rolls := p.Rolling != nil && p.Rolling.State == promote.RollingRunning
	quiet := r.said().lasted(visible, func(c claim) bool { return c.protected })
	if rolls || p.Open != nil || !quiet {
		return errors.New(describe(p))
	}
	return nil
}

// mistake is a wrong statement, how "failoverd undo" is told of it, and the repair by hand.
type mistake struct {
	statement, flags string
	byHand           []string
}

var (
	wrongUpdate = mistake{"UPDATE shop.customers SET plan = 'free'", "--column plan --only-chosen",
		[]string{"UPDATE shop.customers SET plan = 'paid'"}}
	wrongDelete = mistake{"DELETE FROM shop.customers WHERE id > 150", "--kind delete --whole-transactions",
		[]string{twin.Customers, twin.OldOrders, twin.OldOrderLines}}
)

// undoAtMost is how long the DBA tries the command. It fails by right where the stored log has a gap.
const undoAtMost = time.Minute

// undoing makes a mistake that the twin never gets.
func undoing(m mistake) action {
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		if err := testenv.Poll(ctx, standstill, after(r.lastUndo)); err != nil {
			return fmt.Errorf("%w: the last mistake is not undone yet", errNotDone)
		}
		byHand := func(ctx context.Context) error { return r.atMaster(ctx, m.byHand...) }
		since := time.Now()
		limited, cancel := context.WithTimeout(ctx, standstill)
		defer cancel()
		if err := r.atMaster(limited, m.statement); err != nil {
			r.lastUndo = r.meanwhile("the repair by hand", byHand)
			return errors.Join(errNotDone, err)
		}
		until := time.Now()
		line := fmt.Sprintf("FAILOVERD_RESTORE_PASSWORD=%s failoverd undo shop --yes --user %s --since %s --until %s "+
			"--table shop.customers %s", dba.Password, dba.User, since.Format(time.RFC3339Nano), until.Format(time.RFC3339Nano), m.flags)
		r.lastUndo = r.meanwhile("the undo", func(ctx context.Context) error {
			err := r.typeAt(ctx, r.hosts.dumpHost().Host, line)
			if err == nil || time.Since(since) < undoAtMost {
				return err
			}
			r.skip("failoverd undo", err)
			return byHand(ctx)
		})
		return watch(ctx, r.lastUndo)
	}
}
