package snapshot

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/s3"
)

const (
	// A part of the day has so many transactions for each gigabyte. One in cascadeEvery deletes a customer with the orders.
	partPerGB, cascadeEvery = 12_000, 500
	// setUpSeconds is what the time shown adds to a restore, for the rest of "init --from-backup".
	setUpSeconds = 20
)

// dayMoments are the parts of a busy day. A recovery follows each.
var dayMoments = []struct {
	name   string
	writes int
	alter  bool
}{{name: "a fresh base"}, {name: "morning", writes: 1}, {name: "after the migration", alter: true}, {name: "noon", writes: 1},
	{name: "afternoon", writes: 2}, {name: "evening", writes: 2}}

// busyDay is one server, which each program backs up to a store of its own.
type busyDay struct {
	*product
	gb             float64
	orders, events int
	slowMysqld     string
	programs       []*dayProgram
	moments, rest  *harness.Table
}

type dayProgram struct {
	name, path, config string
	meter              *meter
}

// day plays a busy day in quick time, and recovers from a distant store onto a slow disk after each of its parts.
func day(ctx context.Context, o options) error {
	d := busyDay{
		moments: harness.NewTable("GB | moment | program | shown, s | took, s | of that the replay | transactions | method | peak MB"),
		rest:    harness.NewTable("GB | what | program | figure")}
	defer func() {
		fmt.Printf("A busy day. Each read of the restored server takes %s longer, and its buffer pool is an eighth of the data. The time "+
			"shown is without its %d s for the host.\n\n%s%s", o.readLatency, setUpSeconds, d.moments, d.rest)
	}()
	for _, d.gb = range o.sizes {
		if err := d.play(ctx, o); err != nil {
			return fmt.Errorf("at %g GB: %w", d.gb, err)
		}
	}
	return nil
}

func (d *busyDay) play(ctx context.Context, o options) (err error) {
	if d.product, err = newProduct(ctx, o, "day", "innodb_buffer_pool_chunk_size=8M", "innodb_buffer_pool_instances=1",
		"plugin_load_add=mysql_clone.so"); err != nil {
		return err
	}
	defer d.close()
	service, err := s3.NewStrict(ctx, filepath.Join(d.dir, "s3"), false, harness.Say)
	if err != nil {
		return err
	}
	defer service.Close()
	d.slowMysqld, err = slowMysqld(ctx, filepath.Join(d.dir, "slow"), d.install.Mysqld, o.readLatency, max(32<<20, int64(d.gb*1e9/8)))
	if err := errors.Join(err, os.Setenv("AWS_ACCESS_KEY_ID", service.AccessKey),
		os.Setenv("AWS_SECRET_ACCESS_KEY", service.SecretKey)); err != nil {
		return err
	}
	if d.orders, err = d.fillShop(ctx, d.gb); err != nil {
		return err
	}
	d.events, d.programs = 2*d.orders, []*dayProgram{{name: "this", path: o.failoverd}}
	if o.other != "" {
		d.programs = append(d.programs, &dayProgram{name: "other", path: o.other})
	}
	for _, p := range d.programs {
		p.meter = newMeter(service, p.name, distant)
		defer p.meter.Close()
		if err := d.begin(ctx, p); err != nil {
			return err
		}
	}
	for nth, moment := range dayMoments {
		// The source is not what is measured, so it gets memory.
		err = errors.Join(d.exec(ctx, "SET GLOBAL innodb_buffer_pool_size = 2147483648"), d.scatter(ctx, moment.writes*int(d.gb*partPerGB)))
		if moment.alter {
			err = errors.Join(err, d.exec(ctx, "ALTER TABLE shop.orders ADD paid INT, ALGORITHM = INPLACE"))
		}
		for i := 0; i < len(d.programs) && err == nil; i++ { // in alternating order
			err = d.recover(ctx, d.programs[(i+nth)%len(d.programs)], nth)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", moment.name, err)
		}
	}
	return nil
}

func (d *busyDay) run(ctx context.Context, p *dayProgram, out *bytes.Buffer, args ...string) (result, error) {
	return d.measure(ctx, append(append([]string{p.path, "backup"}, args...), "-c", p.config), out)
}

