package snapshot

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/app/dump"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/s3"
)

// player is one program that backs the month's server up into a store of its own.
type player struct {
	*product
	name, program string
	// shares is true for this program. Another is taken to store everything each day, and to scrub its newest snapshot.
	shares bool
	meter  *meter
	// direct reaches the store past the meter.
	direct   *snapshot.Repository
	scrubber *backup.Runner

	taken       []snapshot.Manifest // dated by the month's clock
	cpu, peakMB float64
	// cascade is what the snapshot after one cascading DELETE has stored, and child what the child table takes in the store.
	cascade, child int64
}

// month plays the days of a common site in quick time: scattered updates before each snapshot, and each day one cascading DELETE, a reading
// of all rows and a scrub. A weekly "backup verify" stands for the reads of the drill. The binary log is not shipped.
func month(ctx context.Context, o options) error {
	table := harness.NewTable("GB | program | first snapshot, MB | after one cascade, % of the child | held, MB | written, MB | read, MB | " +
		"requests | CPU, s | peak memory, MB")
	defer func() { fmt.Printf("%d days with %d snapshots each:\n\n%s", o.days, o.perDay, table) }()
	for _, gb := range o.sizes {
		if err := playMonth(ctx, o, gb, table); err != nil {
			return fmt.Errorf("at %g GB: %w", gb, err)
		}
	}
	return nil
}

func playMonth(ctx context.Context, o options, gb float64, table *harness.Table) error {
	p, err := newProduct(ctx, o, "month", "innodb_buffer_pool_chunk_size=8M", "innodb_buffer_pool_instances=1")
	if err != nil {
		return err
	}
	defer p.close()
	service, err := s3.NewStrict(ctx, filepath.Join(p.dir, "s3"), false, harness.Say)
	if err != nil {
		return err
	}
	defer service.Close()
	if err := errors.Join(os.Setenv("AWS_ACCESS_KEY_ID", service.AccessKey),
		os.Setenv("AWS_SECRET_ACCESS_KEY", service.SecretKey)); err != nil {
		return err
	}
	players := []*player{{product: p, name: "this", program: o.failoverd, shares: true}}
	if o.other != "" {
		players = append(players, &player{product: p, name: "other", program: o.other})
	}
	for _, one := range players {
		one.meter = newMeter(service, one.name, func(*http.Response) {})
		defer one.meter.Close()
		if err := one.open(ctx, service.URL(one.name)); err != nil {
			return err
		}
	}
	orders, err := p.fillShop(ctx, gb)
	for nth := 0; nth < o.days*o.perDay && err == nil; nth++ {
		if nth > 1 { // the first cascade is measured alone
			err = p.changeShop(ctx, orders, nth)
		}
		if nth%o.perDay == 1 {
			err = errors.Join(err, p.exec(ctx, fmt.Sprint("DELETE FROM shop.customers WHERE id = ", nth)))
		}
		for i := range players { // in alternating order
			err = errors.Join(err, players[(i+nth/o.perDay)%len(players)].play(ctx, nth))
		}
	}
	if err != nil {
		return err
	}
	for _, one := range players {
		held, err := one.prune(ctx)
		if err != nil {
			return err
		}
		table.Rowf("%g | %s | %d | %.2f | %d | %d | %d | %d | %.0f | %.0f", gb, one.name, one.taken[0].Totals.StoredBytes/1e6,
			100*float64(one.cascade)/float64(one.child), held/1e6, one.meter.written.Load()/1e6, one.meter.read.Load()/1e6,
			one.meter.requests.Load(), one.cpu, one.peakMB)
	}
	return nil
}

func (p *player) open(ctx context.Context, url string) (err error) {
	if p.direct, err = dump.OpenRepositoryAt(ctx, "bench", []string{url}, ""); err != nil {
		return err
	}
	p.scrubber = &backup.Runner{ScrubAllBytes: config.DefaultScrubAll, Logger: hclog.NewNullLogger()}
	p.scrubber.Repository, err = dump.OpenRepositoryAt(ctx, "bench", []string{p.meter.store}, "")
	return err
}

// play takes the month's nth snapshot, and ends the day after its last.
func (p *player) play(ctx context.Context, nth int) error {
	perDay, schedule := p.options.perDay, ""
	day := nth / perDay
	switch {
	case nth%(7*perDay) == 0 && p.shares:
		schedule = "scrub: {copyEvery: 1s}"
	case nth%perDay == 0:
		schedule = "scrub: {every: 1ms}"
	}
	if err := errors.Join(p.configureFor(p.meter.store, schedule), p.run(ctx, day, "run", "--once"), p.record(ctx, nth)); err != nil ||
		nth%perDay < perDay-1 {
		return err
	}
	if day%7 == 6 {
		if err := p.run(ctx, day, "verify", "bench"); err != nil {
			return err
		}
	}
	if p.shares {
		return p.scrubber.Scrub(ctx, uint64(day+1))
	}
	_, err := backup.VerifySnapshot(ctx, p.scrubber.Repository, p.scrubber.Repository.Stores[0], p.taken[nth].ID, false)
	return err
}

func (p *player) run(ctx context.Context, day int, args ...string) error {
	r, err := p.timed(ctx, fmt.Sprintf("day %d, %s program, %s", day+1, p.name, args[0]), nil,
		append([]string{p.program, "backup"}, args...)...)
	p.cpu, p.peakMB = p.cpu+r.cpu(), max(p.peakMB, r.peakMB)
	return err
}

// record notes the snapshot that was just taken.
func (p *player) record(ctx context.Context, nth int) error {
	from, m, err := p.direct.Find(ctx, "", time.Time{})
	if err != nil {
		return err
	}
	m.Point = time.Unix(0, 0).Add(time.Duration(nth) * 24 * time.Hour / time.Duration(p.options.perDay))
	if p.taken = append(p.taken, m); nth != 1 {
		return nil
	}
	catalog, err := snapshot.LoadCatalog(ctx, from.Store, p.direct.Codec, m)
	if err != nil {
		return err
	}
	p.cascade = m.Totals.StoredBytes
	for _, c := range catalog.Tables[slices.IndexFunc(catalog.Tables, func(t snapshot.TableData) bool { return t.Name == "orders" })].Chunks {
		p.child += c.Bytes
	}
	return nil
}

// prune applies the default retention at the end of the month, and returns the bytes that stay.
func (p *player) prune(ctx context.Context) (int64, error) {
	store, end := p.direct.Stores[0], p.taken[len(p.taken)-1].Point
	for _, id := range snapshot.ApplyRetention(snapshot.DefaultRetention, snapshot.StoreContents{Manifests: p.taken}, end).Expired {
		if err := store.Store.Delete(ctx, snapshot.ManifestKey("bench", id)); err != nil {
			return 0, err
		}
	}
	report, err := p.direct.Sweep(ctx, store, snapshot.SweepRequest{Grace: time.Nanosecond})
	return report.LeftBytes, err
}
