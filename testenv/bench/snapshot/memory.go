package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// unitGoLimit is as in failoverd-dump.service.
const unitGoLimit = "GOMEMLIMIT=256MiB"

// memory measures the dump service's peak memory with many tables, and as many snapshots as the default retention keeps.
func memory(ctx context.Context, o options) error {
	p, err := newProduct(ctx, o, "memory", "innodb_file_per_table=OFF", "innodb_flush_method=nosync")
	if err != nil {
		return err
	}
	defer p.close()
	harness.Sayf("making %d tables", o.tables)
	for i := range o.tables {
		database := fmt.Sprintf("tenant_%d", i/50)
		statements := []string{fmt.Sprintf("CREATE TABLE %s.table_%d (id INT PRIMARY KEY, k INT, v VARCHAR(50), KEY (k))", database, i),
			fmt.Sprintf("INSERT INTO %s.table_%d VALUES (1, 1, 'a')", database, i)}
		if i%50 == 0 {
			statements = append([]string{"CREATE DATABASE " + database}, statements...)
		}
		if err := p.exec(ctx, statements...); err != nil {
			return err
		}
	}
	if err := errors.Join(p.oneChangedRow(ctx), p.exec(ctx, "SET GLOBAL super_read_only = ON"), p.configure("every: 10s")); err != nil {
		return err
	}
	kept, err := p.fillRetention(ctx)
	if err != nil {
		return err
	}
	peak, err := p.peakOfService(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("- The dump service with %d tables and %d snapshots takes at most %d MB.\n\n", o.tables, kept, peak>>20)
	return nil
}

// oneChangedRow prints the processor time of a snapshot after one changed row, for each program in turn.
func (p *product) oneChangedRow(ctx context.Context) error {
	for run := range p.options.repeats + 1 { // the first snapshot reads everything
		if err := p.exec(ctx, "UPDATE tenant_0.table_0 SET k = k + 1"); err != nil {
			return err
		}
		for suffix, program := range map[string]string{"": p.options.failoverd, "-other": p.options.other} {
			if program == "" {
				continue
			}
			if err := p.configureFor("file://"+p.store()+suffix, ""); err != nil {
				return err
			}
			r, err := p.timed(ctx, "a snapshot", nil, program, "backup", "run", "--once")
			if err != nil {
				return err
			}
			if run > 0 {
				fmt.Printf("- After one changed row, %s takes %.2f s of CPU, and mysqld %.2f s.\n", filepath.Base(program), r.clientCPU, r.serverCPU)
			}
		}
	}
	return nil
}

// fillRetention stores the manifest of the newest snapshot again for each earlier time that the default retention keeps.
func (p *product) fillRetention(ctx context.Context) (kept int, err error) {
	store, err := storeurl.Open(ctx, "file://"+p.store(), s3.Options{})
	if err != nil {
		return 0, err
	}
	codec, err := snapshot.NewCodec()
	if err != nil {
		return 0, err
	}
	repository := &snapshot.Repository{Product: "bench", Stores: []snapshot.NamedStore{{Name: "disk", Store: store}}, Codec: codec}
	_, m, err := repository.Find(ctx, "", time.Time{})
	if err != nil {
		return 0, err
	}
	policy, now := snapshot.DefaultRetention, m.Point
	for age := 15 * time.Minute; age < policy.Daily; kept++ {
		at := now.Add(-age)
		m.ID, m.Started, m.Point, m.Finished, m.FullAt = snapshot.NewID(at, m.Epoch), at, at, at, at
		if err := snapshot.PutManifest(ctx, store, codec, m); err != nil {
			return 0, err
		}
		switch {
		case age < policy.All:
			age += 15 * time.Minute
		case age < policy.Hourly:
			age += time.Hour
		default:
			age += 24 * time.Hour
		}
	}
	return kept + 1, nil
}

// peakOfService runs the service until it has surveyed and swept the store and taken two snapshots. It returns its peak, bytes.
func (p *product) peakOfService(ctx context.Context) (int64, error) {
	began := time.Now().Truncate(time.Second)
	service, stop, err := background(ctx, []string{unitGoLimit}, p.options.failoverd, "backup", "run", "-c", p.config())
	if err != nil {
		return 0, err
	}
	defer stop()
	if err := await(ctx, "two snapshots of the service", time.Second, func() bool {
		manifests, _ := os.ReadDir(p.store() + "/" + snapshot.Prefix("bench") + "snapshots") // it is there since the first snapshot
		taken := 0
		for _, manifest := range manifests {
			if at, err := snapshot.TimeOfID(strings.TrimSuffix(manifest.Name(), ".json")); err == nil && !at.Before(began) {
				taken++
			}
		}
		return taken >= 2
	}); err != nil {
		return 0, err
	}
	use, err := harness.UseOf(service.Process.Pid)
	return use.Peak, err
}