// begin takes the first snapshot and the base.
func (d *busyDay) begin(ctx context.Context, p *dayProgram) error {
	lines := fmt.Sprintf("every: 24h\nbase: {every: 24h, keep: 2, dir: %q}", filepath.Join(d.dir, "base"))
	if p.name == "this" {
		lines = strings.Replace(lines, "keep: 2", "keep: 2, soonest: 1s", 1)
	}
	p.config = filepath.Join(d.dir, p.name+".yaml")
	if err := errors.Join(d.configureFor(p.meter.store, lines), os.Rename(d.config(), p.config)); err != nil {
		return err
	}
	if _, err := d.run(ctx, p, nil, "run", "--once"); err != nil {
		return err
	}
	p.meter.resetUploads()
	taken, err := d.run(ctx, p, nil, "run", "--once", "--base")
	bytes, took := p.meter.uploads()
	harness.Sayf("a base, %s: %d MB in %.1f s", p.name, bytes/1e6, took.Seconds())
	d.rest.Rowf("%g | a base | %s | %.1f s, of that %.1f s to upload %d MB: %.0f MB/s; peak %.0f MB", d.gb, p.name, taken.seconds,
		took.Seconds(), bytes/1e6, float64(bytes)/1e6/took.Seconds(), taken.peakMB)
	return errors.Join(err, d.drill(ctx, p))
}

// drill runs as at a site: after the first backup, and now and then. Only the time that this program shows is judged.
func (d *busyDay) drill(ctx context.Context, p *dayProgram) error {
	if p.name != "this" {
		return nil
	}
	_, err := d.run(ctx, p, nil, "drill", "bench", "--mysqld", d.slowMysqld, "--no-join")
	return err
}

// scatter commits small transactions all over the tables.
func (d *busyDay) scatter(ctx context.Context, transactions int) error {
	all, ctx := errgroup.WithContext(ctx)
	first := d.events
	d.events += transactions
	for w := range writers {
		all.Go(func() (err error) {
			dice := rand.New(rand.NewPCG(uint64(first), uint64(w)))
			for i := w; i < transactions && err == nil; i += writers {
				statement := fmt.Sprintf("UPDATE shop.events SET k = %d WHERE id = %d", dice.Int32(), dice.IntN(first))
				switch {
				case i%cascadeEvery == cascadeEvery-1:
					statement = fmt.Sprint("DELETE FROM shop.customers WHERE id = ", dice.IntN(d.orders/ordersPerCustomer))
				case i%3 == 1:
					statement = fmt.Sprintf("UPDATE shop.orders, (SELECT %d AS n) one SET k = %d WHERE id = %s",
						dice.IntN(d.orders), dice.Int32(), orderID)
				case i%3 == 2:
					statement = fmt.Sprintf("INSERT INTO shop.events VALUES (%[1]d, 1, %d, MD5(%[1]d), REPEAT('x', 300))", first+i, dice.Int32())
				}
				err = d.server.Exec(ctx, statement)
			}
			return err
		})
	}
	return all.Wait()
}

// serve runs the dump service until the log is stored, and for as long as wanted says.
func (d *busyDay) serve(ctx context.Context, p *dayProgram, config string, wanted func(log string) bool) error {
	log := filepath.Join(d.dir, "service.log")
	_, stop, err := background(ctx, nil, "sh", "-c", `exec "$0" backup run -c "$1" 2>"$2"`, p.path, config, log)
	if err != nil {
		return err
	}
	defer stop()
	began := time.Now()
	return await(ctx, "the dump service", 200*time.Millisecond, func() bool {
		text, _ := os.ReadFile(log) // it may not exist yet
		return time.Since(began) > 3*time.Second && time.Since(p.meter.lastWrite()) > 2*time.Second && !wanted(string(text))
	})
}

var shownPattern = regexp.MustCompile(`recovery time: about (?:(\d+) min|([\d.]+) s), from a (\w+)`)

