package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// heavy is what the master does beside its clients, each after a quarter of the time.
var heavy = []struct{ what, statement string }{
	{"a transaction of 200 MB", `INSERT INTO bench.large (a, b) SELECT REPEAT(SHA2(x.id + y.id, 256), 8), REPEAT(SHA2(x.id - y.id, 256), 8)
		FROM bench.sbtest1 x JOIN (SELECT id FROM bench.sbtest2 ORDER BY id LIMIT 10) y`},
	{"a long ALTER", "ALTER TABLE bench.large ADD INDEX (a(400)), ADD INDEX (b(400)), ALGORITHM = COPY"},
}

// endurance fails when a master that is only busy is replaced, or killed by its guard.
func (b *bench) endurance(ctx context.Context) (err error) {
	if !b.only.MatchString("endurance") {
		return nil
	}
	d, err := b.deploy(ctx, 1, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	if err := d.govern(ctx, flowControl...); err != nil {
		return err
	}
	master, _, err := d.settle(ctx)
	if err != nil {
		return err
	}
	if err := master.Exec(ctx, "CREATE TABLE bench.large (id INT AUTO_INCREMENT PRIMARY KEY, a TEXT, b TEXT) CHARSET latin1"); err != nil {
		return err
	}
	began, pid := time.Now(), master.PID()
	stop, _, err := b.warmUp(ctx, master, fullLoad, b.endure/4)
	if err != nil {
		return err
	}
	defer stop()
	for _, h := range heavy {
		sent := time.Now()
		if err := master.Exec(ctx, h.statement); err != nil {
			return fmt.Errorf("%s: %w", h.what, err)
		}
		harness.Sayf("endurance: %s took %s", h.what, time.Since(sent).Round(time.Second))
		if err := testenv.Pause(ctx, b.endure/4-time.Since(sent)); err != nil {
			return err
		}
	}
	if err := testenv.Pause(ctx, b.endure-time.Since(began)); err != nil {
		return err
	}
	return b.judgeEndurance(ctx, d, master, pid, began)
}

func (b *bench) judgeEndurance(ctx context.Context, d *deployment, master *testenv.Server, pid int, began time.Time) error {
	promotions, err := d.Promotions(ctx)
	writes, unread := ledger.ReadFile(d.Webs[0].Ledger)
	judged, unjudged := ledger.JudgeServer(ctx, master, writes)
	p, unknown := d.Status(ctx)
	if err := errors.Join(err, unread, unjudged, unknown); err != nil {
		return err
	}
	fmt.Printf("endurance: %s at full load: %d promotions, master killed: %t, %d of %d acknowledged writes lost, "+
		"longest wait for a write %d ms, at the end %s\n",
		time.Since(began).Round(time.Second), len(promotions), master.PID() != pid, len(judged.Lost), judged.Acked,
		writes.Outage(began).Milliseconds(), p.Verdict.Rule)
	if failed := len(promotions) > 0 || master.PID() != pid || len(judged.Lost) > 0; failed || b.verbose {
		history, _ := d.Command(ctx, slices.Concat([]string{"history", "-n", "30"}, d.Flags)...)
		if harness.Sayf("\n%s", history); failed {
			return errors.New("endurance: a busy master was not left alone")
		}
	}
	return nil
}