// recover restores at the worst time: when the log and a snapshot are stored, and a base that is due is not. That is taken afterwards.
func (d *busyDay) recover(ctx context.Context, p *dayProgram, nth int) error {
	text, err := os.ReadFile(p.config)
	withoutBases := p.config + ".shipping"
	if err := errors.Join(err, os.WriteFile(withoutBases, regexp.MustCompile(`(?m)^base:.*$`).ReplaceAll(text, nil), 0o600),
		d.serve(ctx, p, withoutBases, func(string) bool { return false })); err != nil {
		return err
	}
	var listed, out bytes.Buffer
	if _, err := d.run(ctx, p, nil, "run", "--once"); err != nil {
		return err
	}
	if _, err := d.run(ctx, p, &listed, "ls", "bench"); err != nil {
		return err
	}
	shown := shownPattern.FindStringSubmatch(listed.String())
	if shown == nil {
		return fmt.Errorf("no recovery time in: %s", &listed)
	}
	minutes, seconds := number(shown[1]), number(shown[2])
	took, err := d.run(ctx, p, &out, "restore", "bench", "--new", d.restored(), "--mysqld", d.slowMysqld, "-o", "json")
	var said struct {
		restore.Result
		Method string
	}
	if err := errors.Join(err, json.Unmarshal(out.Bytes(), &said), os.RemoveAll(d.restored())); err != nil {
		return err
	}
	replay := 0.0
	for _, phase := range said.Report.Phases {
		if phase.Name == restore.PhaseReplay {
			replay = phase.Seconds
		}
	}
	harness.Sayf("%s, %s: shown %s; %.1f s, %s, %v", dayMoments[nth].name, p.name, shown[0], took.seconds, said.Method, said.Report.Phases)
	promised := fmt.Sprintf("%d, %s", 60*minutes+seconds-setUpSeconds, shown[3])
	if p.name != "this" {
		promised = "–"
	}
	d.moments.Rowf("%g | %s | %s | %s | %.1f | %.1f | %d | %s | %.0f", d.gb, dayMoments[nth].name, p.name, promised,
		took.seconds, replay, said.Replayed, said.Method, took.peakMB)
	if nth == 1 {
		if err := d.drill(ctx, p); err != nil {
			return err
		}
	}
	if nth == 1 && p.name == "this" {
		if err := d.replayPlainly(ctx, p); err != nil {
			return fmt.Errorf("mysqlbinlog | mysql: %w", err)
		}
	}
	return d.serve(ctx, p, p.config, func(log string) bool {
		return strings.Count(log, "physical base begun") > strings.Count(log, "physical base taken")+strings.Count(log, "physical base failed")
	})
}

func number(digits string) (n int) {
	_, _ = fmt.Sscan(digits, &n) // none are 0
	return n
}

// replayPlainly restores the base alone, and pipes the server's binary log into it, without any sync.
func (d *busyDay) replayPlainly(ctx context.Context, p *dayProgram) error {
	var listed bytes.Buffer
	if _, err := d.run(ctx, p, &listed, "ls", "bench"); err != nil {
		return err
	}
	base := regexp.MustCompile(`(?m)^(\d{8}T\S+) .*(physical|base)`).FindStringSubmatch(listed.String())
	if base == nil {
		return fmt.Errorf("no base in: %s", &listed)
	}
	defer os.RemoveAll(d.restored())
	if _, err := d.run(ctx, p, nil, "restore", "bench", "--new", d.restored(), "--snapshot", base[1]); err != nil {
		return err
	}
	socket := filepath.Join(d.dir, "plain.sock")
	_, stop, err := background(ctx, nil, d.slowMysqld, "--defaults-file="+filepath.Join(d.restored(), "my.cnf"), "--socket="+socket,
		"--sync-binlog=0", "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=OFF", "--innodb-flush-method=O_DIRECT_NO_FSYNC",
		"--loose-innodb-redo-log-capacity=256M", "--read-only=OFF", "--super-read-only=OFF")
	if err != nil {
		return err
	}
	defer stop()
	client := fmt.Sprintf("%s --no-defaults -S %s -u%s -p%s -N", d.install.Mysql, socket, filler.User, filler.Password)
	var has []byte
	if err := await(ctx, "start", 200*time.Millisecond, func() bool {
		has, err = exec.CommandContext(ctx, "sh", "-c", client+" -e 'SELECT @@gtid_executed'").Output()
		return err == nil
	}); err != nil {
		return err
	}
	var newest string
	if err := d.server.DB().QueryRowContext(ctx, "SELECT LOCAL->>'$.binary_log_file' FROM performance_schema.log_status").
		Scan(&newest); err != nil {
		return err
	}
	piped, err := d.measure(ctx, []string{"bash", "-c", fmt.Sprintf(
		"set -o pipefail; %s --no-defaults -R -S %s -uroot --exclude-gtids=%s %s | %s",
		d.install.Mysqlbinlog, d.server.Socket, bytes.TrimSpace(has), newest, client)}, nil)
	d.rest.Rowf("%g | the morning's replay | mysqlbinlog \\| mysql | %.1f s", d.gb, piped.seconds)
	return err
}
